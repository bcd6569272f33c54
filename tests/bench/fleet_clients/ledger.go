// The ledger records what the applications see: the result of each send, and each delivery.

package main

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand"
	"os"
	"slices"
	"sync"
	"time"
)

// An orderly producer sends this many consecutive messages to one queue, so that their order is at risk in a fault.
const orderedRun = 4

// A result sums up the groups of one kind.
type result struct {
	Producers, Sends, Failed, UnservedProducers                         int
	Consumers, Delivered, Lost, Repeated, Misordered, UnservedConsumers int
	LastFailureSeconds, LongestPauseSeconds, LongestDelaySeconds        float64
}

type message struct {
	queue                 int
	sent, ended, received time.Time
	isAcknowledged        bool
	rank                  int // the position of its first delivery in the group, from 1
}

type producer struct {
	group    *group
	index    int
	messages []*message
	isServed bool // its latest send has succeeded
}

type consumerState struct {
	group      *group
	hasStarted bool
	isFailing  bool      // its latest poll has failed, or it has no queue
	lastSign   time.Time // of the latest response to a poll, or of the first poll
}

// A group is a consumer group with its own topic and producers. Its lock also protects their records.
type group struct {
	sync.Mutex
	kind, name, topic  string
	producers          []*producer
	consumers          []*consumerState
	began              time.Time
	isStopped          bool
	received, repeated int
}

func (g *group) addProducer() *producer {
	g.Lock()
	defer g.Unlock()
	p := &producer{group: g, index: len(g.producers)}
	g.producers = append(g.producers, p)
	return p
}

func (g *group) addConsumer() *consumerState {
	g.Lock()
	defer g.Unlock()
	c := &consumerState{group: g}
	g.consumers = append(g.consumers, c)
	return c
}

// next records a new message, and returns it with its body. It returns nil after the producers were stopped.
func (p *producer) next() (*message, []byte) {
	p.group.Lock()
	defer p.group.Unlock()
	if p.group.isStopped {
		return nil, nil
	}
	number, body := len(p.messages), make([]byte, bodyBytes)
	binary.BigEndian.PutUint32(body, uint32(p.index))
	binary.BigEndian.PutUint32(body[4:], uint32(number))
	step := number
	if p.group.kind == "orderly" {
		step /= orderedRun
	}
	m := &message{queue: (3*p.index + step) % queues, sent: time.Now()}
	p.messages = append(p.messages, m)
	return m, body
}

func (p *producer) run(send func(queue int, id string, body []byte) error) {
	time.Sleep(time.Duration(rand.Int63n(int64(*interval))))
	for m, body := p.next(); m != nil; m, body = p.next() {
		err := send(m.queue, fmt.Sprintf("%032X", rand.Uint64()), body)
		p.group.Lock()
		m.ended, m.isAcknowledged, p.isServed = time.Now(), err == nil, err == nil
		p.group.Unlock()
		time.Sleep(*interval - time.Since(m.sent))
	}
}

func (g *group) deliver(body []byte) {
	g.Lock()
	defer g.Unlock()
	m := g.producers[binary.BigEndian.Uint32(body)].messages[binary.BigEndian.Uint32(body[4:])]
	if m.rank != 0 {
		g.repeated++
		return
	}
	g.received++
	m.rank, m.received = g.received, time.Now()
}

func (c *consumerState) report(isServed bool) {
	c.group.Lock()
	defer c.group.Unlock()
	if c.isFailing = !isServed; isServed {
		c.hasStarted, c.lastSign = true, time.Now()
	}
}

func (c *consumerState) isUnserved() bool {
	return c.isFailing || time.Since(c.lastSign) > longPoll+2*callTimeout
}

func (g *group) hasStarted() bool {
	g.Lock()
	defer g.Unlock()
	return !slices.ContainsFunc(g.consumers, func(c *consumerState) bool { return !c.hasStarted })
}

func (g *group) isServed() bool {
	g.Lock()
	defer g.Unlock()
	return !slices.ContainsFunc(g.consumers, (*consumerState).isUnserved) &&
		!slices.ContainsFunc(g.producers, func(p *producer) bool { return !p.isServed })
}

func (g *group) beginCounting() {
	g.Lock()
	defer g.Unlock()
	g.began, g.repeated = time.Now(), 0
}

// stop ends the observation: it stops the producers, and counts the unserved clients.
func (g *group) stop(r *result) {
	g.Lock()
	defer g.Unlock()
	g.isStopped = true
	r.Producers += len(g.producers)
	r.Consumers += len(g.consumers)
	for _, p := range g.producers {
		if !p.isServed {
			r.UnservedProducers++
		}
	}
	for _, c := range g.consumers {
		if c.isUnserved() {
			r.UnservedConsumers++
		}
	}
}

func (g *group) isMissing(m *message) bool {
	return m.isAcknowledged && m.rank == 0 && len(g.consumers) > 0
}

func (g *group) hasOutstanding() bool {
	g.Lock()
	defer g.Unlock()
	return slices.ContainsFunc(g.producers, func(p *producer) bool {
		return slices.ContainsFunc(p.messages, func(m *message) bool { return m.ended.IsZero() || g.isMissing(m) })
	})
}

func (g *group) judge(r *result) {
	g.Lock()
	defer g.Unlock()
	r.Repeated += g.repeated
	for _, p := range g.producers {
		g.judgeSends(p.messages, r)
		g.judgeDeliveries(p.messages, r)
	}
}

// A pause lasts from the start of a send until the next acknowledgement, or until the producer's last send has failed.
func (g *group) judgeSends(messages []*message, r *result) {
	var pauseBegan time.Time
	for _, m := range messages {
		if m.ended.Before(g.began) {
			continue
		}
		if r.Sends++; pauseBegan.IsZero() {
			pauseBegan = m.sent
		}
		r.LongestPauseSeconds = max(r.LongestPauseSeconds, m.ended.Sub(pauseBegan).Seconds())
		if m.isAcknowledged {
			pauseBegan = time.Time{}
		} else {
			r.Failed++
			r.LastFailureSeconds = max(r.LastFailureSeconds, m.ended.Sub(g.began).Seconds())
		}
	}
}

// A failed send may be stored late or never, so only acknowledged messages can be lost or out of order.
func (g *group) judgeDeliveries(messages []*message, r *result) {
	var highestRank [queues]int
	for _, m := range messages {
		if g.isMissing(m) {
			r.Lost++
		}
		if !m.isAcknowledged || m.rank == 0 {
			continue
		}
		if m.received.After(g.began) {
			r.Delivered++
			r.LongestDelaySeconds = max(r.LongestDelaySeconds, m.received.Sub(m.ended).Seconds())
		}
		if g.kind == "orderly" && m.rank < highestRank[m.queue] {
			r.Misordered++
		}
		highestRank[m.queue] = max(highestRank[m.queue], m.rank)
	}
}

// An eventLog counts new connections, notifications and failed requests. They explain the results.
type eventLog struct {
	sync.Mutex
	counts map[string]int
}

var events = eventLog{counts: map[string]int{}}

func (l *eventLog) add(format string, values ...any) {
	l.Lock()
	defer l.Unlock()
	l.counts[fmt.Sprintf(format, values...)]++
}

func (l *eventLog) reset() {
	l.Lock()
	defer l.Unlock()
	clear(l.counts)
}

func (l *eventLog) print() {
	l.Lock()
	defer l.Unlock()
	for _, text := range slices.Sorted(maps.Keys(l.counts)) {
		fmt.Fprintf(os.Stderr, "%8d %s%s\n", l.counts[text], *prefix, text)
	}
}
