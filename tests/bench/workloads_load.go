// The load generator of tests/bench/workloads, and of the loads of tests/bench/compare that have many
// secured connections. It is built in the module examples/go.
//
// It prepares one load and prints "ready". After a line on standard input, it runs the load and
// prints the result as JSON. It exits when its input ends. Any refused request is fatal, and so is
// a message that reaches a group twice, out of order or despite the group's filter.
package main

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

const (
	codeSend, codePull, codePop, codeAck        = 310, 11, 200050, 200051
	codeNotFound, codeNoMatch, codePollTimedOut = 19, 20, 210
	codeNoPermission                            = 16

	grpcNoMessage = 40401

	sendsInFlight = 4
	batch         = 32
	pullFlags     = 6 // suspend, and the subscription is in the header
	longPoll      = 15 * time.Second
	grace         = time.Second // for deliveries after the last send
	invisible     = time.Hour
	patience      = time.Minute
)

var (
	broker     = flag.String("broker", "", "address for remoting")
	endpoint   = flag.String("endpoint", "", "address for gRPC")
	topic      = flag.String("topic", "", "an empty topic")
	queues     = flag.Int("queues", 8, "the topic's number of queues")
	prefix     = flag.String("prefix", "", "the name of each group, without its number")
	client     = flag.String("client", "", "pull, pop, fifo, grpc, or grpc-send for a load without consumers")
	nGroups    = flag.Int("groups", 1, "number of consumer groups")
	filter     = flag.String("filter", "", "TAG or SQL92: each message matches only one group")
	size       = flag.Int("size", 256, "bytes per message")
	stored     = flag.Int("stored", 0, "number of messages to send before the measurement")
	rate       = flag.Int("rate", 0, "messages per second to send during the measurement")
	seconds    = flag.Float64("seconds", 2, "maximum duration")
	nProducers = flag.Int("producers", 0, "number of connections that each keep one send in flight during the measurement")
	user       = flag.String("user", "", "sign each remoting request as this user, and use TLS; $SSL_CERT_FILE names the authority")
	secret     = flag.String("secret", "", "the user's secret")

	epoch = time.Now()
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func parallel(n int, work func(i int)) {
	var all sync.WaitGroup
	all.Add(n)
	for i := range n {
		go func() {
			defer all.Done()
			work(i)
		}()
	}
	all.Wait()
}

// ---- remoting ----

type fields map[string]any

type command struct {
	Code    int               `json:"code"`
	Flag    int               `json:"flag"`
	Opaque  int               `json:"opaque"`
	Version int               `json:"version"`
	Remark  string            `json:"remark,omitempty"`
	Fields  map[string]string `json:"extFields"`
	body    []byte
}

type connection struct {
	socket  net.Conn
	secret  string
	lock    sync.Mutex
	opaque  int
	waiting sync.Map // from an opaque to the channel for its response
}

func dial() *connection {
	c := &connection{socket: must(net.Dial("tcp", *broker)), secret: *secret}
	if *user != "" {
		host, _, _ := strings.Cut(*broker, ":")
		secured := tls.Client(c.socket, &tls.Config{ServerName: host, MinVersion: tls.VersionTLS13, DynamicRecordSizingDisabled: true})
		check(secured.Handshake())
		c.socket = secured
	}
	go c.readResponses()
	return c
}

func (c *connection) readResponses() {
	input := bufio.NewReader(c.socket)
	for {
		frame := make([]byte, 4+binary.BigEndian.Uint32(must(input.Peek(4))))
		must(io.ReadFull(input, frame))
		end := 8 + binary.BigEndian.Uint32(frame[4:])
		response := command{body: frame[end:]}
		check(json.Unmarshal(frame[8:end], &response))
		if response.Flag&1 != 0 {
			caller, _ := c.waiting.LoadAndDelete(response.Opaque)
			caller.(chan command) <- response
		}
	}
}

func (c *connection) sign(values map[string]string, body []byte) {
	values["AccessKey"] = *user
	mac := hmac.New(sha1.New, []byte(c.secret))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		mac.Write([]byte(values[name]))
	}
	mac.Write(body)
	values["Signature"] = base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

func (c *connection) exchange(code int, values fields, body []byte) command {
	request, result := command{Code: code, Version: 479, Fields: map[string]string{}}, make(chan command, 1)
	for name, value := range values {
		request.Fields[name] = fmt.Sprint(value)
	}
	if *user != "" {
		c.sign(request.Fields, body)
	}
	c.lock.Lock()
	c.opaque++
	request.Opaque = c.opaque
	c.waiting.Store(c.opaque, result)
	header := must(json.Marshal(request))
	lengths := binary.BigEndian.AppendUint64(nil, uint64(4+len(header)+len(body))<<32|uint64(len(header)))
	must(c.socket.Write(slices.Concat(lengths, header, body))) // TLS makes a record of each write
	c.lock.Unlock()
	return <-result
}

func (c *connection) call(code int, values fields, body []byte) command {
	response := c.exchange(code, values, body)
	if !slices.Contains([]int{0, codeNotFound, codeNoMatch, codePollTimedOut}, response.Code) {
		log.Fatalf("request %d failed with code %d: %s", code, response.Code, response.Remark)
	}
	return response
}

// checkAccessControl exits unless the broker refuses a wrong signature, and a topic outside the user's rules.
func checkAccessControl() {
	for name, key := range map[string]string{*topic: "wrong", "Forbidden": *secret} {
		c := dial()
		c.secret = key
		response := c.exchange(codeSend, sendFields(name, 0, 0), []byte("refused"))
		if response.Code != codeNoPermission {
			log.Fatalf("access control has not refused a send to %s: code %d: %s", name, response.Code, response.Remark)
		}
	}
}

func sendFields(topic string, queue, group int) fields {
	return fields{"a": "bench", "b": topic, "c": "TBW102", "d": *queues, "e": queue, "f": 0,
		"g": time.Now().UnixMilli(), "h": 0,
		"i": fmt.Sprintf("TAGS\x01t%d\x02target\x01%[1]d\x02UNIQ_KEY\x01%032X", group, rand.Uint64())}
}

// send stores the message's number and due time in its body. A group's messages use all queues.
func (c *connection) send(number int, due time.Duration) {
	body := make([]byte, *size)
	binary.BigEndian.PutUint64(body, uint64(number))
	binary.BigEndian.PutUint64(body[8:], uint64(due))
	group, queue := number%max(1, *nGroups), number%*queues
	if *filter != "" {
		queue = (group + number / *nGroups) % *queues
	}
	c.call(codeSend, sendFields(*topic, queue, group), body)
}

type record struct {
	queue  uint32
	offset uint64
	body   []byte
}

// records decodes the messages of a response. Their hosts must have IPv4 addresses.
func (c command) records() (all []record) {
	order := binary.BigEndian
	for rest := c.body; len(rest) > 0; rest = rest[order.Uint32(rest):] {
		all = append(all, record{order.Uint32(rest[12:]), order.Uint64(rest[20:]), rest[88:]})
	}
	return all
}

// ---- results ----

type tally struct {
	sync.Mutex
	latencies []time.Duration
	expected  int
	latest    time.Duration
	complete  chan struct{}
}

func (t *tally) add(due time.Duration) {
	t.Lock()
	defer t.Unlock()
	t.latest = time.Since(epoch)
	if t.latencies = append(t.latencies, t.latest-due); len(t.latencies) == t.expected {
		close(t.complete)
	}
}

// await returns when the tally has `expected` messages, a number that was unknown at the start.
func (t *tally) await(expected int) {
	t.Lock()
	if t.expected = expected; len(t.latencies) == expected {
		close(t.complete)
	}
	t.Unlock()
	select {
	case <-t.complete:
	case <-time.After(patience):
		log.Fatal("some acknowledged messages have not arrived")
	}
}

// report keeps the lock, which stops the clients.
func (t *tally) report(began time.Duration) {
	t.Lock()
	elapsed, n, p99 := time.Since(epoch)-began, len(t.latencies), time.Duration(0)
	if *rate > 0 && n < t.expected {
		log.Printf("%d of %d messages have not arrived in time", t.expected-n, t.expected)
		t.latencies = append(t.latencies, slices.Repeat([]time.Duration{grace}, t.expected-n)...)
		elapsed = max(elapsed-grace, t.latest-began)
	}
	if slices.Sort(t.latencies); n > 0 {
		p99 = t.latencies[len(t.latencies)*99/100]
	}
	check(json.NewEncoder(os.Stdout).Encode(fields{"messages": n, "seconds": elapsed.Seconds(), "p99_ms": p99.Seconds() * 1000}))
}

// ---- clients ----

type group struct {
	number                       int
	name, filterType, expression string
	seen                         sync.Map
	results                      *tally
}

func (g *group) count(body []byte) {
	number := int(binary.BigEndian.Uint64(body))
	if _, isRepeated := g.seen.Swap(number, nil); isRepeated || (*filter != "" && number%*nGroups != g.number) {
		log.Fatalf("group %s has received message %d twice or despite its filter", g.name, number)
	}
	g.results.add(time.Duration(binary.BigEndian.Uint64(body[8:])))
}

func (g *group) pull(c *connection, queue int) {
	for offset := "0"; ; {
		response := c.call(codePull, fields{"consumerGroup": g.name, "topic": *topic, "queueId": queue,
			"queueOffset": offset, "maxMsgNums": batch, "sysFlag": pullFlags, "commitOffset": 0, "subVersion": 0,
			"suspendTimeoutMillis": longPoll.Milliseconds(), "expressionType": g.filterType, "subscription": g.expression}, nil)
		for _, message := range response.records() {
			g.count(message.body)
		}
		offset = response.Fields["nextBeginOffset"]
	}
}

// pop reads one queue in order, or all queues in any order if `queue` is -1.
func (g *group) pop(c *connection, queue int) {
	for next := uint64(0); ; {
		response := c.call(codePop, fields{"consumerGroup": g.name, "topic": *topic, "queueId": queue,
			"maxMsgNums": batch, "invisibleTime": invisible.Milliseconds(), "pollTime": longPoll.Milliseconds(),
			"bornTime": time.Now().UnixMilli(), "initMode": 0, "order": queue >= 0, "expType": g.filterType, "exp": g.expression}, nil)
		messages := response.records()
		if queue < 0 {
			parallel(len(messages), func(i int) { g.acknowledge(c, response, messages[i]) })
			continue
		}
		for _, message := range messages {
			if message.offset != next {
				log.Fatalf("queue %d has delivered offset %d instead of %d", queue, message.offset, next)
			}
			g.acknowledge(c, response, message)
			next++
		}
	}
}

func (g *group) acknowledge(c *connection, popped command, message record) {
	start := strconv.FormatUint(message.offset, 10)
	for _, entry := range strings.Split(popped.Fields["startOffsetInfo"], ";") {
		if offset, isFound := strings.CutPrefix(entry, fmt.Sprintf("0 %d ", message.queue)); isFound {
			start = offset
		}
	}
	receipt := fmt.Sprintf("%s %s %d %s 0 bench %d %d", start, popped.Fields["popTime"], invisible.Milliseconds(),
		popped.Fields["reviveQid"], message.queue, message.offset)
	c.call(codeAck, fields{"consumerGroup": g.name, "topic": *topic, "queueId": message.queue,
		"offset": message.offset, "extraInfo": receipt}, nil)
	g.count(message.body)
}

// startConsumer retries, because the SDK waits only seconds for a connection, and hundreds start at once.
func (g *group) startConsumer(config *rocketmq.Config) rocketmq.SimpleConsumer {
	filters := map[string]*rocketmq.FilterExpression{*topic: rocketmq.NewFilterExpression(g.expression)}
	for began := time.Now(); ; time.Sleep(time.Second) {
		consumer := must(rocketmq.NewSimpleConsumer(config, rocketmq.WithSimpleAwaitDuration(longPoll),
			rocketmq.WithSimpleSubscriptionExpressions(filters)))
		consumer.SetRequestTimeout(patience)
		if err := consumer.Start(); err == nil || time.Since(began) > patience {
			return must(consumer, err)
		}
	}
}

func (g *group) receive(consumer rocketmq.SimpleConsumer) {
	for {
		messages, err := consumer.Receive(context.Background(), batch, invisible)
		if status, isStatus := rocketmq.AsErrRpcStatus(err); !isStatus || status.GetCode() != grpcNoMessage {
			check(err)
		}
		parallel(len(messages), func(i int) {
			check(consumer.Ack(context.Background(), messages[i]))
			g.count(messages[i].GetBody())
		})
	}
}

func (g *group) produce(producer rocketmq.Producer) {
	for body := make([]byte, *size); ; {
		began := time.Since(epoch)
		must(producer.Send(context.Background(), &rocketmq.Message{Topic: *topic, Body: body}))
		g.results.add(began)
	}
}

// connect returns a function that runs the client of one group forever.
func connect(number int, results *tally) func() {
	g := &group{number: number, name: *prefix + strconv.Itoa(number), filterType: "TAG", expression: "*", results: results}
	if *filter != "" {
		g.filterType, g.expression = *filter, map[string]string{"TAG": "t", "SQL92": "target = "}[*filter]+strconv.Itoa(number)
	}
	config := &rocketmq.Config{Endpoint: *endpoint, ConsumerGroup: g.name, Credentials: &credentials.SessionCredentials{}}
	switch *client {
	case "grpc-send":
		producer := must(rocketmq.NewProducer(config, rocketmq.WithTopics(*topic)))
		producer.SetRequestTimeout(patience)
		check(producer.Start())
		return func() { parallel(sendsInFlight, func(int) { g.produce(producer) }) }
	case "grpc":
		consumer := g.startConsumer(config)
		return func() { g.receive(consumer) }
	}
	c := dial()
	return map[string]func(){
		"pull": func() { parallel(*queues, func(queue int) { g.pull(c, queue) }) },
		"fifo": func() { parallel(*queues, func(queue int) { g.pop(c, queue) }) },
		"pop":  func() { g.pop(c, -1) },
	}[*client]
}

func (c *connection) fill() {
	inFlight := max(1, min(1024, (4<<20) / *size))
	parallel(inFlight, func(first int) {
		for number := first; number < *stored; number += inFlight {
			c.send(number, 0)
		}
	})
}

func (c *connection) sendAtRate(count int, began time.Duration) {
	for number := range count {
		due := began + time.Duration(number)*time.Second/time.Duration(*rate)
		time.Sleep(due - time.Since(epoch))
		go c.send(number, due)
	}
}

// sendUntil keeps one send in flight on each connection, and then waits for the consumers. Without
// consumers, a message counts when it is acknowledged.
func sendUntil(end time.Duration, producers []*connection, results *tally) {
	var sent atomic.Int64
	parallel(len(producers), func(i int) {
		for now := time.Since(epoch); now < end; now = time.Since(epoch) {
			producers[i].send(int(sent.Add(1)), now)
			if *nGroups == 0 {
				results.add(now)
			}
		}
	})
	results.await(int(sent.Load()) * max(1, *nGroups))
}

func main() {
	flag.Parse()
	rocketmq.EnableSsl = false
	live, limit := int(float64(*rate)**seconds), time.Duration(*seconds*float64(time.Second))
	results := &tally{expected: *stored + live, complete: make(chan struct{})}
	if *filter == "" {
		results.expected *= *nGroups
	}
	producer, clients, input := dial(), make([]func(), *nGroups), bufio.NewScanner(os.Stdin)
	if *user != "" {
		checkAccessControl()
	}
	producers := make([]*connection, *nProducers)
	for i := range producers {
		producers[i] = dial()
	}
	producer.fill()
	parallel(*nGroups, func(i int) { clients[i] = connect(i, results) })
	start := sync.OnceFunc(func() { go parallel(*nGroups, func(i int) { clients[i]() }) })
	if live > 0 {
		start() // the long polls wait before the measurement begins
		limit = grace
	}
	fmt.Println("ready")
	input.Scan()
	began := time.Since(epoch)
	start()
	producer.sendAtRate(live, began)
	if *nProducers > 0 {
		sendUntil(began+limit, producers, results)
	}
	select {
	case <-results.complete:
	case <-time.After(limit):
	}
	results.report(began)
	input.Scan()
}
