package main

import (
	"encoding/binary"
	"hash/crc32"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const (
	latestOffset     = -1
	debuggingReplica = -2 // lets a follower respond to ListOffsets
	// Positions in a record batch.
	lengthField, crcField = 8, 17
)

// A kafkaTopic has one partition for each queue. A broker's ID is its index in --servers.
type kafkaTopic string

func dialKafka(broker int, options ...kgo.Opt) *kgo.Client {
	login := plain.Auth{User: user, Pass: password}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(servers()[broker]), kgo.DialTLS(),
		kgo.SASL(login.AsMechanism()), kgo.DisableClientMetrics(), kgo.ConnIdleTimeout(10*time.Minute),
		kgo.MetadataMinAge(50*time.Millisecond))...)
	exitOn(err, "create a client")
	return client
}

func dialBroker(id int) *kgo.Broker {
	return dialKafka(id).Broker(id)
}

// call sends a request once. A retry could store a message twice.
func call(broker *kgo.Broker, request kmsg.Request) kmsg.Response {
	response, err := broker.Request(forever, request)
	exitOn(err, "send a request")
	return response
}

// replica returns a partition's broker; rank 0 is the leader. Every topic has the same assignment,
// because a JVM compiles only the code of the role that it had during the warm-up.
func replica(partition, rank int) int {
	return (partition + rank) % len(servers())
}

func (t kafkaTopic) create() {
	spec := kmsg.NewCreateTopicsRequestTopic()
	spec.Topic, spec.NumPartitions, spec.ReplicationFactor = string(t), -1, -1
	if *flush == "sync" {
		spec.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "flush.messages", Value: kmsg.StringPtr("1")}}
	}
	for partition := range *nQueues {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(partition)}
		for rank := range servers() {
			assignment.Replicas = append(assignment.Replicas, int32(replica(partition, rank)))
		}
		spec.ReplicaAssignment = append(spec.ReplicaAssignment, assignment)
	}
	response := call(dialBroker(0), &kmsg.CreateTopicsRequest{TimeoutMillis: 30000, Topics: []kmsg.CreateTopicsRequestTopic{spec}})
	exitOn(kerr.ErrorForCode(response.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode), "create the topic")
	t.replicaLengths() // waits until all replicas exist
}

func (t kafkaTopic) delete() {
	names := []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr(string(t))}}
	response := call(dialBroker(0), &kmsg.DeleteTopicsRequest{TimeoutMillis: 30000, Topics: names})
	exitOn(kerr.ErrorForCode(response.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode), "delete the topic")
}

// replicaLengths returns the number of the topic's messages in each broker's own log.
func (t kafkaTopic) replicaLengths() []int64 {
	lengths := make([]int64, len(servers()))
	for broker := range lengths {
		client := dialBroker(broker)
		for partition := range int32(*nQueues) {
			wanted := []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: latestOffset}}
			request := &kmsg.ListOffsetsRequest{ReplicaID: debuggingReplica,
				Topics: []kmsg.ListOffsetsRequestTopic{{Topic: string(t), Partitions: wanted}}}
			var end kmsg.ListOffsetsResponseTopicPartition
			await("read the end offset", func() error {
				end = call(client, request).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
				return kerr.ErrorForCode(end.ErrorCode)
			})
			lengths[broker] += end.Offset
		}
	}
	return lengths
}

func (t kafkaTopic) subscribe(received func([]byte)) {
	client := dialKafka(0, kgo.ConsumeTopics(string(t)), kgo.ConsumerGroup(string(t)+"-reader"))
	go func() {
		for {
			fetches := client.PollFetches(forever)
			exitOn(fetches.Err(), "fetch")
			for record := range fetches.RecordsAll() {
				received(record.Value)
			}
		}
	}()
}

type kafkaPartition struct {
	topic        string
	index        int32
	acknowledged func([]byte)
}

func (t kafkaTopic) openQueue(index, window int, acknowledged func([]byte)) producer {
	partition, leader := kafkaPartition{string(t), int32(index), acknowledged}, replica(index, 0)
	if *batched {
		return &batchProducer{partition, dialKafka(leader, kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(batchSize),
			kgo.ProducerLinger(time.Millisecond))}
	}
	metadata := call(dialBroker(leader), &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &partition.topic}}})
	p := &singleProducer{partition, metadata.(*kmsg.MetadataResponse).Topics[0].TopicID, make([]kafkaConnection, window)}
	var connecting sync.WaitGroup
	const dialers = 4 // connecting all at once would overflow the broker's listen queue
	connecting.Add(dialers)
	for first := range dialers {
		go func() {
			defer connecting.Done()
			for i := first; i < window; i += dialers {
				p.connections[i].client = dialBroker(leader)
				call(p.connections[i].client, &kmsg.ProduceRequest{Acks: -1}) // an empty request opens the connection
			}
		}()
	}
	connecting.Wait()
	return p
}

// A batchProducer is franz-go's ordinary producer, which is idempotent and uses acks=all.
type batchProducer struct {
	kafkaPartition
	client *kgo.Client
}

func (p *batchProducer) send(body []byte, _ bool) {
	p.client.Produce(forever, &kgo.Record{Topic: p.topic, Partition: p.index, Value: body}, func(_ *kgo.Record, err error) {
		exitOn(err, "send")
		p.acknowledged(body)
	})
}

// A singleProducer sends one message per request. Kafka does not read a connection's next request
// before it has responded, so there is a connection for each message in flight.
type singleProducer struct {
	kafkaPartition
	topicID     [16]byte
	connections []kafkaConnection
}

type kafkaConnection struct {
	busy   sync.Mutex
	client *kgo.Broker
}

// send uses the first free connection, so that a low rate keeps few connections active.
func (p *singleProducer) send(body []byte, _ bool) {
	free := 0
	for !p.connections[free].busy.TryLock() {
		free++
	}
	go func(connection *kafkaConnection) {
		data := []kmsg.ProduceRequestTopicPartition{{Partition: p.index, Records: encodeBatch(body)}}
		response := call(connection.client, &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30000,
			Topics: []kmsg.ProduceRequestTopic{{Topic: p.topic, TopicID: p.topicID, Partitions: data}}})
		exitOn(kerr.ErrorForCode(response.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode), "send")
		connection.busy.Unlock()
		p.acknowledged(body)
	}(&p.connections[free])
}

// encodeBatch returns a record batch with one message.
func encodeBatch(body []byte) []byte {
	fields := (&kmsg.Record{Value: body}).AppendTo(nil)[1:] // without the length, which is still 0
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{Magic: 2, PartitionLeaderEpoch: -1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		FirstTimestamp: now, MaxTimestamp: now, NumRecords: 1,
		Records: append(binary.AppendVarint(nil, int64(len(fields))), fields...)}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[lengthField:], uint32(len(batch[lengthField+4:])))
	binary.BigEndian.PutUint32(batch[crcField:], crc32.Checksum(batch[crcField+4:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}
