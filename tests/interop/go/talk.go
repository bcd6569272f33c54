package main

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// runTalk answers requests to the topic AskGo, and asks each language; see two_brokers.
func runTalk(namesrv string) {
	r := newRoom(namesrv, "talk")
	r.topic = "AskGo"
	answers := r.producer(producer.WithRetry(0))
	r.push(everything, func(_ context.Context, ms ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		reply, err := consumer.CreateReplyMessage(ms[0], nil)
		must(err)
		reply.Body = ms[0].Body // CreateReplyMessage drops the one that it is given
		if _, err = answers.SendSync(background, reply); err != nil {
			fmt.Println(err)
		}
		return consumer.ConsumeSuccess, nil
	})
	asks := r.producer()
	for _, topic := range []string{"AskC", "AskGo", "AskJava"} {
		await("ten replies in a row from "+topic, func() bool {
			for i := 0; i < 10; i++ {
				reply, err := asks.Request(background, 15*time.Second, primitive.NewMessage(topic, []byte("ping")))
				if err != nil || string(reply.Body) != "ping" {
					return false
				}
			}
			return true
		})
	}
	fmt.Println("all replies have come")
	select {}
}
