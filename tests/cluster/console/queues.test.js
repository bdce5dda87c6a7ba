// Tests the console's pages for queues, dead letters and delayed messages, as a part of console.test.js.
// The tests run in order and build on each other.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { test } from 'node:test';
import {
  address, attempt, base64, click, column, dialog, DIR, fill, follow, gone, grpc, grpcurl, logInAsAdmin, open, page,
  perform, region, row, RUN, see,
} from './browser.js';

const JOBS = `jobs-${RUN}`;
const FAILED = `failed-${RUN}`;
const NATIVE = `native-${RUN}`;
const LOOPBACK = /^(127\.0\.0\.1|0:0:0:0:0:0:0:1)/;

const credentials = grpc('SecurityService/CreateAccessKey', { user: 'admin' });
const endpoint = `https://${address(2, 'http')}/`;

/** Sends a signed SQS request with curl. */
const sqs = (action, request) => JSON.parse(execFileSync('curl', [
  '-sS', '--fail-with-body', '--noproxy', 'localhost', '--cacert', `${DIR}/security/ca.pem`,
  '--aws-sigv4', 'aws:amz:us-east-1:sqs',
  '--user', `${credentials.access_key.access_key_id}:${credentials.secret_access_key}`,
  '-H', 'Content-Type: application/x-amz-json-1.0', '-H', `X-Amz-Target: AmazonSQS.${action}`,
  '-d', JSON.stringify(request), endpoint,
]));

const urls = {};
const send = (queue, ...bodies) => sqs('SendMessageBatch', {
  QueueUrl: urls[queue], Entries: bodies.map((MessageBody, i) => ({ Id: `${i}`, MessageBody })),
}).Successful.map(one => one.MessageId);
const receive = (queue, VisibilityTimeout) =>
  sqs('ReceiveMessage', { QueueUrl: urls[queue], WaitTimeSeconds: 20, VisibilityTimeout }).Messages[0];

const fact = name => page.locator('.facts div').filter({ has: page.getByText(name, { exact: true }) });
const keyed = count => Array.from({ length: count }, (_, i) => ({ key: base64(`key-${i}`), value: base64('v') }));
const produce = records => grpc('MessageService/Produce', { topic: NATIVE, partition: 0, records: { records } });

async function traceById(topic, id) {
  await follow('Trace a message');
  await fill({ 'Topic': topic, 'Find by': 'Message id', 'Message id': id });
  await click('Trace');
}

/** Waits until the row of an open dialog has disappeared, and checks that its error is still shown. */
async function seeLastingError(text, ofRow) {
  await gone(ofRow);
  await see(text, dialog());
  await click('Close');
}

test('an SQS queue that no worker has read shows its backlog, and says what a purge deletes', async () => {
  urls[FAILED] = sqs('CreateQueue', { QueueName: FAILED }).QueueUrl;
  const [id] = send(FAILED, 'a', 'b', 'c', 'd');
  await open('queues').then(logInAsAdmin);
  await see(/^4$/, row(FAILED));
  await see(/^[\d.]+ (ms|s|min)$/, row(FAILED));
  await traceById(FAILED, id);
  await see(/^(Not read|Available)$/, region('Queues'));
  await follow(FAILED);
  await see(/^4$/, fact('Visible'));
  await click('Purge messages');
  await see('The topic deletes the records', dialog());
  await click('Purge messages', dialog());
  await see(/^0$/, fact('Visible'));
  await traceById(FAILED, id);
  await see(/^Purged$/, region('Queues'));
});

test('an SQS queue shows its workers, and redrives the letters of its dead-letter queue', async () => {
  const { QueueArn } = sqs('GetQueueAttributes', { QueueUrl: urls[FAILED], AttributeNames: ['QueueArn'] }).Attributes;
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: QueueArn, maxReceiveCount: 1 });
  urls[JOBS] = sqs('CreateQueue', { QueueName: JOBS, Attributes: { RedrivePolicy } }).QueueUrl;
  const [id] = send(JOBS, 'first', 'second');
  const held = [receive(JOBS, 600), receive(JOBS, 600)];
  await open(`queues/${JOBS}`);
  await see(LOOPBACK, region('Members'));
  await see(/^2$/, fact('In flight'));
  for (const { ReceiptHandle } of held) {
    sqs('ChangeMessageVisibility', { QueueUrl: urls[JOBS], ReceiptHandle, VisibilityTimeout: 0 });
  }
  await open(`queues/${FAILED}/dead-letters`);
  await follow(JOBS);
  await see(LOOPBACK, row(`${JOBS}-0 @ 1`));
  await see(/^1$/, row(`${JOBS}-0 @ 1`));
  await see(/^2$/, fact('Dead-lettered, all time'));
  await click('View', row(`${JOBS}-0 @ 0`));
  await see(id, dialog());
  await see('first', region('Value'));
  await click('Close');
  await traceById(JOBS, id);
  await see('Dead lettered', region('Queues'));

  await open(`queues/${JOBS}/dead-letters`);
  await perform('Redrive', {}, row(`${JOBS}-0 @ 1`));
  assert.equal(receive(JOBS, 600).Body, 'second');
  await perform('Redrive all');
  await see('Completed', region(`Redrives and purges of ${JOBS}`));
  await see('No dead letters.');
  assert.equal(receive(JOBS, 600).Body, 'first');
});

