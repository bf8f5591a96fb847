// The conformance consumers for the Go clients; see conformance.py. The first argument names the client.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func withFranz(ctx context.Context, brokers []string, topic, group string) error {
	client, err := kgo.NewClient(append(securityOptions(os.Args[5:]),
		kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for err == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { fmt.Println(string(r.Value)) })
		err = fetches.Err()
	}
	return err
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println(string(message.Value))
		session.MarkMessage(message, "")
	}
	return nil
}

func withSarama(ctx context.Context, brokers []string, topic, group string) error {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	consumer, err := sarama.NewConsumerGroup(brokers, group, config)
	if err != nil {
		return err
	}
	defer consumer.Close()
	for err == nil && ctx.Err() == nil {
		err = consumer.Consume(ctx, []string{topic}, printer{})
	}
	return err
}

func withKafkaGo(ctx context.Context, brokers []string, topic, group string) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, Topic: topic})
	defer reader.Close()
	for {
		message, err := reader.ReadMessage(ctx)
		if err != nil {
			return err
		}
		fmt.Println(string(message.Value))
	}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	consume := map[string]func(context.Context, []string, string, string) error{
		"franz-go": withFranz, "sarama": withSarama, "kafka-go": withKafkaGo,
	}[os.Args[1]]
	if err := consume(ctx, strings.Split(os.Args[2], ","), os.Args[3], os.Args[4]); ctx.Err() == nil {
		log.Fatal(err)
	}
}
