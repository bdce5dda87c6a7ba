// Administers, produces, runs transactions and consumes with sarama. Argument: HOST:PORT.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T comparable](what string, actual, expected T) {
	if actual != expected {
		panic(fmt.Sprintf("%s: got %v, expected %v", what, actual, expected))
	}
	fmt.Println("ok:", what)
}

func newConfig(version sarama.KafkaVersion) *sarama.Config {
	config := sarama.NewConfig()
	config.Version = version
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	return config
}

func send(producer sarama.SyncProducer, topic, word string, count int) {
	messages := make([]*sarama.ProducerMessage, count)
	for i := range messages {
		value := sarama.StringEncoder(fmt.Sprintf("%-1000s", word))
		messages[i] = &sarama.ProducerMessage{Topic: topic, Value: value}
	}
	check(producer.SendMessages(messages))
}

// reader is a group handler for one partition. It ends the session when it has the given number of words.
type reader struct {
	count int
	words []string
}

func (*reader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (r *reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
		if r.words = append(r.words, strings.TrimSpace(string(message.Value))); len(r.words) == r.count {
			break
		}
	}
	return nil
}

func receive(version sarama.KafkaVersion, topic, groupID string, count int) string {
	group := must(sarama.NewConsumerGroup(os.Args[1:], groupID, newConfig(version)))
	deadline, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	handler := &reader{count: count}
	check(group.Consume(deadline, []string{topic}, handler))
	check(group.Close())
	return strings.Join(handler.words, " ")
}

func run(version sarama.KafkaVersion) {
	topic, retention := fmt.Sprint("sarama-", time.Now().UnixNano()), "86400000"
	admin := must(sarama.NewClusterAdmin(os.Args[1:], newConfig(version)))
	detail := &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: -1}
	detail.ConfigEntries = map[string]*string{"retention.ms": &retention}
	check(admin.CreateTopic(topic, detail, false))
	for codec := sarama.CompressionNone; codec <= sarama.CompressionZSTD; codec++ {
		config := newConfig(version)
		config.Producer.Compression = codec
		producer := must(sarama.NewSyncProducer(os.Args[1:], config))
		send(producer, topic, codec.String(), 1)
		check(producer.Close())
	}
	expect("all codecs, as for Kafka "+version.String(), receive(version, topic, topic, 5), "none gzip snappy lz4 zstd")
	expect("a topic setting", *must(admin.ListTopics())[topic].ConfigEntries["retention.ms"], retention)
	expect("listing groups", must(admin.ListConsumerGroups())[topic], "consumer")

	config := newConfig(version)
	config.Producer.Transaction.ID = topic // sarama requires the next three settings with this one
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	producer := must(sarama.NewSyncProducer(os.Args[1:], config))
	check(producer.BeginTxn())
	send(producer, topic, "aborted", 1200)
	check(producer.AbortTxn())
	check(producer.BeginTxn())
	send(producer, topic, "LAST", 1)
	check(producer.AddMessageToTxn(&sarama.ConsumerMessage{Topic: topic, Offset: 2}, topic+"-other", nil))
	check(producer.CommitTxn())
	check(producer.Close())
	expect("resuming, and past an aborted transaction", receive(version, topic, topic, 1), "LAST")
	expect("the offset of a transaction", receive(version, topic, topic+"-other", 3), "lz4 zstd LAST")

	check(admin.DeleteConsumerGroup(topic))
	check(admin.DeleteTopic(topic))
	check(admin.Close())
}

// sarama derives its request versions from a setting, not from ApiVersions.
func main() {
	run(sarama.DefaultVersion)
	run(sarama.MaxVersion)
}
