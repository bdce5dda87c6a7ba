"""Administers, produces, runs transactions and consumes with confluent-kafka. Argument: HOST:PORT."""
import sys
import time
import uuid

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
config = {"bootstrap.servers": sys.argv[1]}
topic = f"confluent-{uuid.uuid4()}"


def expect(what, actual, expected):
    assert actual == expected, f"{what}: got {actual}, expected {expected}"
    print("ok:", what)


def result(futures):
    (future,) = futures.values()
    return future.result()


def send(producer, *words):
    errors = []
    for word in words:
        producer.produce(topic, word.ljust(1000), partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert errors == [None] * len(words), errors


def join(protocol):
    group = {"group.id": topic + protocol, "group.protocol": protocol, "auto.offset.reset": "earliest"}
    consumer = Consumer(config | group)
    consumer.subscribe([topic])
    return consumer


def receive(consumer, count):
    messages, deadline = [], time.monotonic() + 120
    while len(messages) < count and time.monotonic() < deadline:  # A call can return early with fewer messages.
        messages += consumer.consume(count - len(messages), 1)
    return [message.error() or message.value().decode().strip() for message in messages]


admin = AdminClient(config)
result(admin.create_topics([NewTopic(topic, 2, config={"retention.ms": "86400000"})]))
result(admin.create_partitions([NewPartitions(topic, 3)]))
for codec in CODECS:
    send(Producer(config | {"compression.type": codec}), codec)
settings = result(admin.describe_configs([ConfigResource("topic", topic)]))
expect("a topic setting", settings["retention.ms"].value, "86400000")

producer = Producer(config | {"transactional.id": topic})
producer.init_transactions()
producer.begin_transaction()
send(producer, *["aborted"] * 1200)
producer.abort_transaction()
producer.begin_transaction()
send(producer, "LAST")
producer.commit_transaction()

words = CODECS + ["LAST"]
for protocol in ["classic", "consumer"]:
    group = topic + protocol
    consumer = join(protocol)
    expect(f"{protocol} group: all codecs, and past an aborted transaction", receive(consumer, len(words)), words)
    (member,) = result(admin.describe_consumer_groups([group])).members
    expect("the assignment", len(member.assignment.topic_partitions), 3)
    producer.begin_transaction()
    send(producer, protocol)
    producer.send_offsets_to_transaction([TopicPartition(topic, 1, 0)], consumer.consumer_group_metadata())
    producer.commit_transaction()
    words.append(protocol)
    consumer.close()
    request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 1)])
    (committed,) = result(admin.list_consumer_group_offsets([request], require_stable=True)).topic_partitions
    expect("the offset of a transaction", committed.offset, 0)
    consumer = join(protocol)
    expect("resuming at the committed offset", receive(consumer, 1), [protocol])
    consumer.close()
    result(admin.delete_consumer_groups([group]))
result(admin.delete_topics([topic]))
