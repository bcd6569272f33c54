// The connection, routes, heartbeats and sends of the Java remoting client 5.3. Behind an endpoint, the NameServer
// and the broker have the same address, so a client has one connection.

package main

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	codePull, codeQueryOffset, codeCommit, codeCreateTopic = 11, 14, 15, 17
	codeHeartbeat, codeMembers, codeMembersChanged         = 34, 38, 40
	codeLock, codeUnlock, codeRoute, codeSend              = 41, 42, 105, 310

	codeSystemError, codeBusy, codeUnavailable, codeNoPermission, codeNoTopic = 1, 2, 14, 16, 17
	codeNoMessage, codePullAgain, codeOffsetMoved, codeNoOffset               = 19, 20, 21, 22

	codeGoAway = 1500

	flagResponse, flagOneway = 1, 2

	endpointPort, nameServerPort, groupPort = "8080", "9876", "10911"

	brokerName      = "broker-a"
	masterID        = 0
	heartbeatPeriod = 30 * time.Second
)

var (
	errTimeout = errors.New("timed out")
	errClosed  = errors.New("the connection was closed")
	errConnect = errors.New("cannot connect")
)

type fields map[string]any

type command struct {
	Code     int               `json:"code"`
	Flag     int               `json:"flag"`
	Opaque   int               `json:"opaque"`
	Language string            `json:"language"`
	Version  int               `json:"version"`
	Remark   string            `json:"remark,omitempty"`
	Fields   map[string]string `json:"extFields"`
	body     []byte
}

// Error makes a response with an unexpected code usable as an error.
func (c *command) Error() string { return fmt.Sprintf("code %d", c.Code) }

func newRequest(code int, values fields, body []byte) *command {
	request := &command{Code: code, Language: "JAVA", Version: 479, Fields: map[string]string{"AccessKey": *user}, body: body}
	for name, value := range values {
		request.Fields[name] = fmt.Sprint(value)
	}
	mac := hmac.New(sha1.New, secret)
	for _, name := range slices.Sorted(maps.Keys(request.Fields)) {
		mac.Write([]byte(request.Fields[name]))
	}
	mac.Write(body)
	request.Fields["Signature"] = base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return request
}

func readCommand(input io.Reader) (*command, error) {
	var lengths struct{ Frame, Header uint32 }
	if err := binary.Read(input, binary.BigEndian, &lengths); err != nil {
		return nil, err
	}
	frame := make([]byte, lengths.Frame-4)
	if _, err := io.ReadFull(input, frame); err != nil {
		return nil, err
	}
	c := &command{body: frame[lengths.Header:]}
	return must(c, json.Unmarshal(frame[:lengths.Header], c)), nil
}

type connection struct {
	socket       net.Conn
	open, closed chan struct{}
	writing      sync.Mutex
	opaque       int
	waiting      sync.Map // from an opaque to the channel for its response
}

// write sends a request. Its response goes to `response`, which is nil for a oneway request.
func (c *connection) write(request *command, response chan *command) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.opaque++
	if request.Opaque = c.opaque; response == nil {
		request.Flag = flagOneway
	} else {
		c.waiting.Store(c.opaque, response)
	}
	header := must(json.Marshal(request))
	lengths := binary.BigEndian.AppendUint64(nil, uint64(4+len(header)+len(request.body))<<32|uint64(len(header)))
	if _, err := c.socket.Write(slices.Concat(lengths, header, request.body)); err != nil {
		c.socket.Close()
	}
}

type client struct {
	kind, address string
	heartbeatData func() fields
	wakeUp        chan struct{} // starts a consumer's rebalance
	nameServer    *client       // the client itself, if it uses an endpoint

	beating, scheduler sync.Mutex // held during a heartbeat, and during a periodic task

	mutex   sync.Mutex
	current *connection
	routes  map[string]int     // the number of queues of each topic
	slaves  map[string]*client // by address, also former ones; nil unless this is a consumer that uses the group address
	listed  []*client          // the slaves in the latest route
}

func newClient(kind, address string) *client {
	return &client{kind: kind, address: address, wakeUp: make(chan struct{}, 1), routes: map[string]int{}}
}

func (c *client) requestRebalance() {
	select {
	case c.wakeUp <- struct{}{}:
	default:
	}
}

