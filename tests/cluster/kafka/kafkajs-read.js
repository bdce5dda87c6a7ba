// Reads a topic with KafkaJS, which has no codec but gzip. Usage: node kafkajs-read.js HOST:PORT TOPIC RECORDS
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import kafkajs from "kafkajs";

const [broker, topic, expected] = process.argv.slice(2);
let count = 0;
setTimeout(() => assert.fail(`timed out after ${count} of ${expected} records`), 120_000).unref();

const kafka = new kafkajs.Kafka({ brokers: [broker], logLevel: kafkajs.logLevel.WARN, retry: { retries: 10 } });
const consumer = kafka.consumer({ groupId: randomUUID(), maxWaitTimeInMs: 200 });
await consumer.connect();
await consumer.subscribe({ topics: [topic], fromBeginning: true });
await new Promise((resolve, reject) => {
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
  consumer.run({ eachMessage: async () => ++count === Number(expected) && resolve() }).catch(reject);
});
await consumer.disconnect();
