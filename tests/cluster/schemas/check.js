// The Node.js half of .ci/schemas, which describes the steps and sets the environment. check.py is the other half.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createFileRegistry, createMutableRegistry, fromJson, toJson } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, file_google_protobuf_timestamp as timestamp } from '@bufbuild/protobuf/wkt';
import confluent from '@confluentinc/schemaregistry';
import kafkajs from 'kafkajs';

const { BROKERS, REGISTRIES, NAME, PASSWORD } = process.env;
// Generated JavaScript code has the JSON name of each Protobuf field, unlike Python's.
const withJsonName = (key, value) => value?.label ? { ...value, jsonName: value.name } : value;
const { formats, records } = JSON.parse(readFileSync('fixtures.json'), withJsonName);
const { VALUE } = confluent.SerdeType;

let baseURLs = REGISTRIES.split(',');
const connect = (password = PASSWORD) => new confluent.SchemaRegistryClient({
  baseURLs,
  basicAuthCredentials: { credentialsSource: 'USER_INFO', userInfo: `${NAME}:${password}` },
  retriesWaitMs: 100,
});
let registry = connect();
const kafka = new kafkajs.Kafka({
  brokers: BROKERS.split(','),
  ssl: true,
  sasl: { mechanism: 'scram-sha-512', username: NAME, password: PASSWORD },
  connectionTimeout: 10_000,
  logLevel: kafkajs.logLevel.ERROR,
  retry: { retries: 30, maxRetryTime: 1000 },
});
const producer = kafka.producer({ idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
const topicOf = (format, writer = 'node') => `${NAME}-${writer}-${format}`;
const send = (format, value, headers) => producer.send({ topic: topicOf(format), messages: [{ value, headers }] });

function orderType(version) {
  const { address, orders } = formats.PROTOBUF;
  const parse = json => fromJson(FileDescriptorProtoSchema, json);
  return createFileRegistry(parse(orders[version]), name => name === address.name ? parse(address) : timestamp)
    .getMessage('shop.Order');
}

/** With headers, the serializer adds the schema's GUID to them, and writes no prefix. */
async function serialize(format, version, headers) {
  const topic = topicOf(format);
  const framing = headers && { schemaIdSerializer: confluent.HeaderSchemaIdSerializer };
  if (format === 'PROTOBUF') {
    const type = orderType(version);
    const config = { autoRegisterSchemas: true, registry: createMutableRegistry(type), ...framing };
    return new confluent.ProtobufSerializer(registry, VALUE, config)
      .serialize(topic, fromJson(type, records[version]), headers);
  }
  const { reference, address, orders } = formats[format];
  const subject = `shop/address-${format}`;
  await registry.register(subject, { schemaType: format, schema: JSON.stringify(address) });
  const useSchemaId = await registry.register(`${topic}-value`, {
    schemaType: format,
    schema: JSON.stringify(orders[version]),
    references: [{ name: reference, subject, version: 1 }],
  });
  const Serializer = format === 'AVRO' ? confluent.AvroSerializer : confluent.JsonSerializer;
  const selection = headers ? { useLatestVersion: true, ...framing } : { useSchemaId };
  return new Serializer(registry, VALUE, { ...selection, validate: true }).serialize(topic, records[version], headers);
}

await assert.rejects(connect('wrong-password').getAllSubjects(), { status: 401, errorCode: 40101 });
await assert.rejects(registry.register('foreign', { schema: '"int"' }), { status: 403, errorCode: 40301 });
const unsupported = { compatibility: 'FULL', validateFields: true };
await assert.rejects(registry.updateConfig(NAME, unsupported), { errorCode: 42205 });
await producer.connect();
for (const format in formats) await send(format, await serialize(format, 0));

const acknowledged = [];
do {
  const name = `Node${acknowledged.length}`;
  const schema = JSON.stringify({ type: 'fixed', name, size: 1 });
  acknowledged.push([await registry.register(`${NAME}-${name}`, { schema }), name]);
  writeFileSync('node.ready', '');
  await sleep(20);
} while (!existsSync('killed'));

// After any error, even a 409, this client tries its next URL, and it reports the error of the last one. The killed
// broker must therefore come first. It can be any broker, because the leader may have moved since the start.
baseURLs = readFileSync('killed', 'utf8').trim().split(',');
registry = connect();

for (const format in formats) {
  const headers = {};
  const value = await serialize(format, 1, headers);
  assert.equal(headers.__value_schema_id[0], 1);
  await send(format, value, headers);
  await assert.rejects(send(format, value.subarray(0, -3), headers), { type: 'INVALID_RECORD' });
  await assert.rejects(serialize(format, 2), { status: 409, message: /amount/ });
  assert.deepEqual(await registry.getAllVersions(`${topicOf(format)}-value`), [1, 2]);
}

const uncached = connect();
assert.deepEqual(await uncached.getAllVersions('shop%2Faddress.proto'), [1]); // both clients have registered it
for (const [id, name] of acknowledged) {
  assert.equal(JSON.parse((await uncached.getBySubjectAndId('', id)).schema).name, name);
}

const consumer = kafka.consumer({ groupId: `${NAME}-node`, maxWaitTimeInMs: 200 });
await consumer.subscribe({ topics: Object.keys(formats).map(each => topicOf(each, 'python')), fromBeginning: true });
const received = [];
await new Promise((resolve, reject) => {
  consumer.run({ eachMessage: async each => received.push(each) === 6 && resolve() }).catch(reject);
});
const deserializers = {
  AVRO: new confluent.AvroDeserializer(uncached, VALUE, {}),
  JSON: new confluent.JsonDeserializer(uncached, VALUE, { validate: true }),
  PROTOBUF: new confluent.ProtobufDeserializer(uncached, VALUE, {}),
};
for (const format in formats) {
  const values = [];
  for (const { topic, message } of received.filter(each => each.topic.endsWith(format))) {
    const value = await deserializers[format].deserialize(topic, message.value, message.headers);
    values.push(format === 'PROTOBUF' ? toJson(orderType(1), value) : structuredClone(value));
  }
  assert.deepEqual(values, records.slice(0, 2));
  console.log(`ok: Node.js evolved its ${format} schema, and read Python's records`);
}
await Promise.all([producer.disconnect(), consumer.disconnect()]);