// abandon makes the next request open a new connection.
func (c *client) abandon(conn *connection) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.current == conn {
		c.current = nil
	}
}

func (c *client) dial() (net.Conn, error) {
	if *isPlain {
		return newDialer(callTimeout).Dial("tcp", c.address)
	}
	return dialTLS(c.address, callTimeout)
}

// serve opens a connection and reads from it until it fails. Its outstanding requests then fail at once.
func (c *client) serve(conn *connection) {
	defer func() {
		c.abandon(conn)
		close(conn.closed)
	}()
	socket, err := c.dial()
	if err != nil {
		return
	}
	defer socket.Close()
	events.add("%s: new connections", c.kind)
	conn.socket = socket
	close(conn.open)
	for input := bufio.NewReaderSize(socket, 1024); ; {
		received, err := readCommand(input)
		if err != nil {
			return
		}
		if received.Flag&flagResponse != 0 {
			if received.Code == codeGoAway {
				c.abandon(conn)
			}
			if caller, isFound := conn.waiting.LoadAndDelete(received.Opaque); isFound {
				caller.(chan *command) <- received
			}
		} else if received.Code == codeMembersChanged {
			events.add("%s: notifications", c.kind)
			c.requestRebalance()
		}
	}
}

func (c *client) connect(deadline <-chan time.Time) (*connection, error) {
	c.mutex.Lock()
	if c.current == nil {
		c.current = &connection{open: make(chan struct{}), closed: make(chan struct{})}
		go c.serve(c.current)
	}
	conn := c.current
	c.mutex.Unlock()
	select {
	case <-conn.open:
		return conn, nil
	case <-conn.closed:
	case <-deadline:
	}
	return nil, errConnect
}

func (c *client) exchange(request *command, timeout time.Duration) (*command, error) {
	deadline, responses := time.After(timeout), make(chan *command, 1)
	conn, err := c.connect(deadline)
	if err != nil {
		return nil, err
	}
	conn.write(request, responses)
	select {
	case response := <-responses:
		return response, nil
	case <-conn.closed:
		if len(responses) > 0 {
			return <-responses, nil
		}
		return nil, errClosed
	case <-deadline:
		conn.waiting.Delete(request.Opaque)
		if request.Code != codePull { // only the timeout of a synchronous call closes the connection
			conn.socket.Close()
		}
		return nil, errTimeout
	}
}

// call returns an error unless the response's code is 0 or one of `expected`.
func (c *client) call(code int, values fields, body []byte, timeout time.Duration, expected ...int) (*command, error) {
	deadline := time.Now().Add(timeout)
	response, err := c.exchange(newRequest(code, values, body), timeout)
	if err == nil && response.Code == codeGoAway {
		response, err = c.exchange(newRequest(code, values, body), time.Until(deadline))
	}
	if err == nil && response.Code != 0 && !slices.Contains(expected, response.Code) {
		err = response
	}
	if err != nil {
		events.add("%s: request %d: %v", c.kind, code, err)
	}
	return response, err
}

func (c *client) oneway(code int, values fields, body []byte) {
	if conn, err := c.connect(time.After(callTimeout)); err == nil {
		conn.write(newRequest(code, values, body), nil)
	}
}

// heartbeat returns true if the master has responded. While one heartbeat is in progress, others are skipped.
// A consumer also registers at each slave in its route.
func (c *client) heartbeat() bool {
	if !c.beating.TryLock() {
		return false
	}
	defer c.beating.Unlock()
	body := must(json.Marshal(c.heartbeatData()))
	_, err := c.call(codeHeartbeat, nil, body, callTimeout)
	c.mutex.Lock()
	slaves := c.listed
	c.mutex.Unlock()
	for _, slave := range slaves {
		slave.call(codeHeartbeat, nil, body, callTimeout)
	}
	return err == nil
}

// updateSlaves lists a route's slaves in the order of their IDs. The caller holds the mutex.
func (c *client) updateSlaves(addresses map[int64]string) {
	delete(addresses, masterID)
	c.listed = nil
	for _, id := range slices.Sorted(maps.Keys(addresses)) {
		address := addresses[id]
		if c.slaves[address] == nil {
			c.slaves[address] = newClient(c.kind+" at a slave", address)
			c.slaves[address].wakeUp = c.wakeUp
		}
		c.listed = append(c.listed, c.slaves[address])
	}
}

