// The push consumer of the Java remoting client 5.3, with a concurrent or an orderly listener that returns at once.

package main

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	rebalancePeriod   = 20 * time.Second
	rebalanceInterval = time.Second // the minimum
	commitPeriod      = 5 * time.Second
	pullTimeout       = 30 * time.Second
	firstPullDelay    = 500 * time.Millisecond
	pullRetryDelay    = 3 * time.Second
	offsetTimeout     = 5 * time.Second
	lockTimeout       = time.Second
	lockPeriod        = 20 * time.Second
	lockLifetime      = 30 * time.Second // the broker keeps a lock for twice as long

	pullCommits, pullSuspends = 1, 2
	recordBodyOffset          = 88 // if the record's hosts have IPv4 addresses
)

type queueName struct {
	Broker string `json:"brokerName"`
	Topic  string `json:"topic"`
	ID     int    `json:"queueId"`
}

type ownedQueue struct {
	queueName
	consuming   sync.Mutex // a queue is not dropped during a delivery
	isDropped   atomic.Bool
	consumed    atomic.Int64 // the offset to commit
	lockedUntil atomic.Int64 // in Unix nanoseconds
}

type pushConsumer struct {
	*client
	id          string
	group       *group
	state       *consumerState
	isOrderly   bool
	subVersions map[string]*atomic.Int64 // by topic

	owning sync.Mutex
	owned  map[queueName]*ownedQueue
}

func runPushConsumer(id string, g *group, state *consumerState) {
	c := &pushConsumer{id: id, group: g, state: state, isOrderly: g.kind == "orderly", subVersions: map[string]*atomic.Int64{},
		owned: map[queueName]*ownedQueue{}}
	topics := []string{g.topic, "%RETRY%" + g.name}
	for _, topic := range topics {
		c.subVersions[topic] = new(atomic.Int64)
		c.subVersions[topic].Store(time.Now().UnixMilli())
	}
	c.client = startClient(g.kind, true, c.describe, topics...)
	c.schedule(commitPeriod, func() {
		for _, q := range c.ownedQueues() {
			c.commit(q)
		}
	})
	if c.isOrderly {
		every(lockPeriod, func() { c.lock(c.ownedQueues()...) })
	}
	c.rebalanceForever(topics)
}

// describe returns the content of a heartbeat.
func (c *pushConsumer) describe() fields {
	var subscriptions []fields
	for _, topic := range slices.Sorted(maps.Keys(c.subVersions)) {
		subscriptions = append(subscriptions,
			fields{"topic": topic, "subString": "*", "expressionType": "TAG", "subVersion": c.subVersions[topic].Load()})
	}
	return fields{"clientID": c.id, "consumerDataSet": []fields{{"groupName": c.group.name, "consumeType": "CONSUME_PASSIVELY",
		"messageModel": "CLUSTERING", "consumeFromWhere": "CONSUME_FROM_FIRST_OFFSET", "subscriptionDataSet": subscriptions}}}
}

func (c *pushConsumer) ownedQueues() []*ownedQueue {
	c.owning.Lock()
	defer c.owning.Unlock()
	return slices.Collect(maps.Values(c.owned))
}

func (c *pushConsumer) rebalanceForever(topics []string) {
	for {
		select {
		case <-c.wakeUp:
		case <-time.After(rebalancePeriod):
		}
		for _, topic := range topics {
			if !c.rebalance(topic) {
				c.requestRebalance()
			}
		}
		time.Sleep(rebalanceInterval)
	}
}

// share returns the queues that the default strategy, averaged ranges, assigns to a member.
func share(topic string, nQueues int, members []string, id string) (names []queueName) {
	slices.Sort(members)
	if index := slices.Index(members, id); index >= 0 {
		size, rest := nQueues/len(members), nQueues%len(members)
		for queue := index*size + min(index, rest); queue < (index+1)*size+min(index+1, rest); queue++ {
			names = append(names, queueName{brokerName, topic, queue})
		}
	}
	return names
}

// rebalance returns false if it could not take an assigned queue. Without a member list, the consumer keeps its queues.
func (c *pushConsumer) rebalance(topic string) bool {
	nQueues := c.queuesOf(topic)
	if nQueues == 0 {
		return true
	}
	response, err := c.call(codeMembers, fields{"consumerGroup": c.group.name}, nil, callTimeout)
	if err != nil {
		return true
	}
	var list struct{ ConsumerIdList []string }
	missing := share(topic, nQueues, must(&list, json.Unmarshal(response.body, &list)).ConsumerIdList, c.id)
	nKept, nDropped := 0, 0
	for _, q := range c.ownedQueues() {
		if i := slices.Index(missing, q.queueName); i >= 0 {
			missing, nKept = slices.Delete(missing, i, i+1), nKept+1
		} else if q.Topic == topic {
			c.drop(q)
			nDropped++
		}
	}
	if nKept == 0 {
		c.report(topic, false)
	}
	nLeft := len(slices.DeleteFunc(missing, c.take))
	if nDropped > 0 || nLeft < len(missing) { // RebalancePushImpl.messageQueueChanged()
		c.subVersions[topic].Store(time.Now().UnixMilli())
		c.heartbeat()
	}
	return nLeft == 0
}

