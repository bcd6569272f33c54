package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// ledger is a producer and two push consumers with default settings. tests/production/clients
// describes their environment and output.
type ledger struct {
	topic, group string
	names        primitive.NsResolver
	keys         primitive.Credentials
	began        time.Time
}

func runLedger(topic, group string) {
	l := ledger{topic, group,
		primitive.NewPassthroughResolver(nameServerIPs()),
		primitive.Credentials{AccessKey: os.Getenv("ACCESS_KEY"), SecretKey: os.Getenv("SECRET_KEY")},
		time.Now()}
	l.consume("first")
	time.Sleep(durationIn("SECOND_CONSUMER_MS"))
	l.consume("second")
	l.produce()
	fmt.Println("ended -")
	select {}
}

// nameServerIPs resolves NAMESRV_ADDR, because the client refuses host names.
func nameServerIPs() (addresses []string) {
	for _, name := range strings.Split(os.Getenv("NAMESRV_ADDR"), ";") {
		address, err := net.ResolveTCPAddr("tcp4", name)
		must(err)
		addresses = append(addresses, address.String())
	}
	return addresses
}

func durationIn(variable string) time.Duration {
	ms, err := strconv.Atoi(os.Getenv(variable))
	must(err)
	return time.Duration(ms) * time.Millisecond
}

func (l ledger) consume(instance string) {
	mode, model := os.Getenv("CONSUMER_MODE"), consumer.Clustering // see tests/support/applications.py
	if mode == "broadcast" {
		model = consumer.BroadCasting
	}
	c, err := rocketmq.NewPushConsumer(consumer.WithNsResolver(l.names), consumer.WithGroupName(l.group),
		consumer.WithCredentials(l.keys), consumer.WithInstance(instance),
		consumer.WithConsumerModel(model), consumer.WithConsumerOrder(mode == "orderly"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	must(err)
	must(c.Subscribe(l.topic, everything, func(_ context.Context, ms ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, m := range ms {
			if mode != "" {
				fmt.Println("position", instance, m.Queue.QueueId, m.QueueOffset)
			}
			fmt.Printf("arrived %s %d\nreceived %s %s\n", m.Body, time.Since(l.began).Milliseconds(), m.Body, m.MsgId)
		}
		return consumer.ConsumeSuccess, nil
	}))
	must(c.Start())
}

func (l ledger) produce() {
	p, err := rocketmq.NewProducer(producer.WithNsResolver(l.names), producer.WithGroupName(l.group),
		producer.WithCredentials(l.keys), producer.WithInstanceName("producer"))
	must(err)
	must(p.Start())
	ended, end := context.WithCancel(background)
	go func() {
		_, _ = os.Stdin.Read(make([]byte, 1))
		end()
	}()
	for n := 0; ended.Err() == nil; n++ {
		body := fmt.Sprint(l.topic, "-", n)
		fmt.Println("began", body, time.Since(l.began).Milliseconds())
		if r, err := p.SendSync(background, primitive.NewMessage(l.topic, []byte(body))); err != nil {
			fmt.Printf("failed %s %q\n", body, err)
		} else if r.Status != primitive.SendOK {
			fmt.Println("failed", body, r.Status)
		} else {
			fmt.Println("acked", body, r.MsgID)
		}
		time.Sleep(durationIn("SEND_INTERVAL_MS"))
	}
}
