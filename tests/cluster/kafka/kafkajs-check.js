// Administers, produces, runs transactions and consumes with KafkaJS. Usage: node kafkajs-check.js HOST:PORT
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import kafkajs from "kafkajs";

const { Kafka, CompressionTypes, ConfigResourceTypes, Partitioners, logLevel } = kafkajs;
const kafka = new Kafka({ brokers: [process.argv[2]], logLevel: logLevel.WARN, retry: { retries: 10 } });
const topic = `kafkajs-${randomUUID()}`;
const values = Array.from({ length: 100 }, (_, i) => `value-${i}`);
setTimeout(() => assert.fail("timed out after 2 minutes"), 120_000).unref();

const admin = kafka.admin();
await admin.connect();
const configEntries = [{ name: "cleanup.policy", value: "compact" }];
assert.ok(await admin.createTopics({ topics: [{ topic, numPartitions: 3, configEntries }] }));
const { resources } = await admin.describeConfigs({
  resources: [{ type: ConfigResourceTypes.TOPIC, name: topic, configNames: ["cleanup.policy"] }],
});
assert.equal(resources[0].configEntries[0].configValue, "compact");

const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
await producer.connect();
const messages = values.map((value) => ({ key: value, value, headers: { trace: value } }));
await producer.send({ topic, compression: CompressionTypes.GZIP, messages: messages.slice(0, 50) });

// The producer keeps its sequence numbers, but the second topic of this name does not know it.
const recreated = `${topic}-recreated`;
for (let round = 0; round < 2; round++) {
  assert.ok(await admin.createTopics({ topics: [{ topic: recreated, numPartitions: 1 }] }));
  assert.equal((await producer.send({ topic: recreated, messages }))[0].baseOffset, "0");
  await admin.deleteTopics({ topics: [recreated] });
}
await producer.disconnect();

const transactional = kafka.producer({ transactionalId: topic, createPartitioner: Partitioners.DefaultPartitioner });
await transactional.connect();
const aborted = await transactional.transaction();
await aborted.send({ topic, messages });
await aborted.abort();
const committed = await transactional.transaction();
await committed.send({ topic, messages: messages.slice(50) });
await committed.commit();
await transactional.disconnect();

const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 200 });
await consumer.connect();
await consumer.subscribe({ topics: [topic], fromBeginning: true });
const received = [];
await new Promise((resolve, reject) => {
  consumer.on(consumer.events.END_BATCH_PROCESS, () => received.length >= values.length && resolve());
  consumer.run({ eachMessage: async ({ partition, message }) => received.push({ partition, ...message }) }).catch(reject);
});
assert.deepEqual(received.map((message) => `${message.value}`).sort(), [...values].sort());
assert.ok(received.every((message) => message.headers.trace.equals(message.key)));
const { groups } = await admin.describeGroups([topic]);
assert.deepEqual([groups[0].state, groups[0].members.length], ["Stable", 1]);
await consumer.disconnect();

const [{ partitions }] = await admin.fetchOffsets({ groupId: topic, topics: [topic] });
assert.equal(partitions.length, 3);
for (const { partition, offset } of partitions) {
  const last = received.findLast((message) => message.partition === partition);
  assert.ok(Number(offset) > Number(last.offset));
}
await admin.deleteGroups([topic]);

// Two interleaved aborted transactions that span several fetches, in a topic with a name like Debezium's.
const large = `__${topic}`;
assert.ok(await admin.createTopics({ topics: [{ topic: large, numPartitions: 1 }] }));
const plain = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
const writers = ["a", "b"].map((id) =>
  kafka.producer({ transactionalId: large + id, createPartitioner: Partitioners.DefaultPartitioner }));
await Promise.all([plain, ...writers].map((each) => each.connect()));
await plain.send({ topic: large, messages: [{ value: "first" }] });
const transactions = await Promise.all(writers.map((each) => each.transaction()));
for (let i = 0; i < 24; i++) {
  await transactions[i % 2].send({ topic: large, messages: Array(100).fill({ value: "x".repeat(1000) }) });
}
await Promise.all(transactions.map((each) => each.abort()));
const last = await writers[0].transaction();
await last.send({ topic: large, messages: [{ value: "LAST" }] });
await last.commit();
const reader = kafka.consumer({ groupId: large, maxWaitTimeInMs: 200 });
await reader.connect();
await reader.subscribe({ topics: [large], fromBeginning: true });
const visible = [];
await new Promise((resolve, reject) => {
  reader.run({ eachMessage: async ({ message }) => visible.push(`${message.value}`) === 2 && resolve() }).catch(reject);
});
assert.deepEqual(visible, ["first", "LAST"]);

// One request of 14 MB: all partitions are on one broker.
const wide = `${topic}-wide`;
const replicas = [(await admin.describeCluster()).brokers[0].nodeId];
const replicaAssignment = Array.from({ length: 18 }, (_, partition) => ({ partition, replicas }));
assert.ok(await admin.createTopics({ topics: [{ topic: wide, replicaAssignment }] }));
await plain.send({ topic: wide, messages: Array(1440).fill({ value: "x".repeat(10_000) }) });
assert.deepEqual((await admin.fetchTopicOffsets(wide)).map(({ high }) => high), Array(18).fill("80"));
await admin.deleteTopics({ topics: [wide] });
await Promise.all([reader, plain, ...writers].map((each) => each.disconnect()));

await admin.deleteTopics({ topics: [topic, large] });
await admin.disconnect();
console.log("kafkajs passed");
