"""Administers, produces, runs transactions and consumes with aiokafka. Argument: HOST:PORT."""
import asyncio
import sys
import uuid

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic

CODECS = [None, "gzip", "snappy", "lz4", "zstd"]
config = {"bootstrap_servers": sys.argv[1]}
topic = f"aiokafka-{uuid.uuid4()}"


def expect(what, actual, expected):
    assert actual == expected, f"{what}: got {actual}, expected {expected}"
    print("ok:", what)


async def create_topic(admin):
    brokers = (await admin.describe_cluster())["brokers"]
    response = await admin.create_topics([NewTopic(topic, 3, len(brokers))])
    expect("creating the topic", response.topic_errors[0][1], 0)


async def send(producer, *words):
    await asyncio.gather(*[await producer.send(topic, word.ljust(1000).encode(), partition=0) for word in words])


async def receive(what, words, **options):
    options |= {"auto_offset_reset": "earliest", "isolation_level": "read_committed"}
    async with AIOKafkaConsumer(topic, **config, **options) as consumer:
        expect(what, [(await consumer.getone()).value.decode().strip() for _ in words], words)


async def main():
    admin = AIOKafkaAdminClient(**config)
    await admin.start()
    await create_topic(admin)
    for codec in CODECS:
        async with AIOKafkaProducer(**config, compression_type=codec) as producer:
            await send(producer, str(codec))
    await receive("all codecs", [str(codec) for codec in CODECS], group_id=topic)
    expect("listing groups", (topic, "consumer") in await admin.list_consumer_groups(), True)

    async with AIOKafkaProducer(**config, transactional_id=topic) as producer:
        await producer.begin_transaction()
        await send(producer, *["aborted"] * 1200)
        await producer.abort_transaction()
        async with producer.transaction():
            await send(producer, "LAST")
            await producer.send_offsets_to_transaction({TopicPartition(topic, 0): 3}, topic + "-other")
    await receive("resuming, and past an aborted transaction", ["LAST"], group_id=topic)
    await receive("the offset of a transaction", ["lz4", "zstd", "LAST"], group_id=topic + "-other")

    async with AIOKafkaProducer(**config, enable_idempotence=True) as producer:
        await send(producer, "before")
        expect("deleting the topic", (await admin.delete_topics([topic])).topic_error_codes, [(topic, 0)])
        await create_topic(admin)
        await send(producer, "after")
    await receive("an idempotent producer after its topic was recreated", ["after"])
    await admin.close()


asyncio.run(asyncio.wait_for(main(), 240))
