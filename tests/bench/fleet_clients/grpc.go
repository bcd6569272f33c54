// The producer and the simple consumer of the Java gRPC client.

package main

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	statusOK, statusNoMessage    = 20000, 40401
	typeProducer, typeSimple     = 1, 3
	gatewayPort                  = 8081
	grpcHeartbeatPeriod          = 10 * time.Second
	invisibleTime                = 10 * time.Second
	grpcRetryDelay               = time.Second // before a new Telemetry stream, and the application's after a failed receive
	connectTimeout               = 20 * time.Second
	firstBackoff, longestBackoff = time.Second, 2 * time.Minute
)

// ---- protocol buffers ----

func varintField(tag int, value int64) []byte {
	return binary.AppendUvarint([]byte{byte(tag << 3)}, uint64(value))
}

func bytesField(tag int, parts ...[]byte) []byte {
	content := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{byte(tag<<3 | 2)}, uint64(len(content))), content...)
}

func textField(tag int, text string) []byte { return bytesField(tag, []byte(text)) }

func resourceField(tag int, name string) []byte { return bytesField(tag, textField(2, name)) }

func durationField(tag int, d time.Duration) []byte {
	return bytesField(tag, varintField(1, int64(d/time.Second)), varintField(2, int64(d%time.Second)))
}

// find returns the first field at a path of tags, or nil. It knows only varints and length-delimited fields.
func find(data []byte, path ...uint64) []byte {
	for len(path) > 0 && len(data) > 0 {
		key, keyLength := binary.Uvarint(data)
		value, valueLength := binary.Uvarint(data[keyLength:])
		start, end := keyLength, keyLength+valueLength
		if key&7 == 2 {
			start, end = end, end+int(value)
		}
		if key>>3 != path[0] {
			data = data[end:]
		} else if data, path = data[start:end], path[1:]; len(path) == 0 {
			return data
		}
	}
	return nil
}

func grpcFrame(parts ...[]byte) []byte {
	content := slices.Concat(parts...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(content))), content...)
}

// ---- the channel ----

type grpcClient struct {
	id        string
	endpoints []byte
	transport *http.Transport
	queue     atomic.Pointer[[]byte] // the first of the route

	dialing  sync.Mutex
	backoff  time.Duration
	nextDial time.Time
}

// dial backs off like a gRPC channel: after a failed attempt, calls fail at once for a growing time.
func (c *grpcClient) dial(context.Context, string, string) (net.Conn, error) {
	c.dialing.Lock()
	defer c.dialing.Unlock()
	if time.Now().Before(c.nextDial) {
		return nil, errConnect
	}
	socket, err := dialTLS(net.JoinHostPort(*front, strconv.Itoa(gatewayPort)), connectTimeout, "h2")
	if err != nil {
		c.backoff = min(max(firstBackoff, c.backoff*8/5), longestBackoff)
		c.nextDial = time.Now().Add(time.Duration(float64(c.backoff) * (0.8 + 0.4*rand.Float64())))
		return nil, errConnect
	}
	events.add("grpc: new connections")
	c.backoff = 0
	return socket, nil
}

func (c *grpcClient) open(ctx context.Context, method string, body io.Reader) (*http.Response, error) {
	url := fmt.Sprintf("https://%s:%d/apache.rocketmq.v2.MessagingService/%s", *serverName, gatewayPort, method)
	request := must(http.NewRequestWithContext(ctx, http.MethodPost, url, body))
	now, mac := time.Now().UTC().Format("20060102T150405Z"), hmac.New(sha1.New, secret)
	mac.Write([]byte(now))
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "X-Mq-Client-Id": {c.id},
		"X-Mq-Language": {"JAVA"}, "X-Mq-Protocol": {"v2"}, "X-Mq-Date-Time": {now},
		"Authorization": {fmt.Sprintf("MQv2-HMAC-SHA1 Credential=%s, SignedHeaders=x-mq-date-time, Signature=%X", *user, mac.Sum(nil))}}
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		request.Header.Set("Grpc-Timeout", fmt.Sprintf("%dm", time.Until(deadline).Milliseconds()))
	}
	return c.transport.RoundTrip(request)
}

func (c *grpcClient) exchange(method string, timeout time.Duration, request []byte) (messages [][]byte, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var data []byte
	response, err := c.open(ctx, method, bytes.NewReader(request))
	if err == nil {
		defer response.Body.Close()
		data, err = io.ReadAll(response.Body)
	}
	switch {
	case errors.Is(err, errConnect):
		return nil, errConnect
	case errors.Is(err, context.DeadlineExceeded):
		return nil, errTimeout
	case err != nil:
		return nil, errClosed
	case len(data) == 0:
		return nil, fmt.Errorf("gRPC status %s%s", response.Header.Get("Grpc-Status"), response.Trailer.Get("Grpc-Status"))
	}
	for len(data) > 0 {
		end := 5 + binary.BigEndian.Uint32(data[1:])
		messages, data = append(messages, data[5:end]), data[end:]
	}
	if status, _ := binary.Uvarint(find(messages[0], 1, 1)); status != statusOK && status != statusNoMessage {
		return nil, fmt.Errorf("status %d", status)
	}
	return messages, nil
}