// schedule repeats a task on the real client's only timer thread, where a slow task delays the others.
func (c *client) schedule(period time.Duration, task func()) {
	every(period, func() {
		c.scheduler.Lock()
		defer c.scheduler.Unlock()
		task()
	})
}

// refreshRoute keeps the previous route if the request fails.
func (c *client) refreshRoute(topic string) {
	var route struct {
		QueueDatas  []struct{ ReadQueueNums int }
		BrokerDatas []struct{ BrokerAddrs map[int64]string }
	}
	response, err := c.nameServer.call(codeRoute, fields{"topic": topic}, nil, callTimeout)
	if err == nil && len(must(&route, json.Unmarshal(response.body, &route)).QueueDatas) > 0 {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		c.routes[topic] = route.QueueDatas[0].ReadQueueNums
		if c.slaves != nil {
			c.updateSlaves(route.BrokerDatas[0].BrokerAddrs)
		}
	}
}

// queuesOf requests a topic's route if it is unknown. It returns 0 if that fails.
func (c *client) queuesOf(topic string) int {
	cached := func() int {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		return c.routes[topic]
	}
	if cached() == 0 {
		c.refreshRoute(topic)
	}
	return cached()
}

func startClient(kind string, isConsumer bool, heartbeatData func() fields, topics ...string) *client {
	c := newClient(kind, net.JoinHostPort(*front, endpointPort))
	c.nameServer = c
	if *hasGroup {
		c.address = net.JoinHostPort(*front, groupPort)
		c.nameServer = newClient(kind, net.JoinHostPort(*front, nameServerPort))
		if isConsumer {
			c.slaves = map[string]*client{}
		}
	}
	c.heartbeatData = heartbeatData
	for c.queuesOf(topics[0]) == 0 {
		time.Sleep(time.Second)
	}
	// The real client repeats this on a new connection only if its route lists that IP address, and not a DNS name.
	for !c.heartbeat() {
		time.Sleep(time.Second)
	}
	c.requestRebalance()
	c.schedule(heartbeatPeriod, func() { c.heartbeat() })
	c.schedule(routePeriod, func() {
		for _, topic := range topics {
			c.refreshRoute(topic)
		}
	})
	return c
}

func isRetriable(err error) bool {
	response, isResponse := err.(*command)
	return !isResponse || slices.Contains([]int{codeSystemError, codeBusy, codeUnavailable, codeNoPermission, codeNoTopic}, response.Code)
}

// newRemotingSender returns a function that sends one message. All its attempts share one timeout.
func newRemotingSender(id string, g *group) func(queue int, id string, body []byte) error {
	heartbeat := fields{"clientID": id, "producerDataSet": []fields{{"groupName": g.topic}}}
	c := startClient(g.kind, false, func() fields { return heartbeat }, g.topic)
	attempts := sendAttempts
	if g.kind == "orderly" {
		attempts = 1 // the client does not retry a send to a selected queue
	}
	return func(queue int, id string, body []byte) (err error) {
		deadline := time.Now().Add(callTimeout)
		for attempt := range attempts {
			_, err = c.call(codeSend, fields{"a": g.topic, "b": g.topic, "c": "TBW102", "d": 4, "e": (queue + attempt) % queues,
				"f": 0, "g": time.Now().UnixMilli(), "h": 0, "i": "UNIQ_KEY\x01" + id + "\x02WAIT\x01true\x02", "n": brokerName},
				body, time.Until(deadline))
			if err == nil || !isRetriable(err) || time.Now().After(deadline) {
				break
			}
		}
		return err
	}
}

func createTopics(groups []*group) {
	admin := newClient("admin", *master)
	for _, g := range groups {
		response, err := admin.call(codeCreateTopic, fields{"topic": g.topic, "defaultTopic": "TBW102", "readQueueNums": queues,
			"writeQueueNums": queues, "perm": 6, "topicFilterType": "SINGLE_TAG", "order": false}, nil, patience)
		if response != nil && err != nil {
			log.Fatalf("cannot create the topic %s: %s", g.topic, response.Remark)
		}
		must(response, err)
	}
}