test('a queue pages through its delayed messages in both directions', async () => {
  const messages = keyed(101).map(record => ({ record, delayMillis: 3_600_000 }));
  grpc('SchedulerService/ScheduleMessages', { topic: JOBS, messages });
  await follow('Delayed');
  await see('key-49');
  await see(/^101$/, fact('Delayed'));
  await click('Next');
  await see('key-99');
  await page.keyboard.press('Enter');
  await perform('Cancel message', {}, row('key-100'));
  await see('key-99');
  await see('Page 2');
  await click('Previous');
  await see(/^key-0$/);
  assert.equal((await column(5)).length, 50);
});

test('a cancellation that is too late keeps its error', async () => {
  grpc('AdminService/CreateTopic', { name: NATIVE, partitions: 1, replicationFactor: 3 });
  const { id } = grpc('SchedulerService/PrepareMessage', { topic: NATIVE, producerGroup: NATIVE, record: keyed(1)[0] });
  await open(`topics/${NATIVE}/scheduled`);
  await click('Cancel message');
  grpc('SchedulerService/CommitMessage', { id });
  await click('Cancel message', dialog());
  await seeLastingError('too late to cancel', page.locator('tbody tr'));
});

test('a confirmed reset skips no record that arrived after its preview', async () => {
  const offsetOf = {
    groups: () => grpc('GroupService/FetchOffsets', { group: NATIVE }).offsets[0].offset,
    queues: () => grpc('QueueService/DescribeShareGroup', { group: NATIVE }).partitions[0].start_offset,
  };
  grpc('GroupService/CommitOffsets', { group: NATIVE, offsets: [{ topic: NATIVE, offset: 0 }] });
  grpc('QueueService/ResetShareGroup', { group: NATIVE, partitions: [{ topic: NATIVE }], offset: 0 });
  for (const [section, offset] of Object.entries(offsetOf)) {
    await open(`${section}/${NATIVE}`);
    await click('Reset offsets');
    await fill({ 'Reset to': 'Latest' });
    await click('Preview');
    await see(/^Skips/);
    const previewed = await dialog().getByRole('cell').nth(2).textContent();
    produce(keyed(2));
    await click('Reset offsets', dialog());
    await gone(dialog());
    assert.equal(offset(), previewed);
  }
});

test('dead letters have pages, and a second redrive keeps its error', async context => {
  grpc('QueueService/ResetShareGroup', { group: NATIVE, partitions: [{ topic: NATIVE }], latest: true });
  grpc('QueueService/AlterShareGroup', { group: NATIVE, settings: { 'ttl.ms': '1' } });
  produce(keyed(101));
  const consumer = spawn('grpcurl', grpcurl('QueueService/Receive'));
  context.after(() => consumer.kill());
  consumer.stdin.write(JSON.stringify({ subscribe: { group: NATIVE, topics: [NATIVE] } }));
  await see(/^101$/, fact('Dead-lettered, all time'));
  grpc('QueueService/AlterShareGroup', { group: NATIVE, reset: ['ttl.ms'] });
  await follow('Dead letters');
  await click('Next');
  await see('key-99');
  await click('Next');
  await click('Redrive', row('key-100'));
  grpc('QueueService/RedriveDeadLetter', { group: NATIVE, topic: NATIVE, offset: 100 });
  await click('Redrive', dialog());
  await seeLastingError('already redriven', page.locator('tbody tr', { hasText: 'key-100' }));
  await see('key-99');
  await click('Previous');
  await see(/^key-0$/);
});

test('an action that fails after its dialog was closed keeps its error', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  const closed = Promise.withResolvers();
  await page.route('**/purge-dead-letters', route =>
    closed.promise.then(() => route.fulfill({ status: 503, json: { message: 'no leader' } })));
  await attempt('Purge all');
  await click('Close');
  await gone(dialog());
  closed.resolve();
  await see('Failed: Purge all. No leader', page.getByRole('alert'));
  await click('Dismiss');
  await gone(page.getByRole('alert'));
});

test('without the right to read a topic, its delayed messages have no keys', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  await page.route('**/list-scheduled', route =>
    route.request().postDataJSON().includeKeys ? route.fulfill({ status: 403, json: {} }) : route.continue());
  await open(`queues/${JOBS}/delayed`);
  await see('100 messages');
  assert.deepEqual(new Set(await column(5)), new Set(['–']));
});
