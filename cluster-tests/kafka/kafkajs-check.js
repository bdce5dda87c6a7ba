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
await admin.deleteTopics({ topics: [topic] });
await admin.disconnect();
console.log("kafkajs passed");