// report ignores the retry topic, which stays empty.
func (c *pushConsumer) report(topic string, isServed bool) {
	if topic == c.group.topic {
		c.state.report(isServed)
	}
}

func (c *pushConsumer) queueFields(q *ownedQueue) fields {
	return fields{"consumerGroup": c.group.name, "topic": q.Topic, "queueId": q.ID, "bname": q.Broker}
}

func (c *pushConsumer) take(name queueName) bool {
	q := &ownedQueue{queueName: name}
	if c.isOrderly && !c.lock(q) {
		return false
	}
	response, err := c.call(codeQueryOffset, c.queueFields(q), nil, offsetTimeout, codeNoOffset)
	if err != nil {
		return false
	}
	if response.Code == 0 {
		q.consumed.Store(must(strconv.ParseInt(response.Fields["offset"], 10, 64)))
	}
	c.owning.Lock()
	c.owned[name] = q
	c.owning.Unlock()
	c.report(q.Topic, true)
	time.AfterFunc(firstPullDelay, func() { c.pullUntilDropped(q) })
	return true
}

func (c *pushConsumer) drop(q *ownedQueue) {
	q.consuming.Lock()
	q.isDropped.Store(true)
	q.consuming.Unlock()
	c.owning.Lock()
	delete(c.owned, q.queueName)
	c.owning.Unlock()
	if c.commit(q); c.isOrderly {
		c.oneway(codeUnlock, fields{"bname": brokerName}, c.lockBody(q))
	}
}

func (c *pushConsumer) commit(q *ownedQueue) {
	values := c.queueFields(q)
	values["commitOffset"] = q.consumed.Load()
	c.oneway(codeCommit, values, nil)
}

func (c *pushConsumer) lockBody(all ...*ownedQueue) []byte {
	var names []queueName
	for _, q := range all {
		names = append(names, q.queueName)
	}
	return must(json.Marshal(fields{"clientId": c.id, "consumerGroup": c.group.name, "mqSet": names}))
}

// lock acquires or renews locks, and returns true if it has all of them. A failed request changes nothing.
func (c *pushConsumer) lock(all ...*ownedQueue) bool {
	if len(all) == 0 {
		return true
	}
	response, err := c.call(codeLock, fields{"bname": brokerName}, c.lockBody(all...), lockTimeout)
	if err != nil {
		return false
	}
	var granted struct{ LockOKMQSet []queueName }
	must(&granted, json.Unmarshal(response.body, &granted))
	for _, q := range all {
		if slices.Contains(granted.LockOKMQSet, q.queueName) {
			q.lockedUntil.Store(time.Now().Add(lockLifetime).UnixNano())
		} else {
			q.lockedUntil.Store(0)
			events.add("%s: refused locks", c.kind)
		}
	}
	return len(granted.LockOKMQSet) == len(all)
}

func (c *pushConsumer) pullUntilDropped(q *ownedQueue) {
	// The client pulls again before its listener has run, so a pull commits only the batch before the latest.
	for committed := q.consumed.Load(); !q.isDropped.Load(); {
		offset, values := q.consumed.Load(), c.queueFields(q)
		maps.Copy(values, fields{"queueOffset": offset, "maxMsgNums": batch, "sysFlag": pullCommits | pullSuspends,
			"commitOffset": committed, "suspendTimeoutMillis": longPoll.Milliseconds(), "subVersion": c.subVersions[q.Topic].Load(),
			"expressionType": "TAG"})
		if committed == 0 {
			values["sysFlag"] = pullSuspends
		}
		response, err := c.call(codePull, values, nil, pullTimeout, codeNoMessage, codePullAgain, codeOffsetMoved)
		if q.isDropped.Load() {
			return
		}
		if c.report(q.Topic, err == nil); err != nil {
			time.Sleep(pullRetryDelay)
			committed = offset
			continue
		}
		if response.Code == codeOffsetMoved {
			events.add("%s: offsets that the broker corrected", c.kind)
		}
		c.awaitLock(q)
		c.consume(q, response)
		committed = offset
	}
}

func (c *pushConsumer) awaitLock(q *ownedQueue) {
	for c.isOrderly && !q.isDropped.Load() && time.Now().UnixNano() > q.lockedUntil.Load() {
		isLocked := c.lock(q)
		if c.report(q.Topic, isLocked); !isLocked {
			time.Sleep(pullRetryDelay)
		}
	}
}

func (c *pushConsumer) consume(q *ownedQueue, response *command) {
	q.consuming.Lock()
	defer q.consuming.Unlock()
	if q.isDropped.Load() {
		return
	}
	for records := response.body; len(records) > 0; records = records[binary.BigEndian.Uint32(records):] {
		c.group.deliver(records[recordBodyOffset:])
	}
	q.consumed.Store(must(strconv.ParseInt(response.Fields["nextBeginOffset"], 10, 64)))
}