// call returns the messages of a successful response.
func (c *grpcClient) call(method string, timeout time.Duration, parts ...[]byte) ([][]byte, error) {
	messages, err := c.exchange(method, timeout, grpcFrame(parts...))
	if err != nil {
		events.add("grpc: %s: %v", method, err)
	}
	return messages, err
}

// A telemetryBody sends the settings, and then keeps its stream open until it is closed.
type telemetryBody struct {
	io.Reader
	io.Closer
}

// keepTelemetry keeps a Telemetry stream open, and calls `confirm` whenever the gateway has responded to the settings.
func (c *grpcClient) keepTelemetry(settings []byte, confirm func()) {
	for ; ; time.Sleep(grpcRetryDelay) {
		idle, _ := io.Pipe()
		response, err := c.open(context.Background(), "Telemetry", telemetryBody{io.MultiReader(bytes.NewReader(settings), idle), idle})
		if err != nil {
			continue
		}
		for buffer := make([]byte, 256); err == nil; {
			if _, err = response.Body.Read(buffer); err == nil {
				confirm()
			}
		}
		response.Body.Close()
	}
}

func (c *grpcClient) refreshRoute(topic string) bool {
	response, err := c.call("QueryRoute", callTimeout, resourceField(1, topic), c.endpoints)
	if err == nil {
		queue := find(response[0], 2)
		c.queue.Store(&queue)
	}
	return err == nil
}

// startGrpcClient returns when the client has its route and its settings. `role` is the field of the settings for its type.
func startGrpcClient(id, topic string, clientType int64, role, heartbeat []byte) *grpcClient {
	c := &grpcClient{id: id, endpoints: bytesField(2, varintField(1, 3), bytesField(2, textField(1, *serverName), varintField(2, gatewayPort)))}
	c.transport = &http.Transport{DialTLSContext: c.dial, ForceAttemptHTTP2: true, MaxConnsPerHost: 1, DisableCompression: true}
	for !c.refreshRoute(topic) {
		time.Sleep(grpcRetryDelay)
	}
	confirmed := make(chan struct{})
	settings := bytesField(2, varintField(1, clientType), c.endpoints, durationField(4, callTimeout), role)
	go c.keepTelemetry(grpcFrame(settings), sync.OnceFunc(func() { close(confirmed) }))
	<-confirmed
	every(routePeriod, func() { c.refreshRoute(topic) })
	every(grpcHeartbeatPeriod, func() { c.call("Heartbeat", callTimeout, heartbeat, varintField(2, clientType)) })
	return c
}

// ---- clients ----

// newGrpcSender returns a function that sends one message. Each attempt has its own timeout, and the gateway selects the queue.
func newGrpcSender(id string, g *group) func(queue int, id string, body []byte) error {
	topic := resourceField(1, g.topic)
	c := startGrpcClient(id, g.topic, typeProducer, bytesField(5, topic), nil)
	return func(_ int, id string, body []byte) (err error) {
		system := bytesField(3, textField(3, id), varintField(5, 1), varintField(6, 1), bytesField(7, varintField(1, time.Now().Unix())))
		for range sendAttempts {
			if _, err = c.call("SendMessage", callTimeout, bytesField(1, topic, system, bytesField(4, body))); err == nil {
				break
			}
		}
		return err
	}
}

func runSimpleConsumer(id string, g *group, state *consumerState) {
	name, filter := resourceField(1, g.name), slices.Concat(varintField(1, 1), textField(2, "*"))
	subscription := bytesField(6, name, bytesField(2, resourceField(1, g.topic), bytesField(2, filter)), durationField(5, longPoll))
	c := startGrpcClient(id, g.topic, typeSimple, subscription, name)
	// The first poll is short, because its response shows that the consumer has started.
	for poll := 100 * time.Millisecond; ; {
		responses, err := c.call("ReceiveMessage", poll+callTimeout, name, bytesField(2, *c.queue.Load()), bytesField(3, filter),
			varintField(4, batch), durationField(5, invisibleTime), durationField(7, poll))
		if state.report(err == nil); err != nil {
			time.Sleep(grpcRetryDelay)
			continue
		}
		poll = longPoll
		for _, response := range responses {
			if m := find(response, 2); m != nil {
				g.deliver(find(m, 4))
				entry := bytesField(3, bytesField(1, find(m, 3, 3)), bytesField(2, find(m, 3, 12)))
				c.call("AckMessage", callTimeout, name, resourceField(2, g.topic), entry) // a failure shows as a repeat
			}
		}
	}
}
