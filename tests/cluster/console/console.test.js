// Tests the web console in headless Chromium against a running secure quickstart with three brokers. Run it with
// .ci/console. The tests run in order and build on each other. The last one kills broker 1.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  address, attempt, base64, click, column, dialog, fill, follow, gone, grpc, grpcurl, logIn, logInAsAdmin, newPage, on,
  open, page, perform, read, region, repeatUntil, row, RUN, see,
} from './browser.js';
import './queues.test.js'; // these run first, in the same browser

const TOPIC = `console-${RUN}`;
const BROWSED = `browsed-${RUN}`;
const USER = `reader-${RUN}`;
const PAYLOAD = '<script>alert(1)</script><img src=x onerror=alert(1)>';
const GROUP = `<script>alert('${RUN}')</script>`;
const QUEUE = `${GROUP}?#%`;

const produce = (partition, values, transaction) => grpc('MessageService/Produce', {
  topic: TOPIC, partition, transaction, records: { records: values.map(value => ({ value: base64(value) })) },
});

const produceTo = (partition, records) =>
  grpc('MessageService/Produce', { topic: BROWSED, partition, records: { records } });

const SUBJECT = `shop/${QUEUE}`;
const ID_FIELD = { name: 'id', type: 'long' };
const register = (fields, references) => grpc('SchemaService/RegisterSchema', {
  subject: SUBJECT, schema: { text: JSON.stringify({ type: 'record', name: `Order_${RUN}`, fields }), references },
});
const varint = value => value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)];
const avroLong = positive => varint(2n * positive);
const framed = (id, ...payload) => [0, 0, 0, id >> 8, id & 255, ...payload];

const history = of => of.evaluate(() => import('./console/api.js').then(api => api.get('history')))
  .then(response => response.samples);

const search = fields => fill(fields).then(() => click('Search'));
const CONFIRMATION = "Type the topic's name to confirm";

/** Exports messages, and returns the lines of the file. */
async function exportLines(fields, preview) {
  await click('Export');
  await fill(fields, dialog());
  await click('Preview');
  await see(preview, dialog());
  const [download] = await Promise.all([page.waitForEvent('download'), click('Export', dialog())]);
  await gone(dialog());
  return readFileSync(await download.path(), 'utf8').trimEnd().split(/\r?\n/);
}

test('login rejects a wrong password and keeps the deep link', async () => {
  await page.context().clearCookies();
  await page.goto('about:blank');
  const response = await open('topics');
  assert.match(response.headers()['content-security-policy'], /default-src 'none'.*frame-ancestors 'none'/);
  await logIn('admin', 'wrong-password');
  await see('Not authenticated');
  await logInAsAdmin();
  await see('quickstart');
});

test('the cookie is protected, and is not enough for a request', async () => {
  const [{ httpOnly, secure, sameSite }] = await page.context().cookies();
  assert.deepEqual([httpOnly, secure, sameSite], [true, true, 'Strict']);
  const token = await page.evaluate(() => localStorage['millrace.csrf-token']);
  const url = `https://${address(2, 'http')}/api/v1/actions/delete-topic`;
  const status = async headers => (await page.request.post(url, { data: { name: 'missing' }, headers })).status();
  assert.equal(await status({}), 401);
  assert.equal(await status({ 'X-CSRF-Token': token, 'Origin': 'https://evil.example' }), 403);
  assert.equal(await status({ 'X-CSRF-Token': token }), 404);
});

test('the form for a new topic warns of two replicas', async () => {
  await click('Create topic');
  await see(/2 replicas tolerate no broker failure.*--replication-factor 3/, dialog());
  await click('Close');
  await gone(dialog());
});

test('a topic can be created, configured and found with the keyboard', async () => {
  await perform('Create topic', { 'Name': TOPIC, 'Replication factor': '3' });
  await see('No messages found.');
  await follow('Settings');
  await perform('Edit settings', { Settings: 'retention.ms=7200000' });
  await see('7200000');
  await follow('Topics');
  await see('2 h', row(TOPIC));
  await page.keyboard.type(`/${RUN}`);
  await gone(row('quickstart'));
  await row(TOPIC).getByRole('link').press('Enter');
});

test('markup in a key, value and header is shown as text', async () => {
  const Value = `{"id":9007199254740993,"note":"${PAYLOAD}"}`;
  await perform('Produce', { Key: PAYLOAD, Value, Headers: `${GROUP}=${PAYLOAD}`, Partition: '0' });
  // A later test expects this lag in the history.
  grpc('GroupService/CommitOffsets', { group: 'lagging', offsets: [{ topic: 'quickstart', offset: 0 }] });
  grpc('MessageService/Produce', { topic: 'quickstart', partition: 0, records: { records: [{ value: base64('x') }] } });
  await click('View', row(PAYLOAD));
  await see(PAYLOAD, region('Key'));
  await see(`"id": 9007199254740993, "note": "${PAYLOAD}"`, region('Value'));
  await see(PAYLOAD, row(GROUP));
  await click('Hex', region('Value'));
  await see('7b 22 69 64');
  await click('Text', region('Value'));
  await see(Value, region('Value'));
});

test('a queue shows its leases and redrives its dead letters', async context => {
  grpc('QueueService/AlterShareGroup', { group: QUEUE, settings: { 'lease.ms': '600000' } });
  const consumer = spawn('grpcurl', grpcurl('QueueService/Receive'));
  context.after(() => consumer.kill());
  const send = request => consumer.stdin.write(JSON.stringify(request));
  const settle = how => send({ settlements: [{ topic: TOPIC, offsets: [0], ...how }] });
  send({ subscribe: { group: QUEUE, topics: [TOPIC], clientId: 'worker-7' }, credits: 3 });
  await follow('Queues');
  await follow(QUEUE);
  await follow('In flight');
  await see('worker-7', row('Leased'));
  settle({ action: 'REJECT', reason: PAYLOAD });
  await follow('Dead letters');
  await click('View', row(PAYLOAD));
  await see('dlq.failure.reason');
  await click('Close');
  await follow(`${TOPIC}-0 @ 0`);
  await see(`${TOPIC}.dlq`, row(QUEUE));
  await fill({ 'Find by': 'Key' });
  await page.getByPlaceholder('By key').waitFor();
  assert.equal(await page.getByLabel('Partition', { exact: true }).inputValue(), '');
  await page.goBack();
  await perform('Redrive', {}, row(PAYLOAD));
  await see('No dead letters.');
  await follow('In flight');
  await see('worker-7', row('Leased'));
  settle({ action: 'REJECT', reason: 'failed again' });
  await follow('Dead letters');
  await see('failed again');
  await perform('Redrive all');
  await follow('In flight');
  await see('worker-7', row('Leased'));
  settle({ action: 'RELEASE', delayMillis: 600_000 });
  await see(/is due at [\d-]+ [\d:]+ GMT\+9/, row('Retrying'));
});

test('the list of queues shows the backlog, its age and the dead letters', async () => {
  await follow('Queues');
  await see(/^[\d.]+ (s|min)$/, row(QUEUE));
  const [backlog, , , deadLettered] = (await row(QUEUE).getByRole('cell').allTextContents()).slice(3);
  assert.deepEqual([backlog, deadLettered], ['1', '2']);
  await follow(QUEUE);
  await see('Start offset');
});

test('a long list of queues is measured in parts', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  const groups = Array.from({ length: 2000 }, (_, i) => ({ group: `q${i}`, members: 0 }));
  const json = { partitions: [], counts: { backlog: 7 }, oldestAgeMillis: 60_000, oldestAgeIsLowerBound: true };
  let requests = 0;
  await page.route('**/share-groups', route => route.fulfill({ json: { groups } }));
  await page.route('**/share-groups/q*', route => route.fulfill({ json, status: ++requests === 1 ? 503 : 200 }));
  await follow('Queues');
  await see('?', row('q0'));
  await page.getByRole('searchbox').fill('q1999');
  await see('≥ 1 min', row('q1999'));
  assert.ok(requests < 200, `${requests} requests`);
});

test('a filter with line breaks stays one setting', async () => {
  grpc('QueueService/AlterShareGroup', { group: QUEUE, settings: { filter: 'true\n|| false' } });
  await open(`queues/${encodeURIComponent(QUEUE)}/settings`);
  await see('true || false');
  await click('Edit settings');
  assert.match(await dialog().getByLabel('Settings', { exact: true }).inputValue(), /^filter=true \|\| false$/m);
});

test('the message browser pages, seeks, filters and tails', async () => {
  produce(1, Array.from({ length: 120 }, (_, n) => `{"n":${n}}`));
  await open(`topics/${TOPIC}`);
  await see('{"n":119}');
  await click('Older');
  await see('{"n":69}');
  assert.deepEqual(await column(3), Array.from({ length: 50 }, (_, i) => `${69 - i}`));
  await search({ Start: 'Offset', Offset: '117', Partition: '1' });
  await see(/^3 messages/);
  await fill({ 'Start': 'Time', 'Time (Asia/Tokyo)': '2020-01-01T09:00:01' });
  await search({ 'Partition': '', 'CEL filter': 'json.n % 100 == 7' });
  assert.match(page.url(), new RegExp(`at=${Date.parse('2020-01-01T00:00:01Z')}`));
  await page.reload();
  await see(/^2 messages/);
  assert.deepEqual(await column(3), ['7', '107']);
  await search({ 'CEL filter': 'json.misspelt == 7' });
  await see("the header or field 'misspelt' is missing");
  await search({ 'CEL filter': 'json.n ==' });
  await see('Invalid request');
  await search({ 'Start': 'Live tail', 'CEL filter': '' });
  await see('Waiting for new messages');
  produce(2, ['just now']);
  await see('just now');
});

test('the list of topics shows their sizes', async () => {
  await follow('Topics');
  await see(/^[\d.]+ KiB$/, row(TOPIC).filter({ hasNotText: '.dlq' }));
});

test('a topic shows only its own groups and queues, with their lag in this topic', async () => {
  const group = `both-${RUN}`, queue = `waiting-${RUN}`;
  const offsets = [{ topic: TOPIC, partition: 1, offset: 120 }, { topic: 'quickstart', offset: 0 }];
  grpc('GroupService/CommitOffsets', { group, offsets });
  grpc('QueueService/ResetShareGroup', { group: queue, partitions: [{ topic: TOPIC }], offset: 23 });
  await open(`topics/${TOPIC}`);
  await follow('Consumers');
  await see(group, region('Consumer groups'));
  await see(/^0$/, row(group).getByRole('cell').last());
  await see(queue, region('Queues'));
  await see(/^97$/, row(queue));
  await gone(page.getByText('Still checking'));
  assert.equal(await row('lagging').count(), 0);
  await follow(queue);
  await see('Start offset');
});

test('a group shows its lag, and resets offsets only after a preview', async () => {
  const committed = () =>
    grpc('GroupService/FetchOffsets', { group: GROUP }).offsets.find(one => one.partition === 1).offset;
  grpc('GroupService/CommitOffsets', { group: GROUP, offsets: [{ topic: TOPIC, partition: 1, offset: 23 }] });
  await follow('Consumer groups');
  await see(/^97$/, row(GROUP));
  await follow(GROUP);
  await click('Reset offsets');
  await fill({ 'Reset to': 'Latest' });
  await click('Preview');
  await see('Skips 97');
  assert.equal(committed(), '23');
  await click('Reset offsets', dialog());
  await gone(dialog());
  assert.equal(committed(), '120');
});

test('a group shows the client, the host and the partitions of its members', async context => {
  const group = `members-${RUN}`;
  const consumer = spawn('grpcurl', ['-H', 'millrace-client-id: billing-3', ...grpcurl('GroupService/Consume')]);
  context.after(() => consumer.kill());
  consumer.stdin.write(JSON.stringify({ subscribe: { group, topics: [TOPIC] } }));
  const { partitions } = grpc('AdminService/DescribeTopic', { name: TOPIC });
  await follow('Consumer groups');
  await row(group).locator('.good', { hasText: 'Stable' }).waitFor();
  await follow(group);
  await see(/^(127\.0\.0\.1|0:0:0:0:0:0:0:1)$/, row('billing-3'));
  await see(new RegExp(`^${partitions.length}$`), row('billing-3'));
});

test('a queue resets its start offsets only after a preview', async () => {
  const group = `idle-${RUN}`;
  const start = () =>
    grpc('QueueService/DescribeShareGroup', { group }).partitions.find(one => one.partition === 1).start_offset;
  grpc('QueueService/ResetShareGroup', { group, partitions: [{ topic: TOPIC }], offset: 23 });
  await follow('Queues');
  await follow(group);
  await see('Start offset');
  await click('Reset offsets');
  await fill({ 'Reset to': 'Latest' });
  await click('Preview');
  await see('Skips 97');
  assert.equal(start(), '23');
  await click('Reset offsets', dialog());
  await gone(dialog());
  assert.equal(start(), '120');
});

test('a queue is paused, shown on the overview, purged and resumed', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  const group = `incident-${RUN}`;
  const describe = () => grpc('QueueService/DescribeShareGroup', { group });
  grpc('QueueService/ResetShareGroup', { group, partitions: [{ topic: TOPIC }], offset: 23 });
  await open(`queues/${group}`);
  await perform('Pause');
  await see('Paused by operator');
  assert.equal(describe().settings.paused, 'true');
  // Other groups of the cluster can have larger backlogs.
  await page.route('**/share-groups', route => route.fulfill({ json: { groups: [{ group, members: 0 }] } }));
  await page.getByRole('link', { name: 'Overview' }).click();
  await see('97 messages in 1 share group', region('Queue backlog'));
  await follow(group);
  await click('Purge messages');
  await see('The records stay in the topic', dialog());
  await click('Purge messages', dialog());
  await gone(dialog());
  assert.equal(describe().partitions.find(one => one.partition === 1).start_offset, '120');
  await perform('Resume');
  await see('Active');
});

test('a queue shows its backlog by priority level and by fairness key', async context => {
  const group = `fair-${RUN}`;
  const settings = { 'priority': 'json.n >= 100 ? 9 : 0', 'fairness.key': 'json.note' };
  grpc('QueueService/AlterShareGroup', { group, settings });
  grpc('QueueService/ResetShareGroup', { group, partitions: [{ topic: TOPIC }], offset: 0 });
  await open(`queues/${group}`);
  await see('in no level or key: 122 offsets');
  const consumer = spawn('grpcurl', grpcurl('QueueService/Receive'));
  context.after(() => consumer.kill());
  consumer.stdin.write(JSON.stringify({ subscribe: { group, topics: [TOPIC] } }));
  await gone(page.getByText('Not scanned yet'));
  await see(/^20$/, region('Priority levels'));
  await see(/^121$/, row('Default key'));
  await see(PAYLOAD, region('Largest fairness keys'));
  // The last error is that of the partition whose scan ends last.
  await see(/^121$/, row('fairness.key'));
  await see(/the header or field 'note' is missing|the value is not JSON/i, row('fairness.key'));
});

test('a message is traced by its key, and its partition shows the Raft state', async () => {
  await follow('Trace a message');
  await fill({ 'Topic': TOPIC, 'Find by': 'Key', 'Partition': '0', 'Key': PAYLOAD });
  await click('Trace');
  await see('Stored', region('Replicas'));
  await see(/^Passed$/, row(GROUP));
  await see(/^[\d-]+ [\d:]+ GMT\+9$/);
  await follow(`${TOPIC}-0`);
  await see(/^Leader$/, region('Raft state'));
  await see('Follower', region('Raft state'));
  await follow(TOPIC);
  await see(/^120$/, row(`${TOPIC}-1`));
});

test('records with a schema are decoded in the browser, the live tail and a trace', async () => {
  register([ID_FIELD]);
  const { id, guid } = register([ID_FIELD, { name: 'note', type: 'string', default: '', doc: PAYLOAD }]);
  const order = note => framed(id, ...avroLong(2n ** 53n + 1n), ...avroLong(BigInt(note.length)), ...Buffer.from(note));
  await open(`topics/${TOPIC}/messages?from=live&partition=2`);
  await see('Waiting for new messages');
  produce(2, [order(PAYLOAD), order('long'.repeat(5000)), framed(id, 2, 100, ...Buffer.from('broken')), framed(9999)]);
  await see(`{"id":9007199254740993,"note":"${PAYLOAD}"}`);
  await page.getByTitle(/9999/).waitFor();
  const headers = [{ key: '__value_schema_id', value: base64(Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex')) }];
  const records = [{ headers, value: base64(order('by GUID').slice(5)) }];
  grpc('MessageService/Produce', { topic: TOPIC, partition: 2, records: { records } });
  await see(`Schema ${id}`, row('"note":"by GUID"'));
  await click('View', row('broken'));
  await see(/^Not decoded: ./, region('Value'));
  await click('Close');
  await click('View', row('longlong'));
  await follow('Where is this message?');
  await see('only the start of the data');
  await follow('Browse from here');
  await see('"note":"longlong');
  await search({ Start: 'Newest' });
  await click('View', row(PAYLOAD));
  await click('Hex', region('Value'));
  await see('82 80 80 80');
  await follow('Where is this message?');
  await see(`"id": 9007199254740993, "note": "${PAYLOAD}"`, region('Message'));
  await follow(`Schema ${id}`);
  await see(`"doc": "${PAYLOAD}"`, region('Avro'));
  await see(SUBJECT, row('Version 2'));
});

test('a subject shows its compatibility level, its references and the changes between versions', async () => {
  const schema = { text: '{"type":"enum","name":"Region","symbols":["EU"]}' };
  grpc('SchemaService/RegisterSchema', { subject: `region-${RUN}`, schema });
  register([ID_FIELD, { name: 'region', type: 'Region', default: 'EU' }],
    [{ name: 'Region', subject: `region-${RUN}`, version: 1 }]);
  await follow('Schemas');
  await follow(SUBJECT);
  await see('Backward');
  await see('"name": "region"', page.locator('ins'));
  await see(PAYLOAD, page.locator('del'));
  await fill({ 'Compare with': 'Version 1' });
  await see('"name": "region"', region('Changes from version 1 to 3').locator('ins'));
  assert.equal(await page.locator('del').count(), 0);
  await follow(`region-${RUN}, version 1`);
  await see(/^Schema \d/, region('Referenced by'));
});

test('versions with too many changes are not compared', async () => {
  const subject = `rewritten-${RUN}`;
  for (const prefix of ['A', 'B']) {
    const symbols = Array.from({ length: 1000 }, (_, i) => prefix + i);
    const text = JSON.stringify({ type: 'enum', name: 'Code', symbols, default: symbols[0] });
    grpc('SchemaService/RegisterSchema', { subject, schema: { text } });
  }
  await follow('Schemas');
  await follow(subject);
  await see('too long or too different');
});

test('a scheduled message shows its record, and can be cancelled', async () => {
  const record = { key: base64('reminder'), value: base64(PAYLOAD) };
  grpc('SchedulerService/ScheduleMessages', { topic: TOPIC, messages: [{ record, delayMillis: 3_600_000 }] });
  await open(`topics/${TOPIC}/scheduled`);
  await click('View');
  await see('reminder', region('Key'));
  await see(PAYLOAD, region('Value'));
  await click('Close');
  await perform('Cancel message');
  await see('No delayed or half messages');
});

test('a route can be created, paused and deleted', async () => {
  await follow('Routes');
  await perform('Create route', { 'Name': TOPIC, 'Source topic': TOPIC, 'Target topic': 'quickstart' });
  await perform('Pause', {}, row(TOPIC));
  await see(/^Paused$/, row(TOPIC));
  await perform('Delete', {}, row(TOPIC));
  await gone(row(TOPIC));
});

test('an open transaction can be aborted', async () => {
  const { transaction } =
    grpc('TransactionService/BeginTransaction', { transactionalId: TOPIC, timeoutMillis: 600_000 });
  produce(2, ['uncommitted'], transaction);
  await follow('Transactions');
  await perform('Abort', {}, row(TOPIC));
  await see('Complete abort', row(TOPIC));
});

test('a user has only the rights of its ACLs, and loses its session with its account', async () => {
  await follow('Users and ACLs');
  await perform('Create user', { Name: USER, Password: 'a-long-pässword' });
  await perform('Create ACL', { 'Principal': `User:${USER}`, 'Operation': 'Read', 'Resource name': TOPIC });
  await see(TOPIC, region('ACLs'));
  const other = await newPage();
  await on(other, async () => {
    await open('');
    await logIn(USER, 'a-long-pässword');
    await see('Not authorized');
    await follow('Topics');
    await see(TOPIC);
    assert.deepEqual(await column(1), [TOPIC]);
    await follow(TOPIC);
    await see('just now');
    await attempt('Delete topic', { [CONFIRMATION]: TOPIC });
    await see('Not authorized', dialog());
    await click('Close');
    await attempt('Clear messages', { [CONFIRMATION]: TOPIC });
    await see('Not authorized', dialog());
    await click('Close');
    await follow('Settings');
    await see('Not authorized');
    await see('7200000', row('retention.ms'));
    await follow('Messages');
  });
  await see('Not decoded', other.getByRole('row').filter({ hasText: 'longlong' }));
  await perform('Create ACL', { 'Principal': `User:${USER}`, 'Resource type': 'Subject', 'Resource name': SUBJECT });
  await see(`Subject ${SUBJECT}`, region('ACLs'));
  await other.reload();
  await see('"note":"longlong', other);
  const acl = { principal: `User:${USER}`, operation: 'DESCRIBE', resourceType: 'CLUSTER' };
  grpc('SecurityService/CreateAcls', { acls: [acl] });
  const hasLag = samples => samples.some(sample => sample.lag > 0);
  for (let attempt = 0; !hasLag(await history(page)); attempt++) {
    assert.ok(attempt < 180, 'the history has no lag');
    await page.waitForTimeout(500);
  }
  assert.equal(hasLag(await history(other)), false);
  await on(other, async () => {
    await open('brokers/1');
    await page.reload(); // the console does not repeat the requests that were denied before
    await see(TOPIC, region('Size by topic'));
    assert.deepEqual((await column(1)).filter(name => !name.startsWith('__')), [TOPIC]);
    await follow('Settings');
    await see('Not authorized', region('Settings'));
  });
  await perform('Create access key', { User: USER });
  await see(/^[A-Z2-7]{40}$/, region('Access keys'));
  await perform('Delete', {}, region('Access keys').getByRole('row').filter({ hasText: USER }));
  await perform('Delete', {}, row(USER).first());
  await see('Log in', other);
  await other.close();
});

test('operations show their plan first', async () => {
  await follow('Operations');
  await click('Rebalance replicas');
  // The controller refuses until it has load reports on the new topics.
  const preview = page.getByRole('button', { name: 'Preview' });
  await repeatUntil(see('Plan:'), () => preview.evaluateAll(buttons => buttons[0]?.click()));
  await click('Close');
  await click('Drain', row('Broker 3'));
  await click('Preview');
  await see('Reassignment refused'); // three replicas need three brokers
});

test('the overview opens with the earlier traffic', async () => {
  await page.getByRole('link', { name: 'Overview' }).click();
  await see('3 of 3');
  await see('Recorded since');
  const hasTraffic = ({ rates, missingBrokers }) => rates.produceRecords > 0 && rates.p99Millis > 0 && !missingBrokers;
  assert.ok((await history(page)).some(hasTraffic));
});

test('a chart shows an hour with its gaps and missing brokers', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  const samples = Array.from({ length: 360 }, (_, i) =>
    ({ timeMillis: 1e12 + i * 10_000, missingBrokers: i > 300 ? 1 : 0, rates: {}, lag: i < 100 ? 11 : 22 }));
  const json = { nowMillis: 1e12 + 3_600_000, intervalMillis: 10_000, samples: samples.toSpliced(100, 100) };
  await page.route('**/api/v1/history', route => route.fulfill({ json }));
  await page.reload();
  await see('Shaded periods');
  const chart = region('Consumer group lag'), area = chart.locator('.u-over');
  for (const [share, value] of [[0.1, '11'], [0.35, '–'], [0.7, '22']]) {
    await area.hover({ position: { x: share * (await area.boundingBox()).width, y: 20 } });
    await see(new RegExp(`^${value}$`), chart);
  }
});

test('a standby shows its lag and a stopped copier, and every page says that it is read-only', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  await follow('Standby');
  await see('This cluster accepts writes');
  assert.equal(await page.getByText('is read-only').count(), 0);
  // The other tests need a primary. StandbyToolsTest checks these fields in the response of a real standby.
  const partitions = [{ topic: 'orders', partition: 0, copiedEnd: 5, sourceEnd: 1239 }];
  const json = {
    role: { kind: 'STANDBY', epoch: 0, peerAddress: 'east:9092' },
    reportAgeMillis: 0,
    progress: { lagRecords: 1234, lagMillis: 120_000, caughtUp: true, partitions, problems: [PAYLOAD] },
  };
  await page.route('**/api/v1/standby', route => route.fulfill({ json }));
  await see('1,234', row('orders-0'));
  await see('2 min', region('Copier'));
  await see(PAYLOAD);
  Object.assign(json, { progress: undefined, reportAgeMillis: 60_000 });
  await see('No report for 1 min');
  await follow('Topics');
  await see('This cluster is read-only. Its peer is at east:9092');
});

test('a topic shows the effective value and the source of every setting', async () => {
  await open(`topics/${TOPIC}/settings`);
  await see(/^Topic$/, row(/^retention\.ms/));
  await see(/^7200000$/, row(/^retention\.ms/));
  await page.getByRole('searchbox').fill('cleanup.policy');
  await see(/^delete$/, row(/^cleanup\.policy/));
  await see(/^Default$/, row(/^cleanup\.policy/));
});

test('another broker shows its disk and its settings, but no secret', async () => {
  await follow('Brokers');
  await see(/\d+ %/, row('Broker 3'));
  await follow('Broker 3');
  await see('broker-3', region('Data directory'));
  await see(/^[\d.]+ KiB$/, row(TOPIC).filter({ hasNotText: '.dlq' }));
  await follow('Settings');
  await page.getByRole('searchbox', { name: 'Search settings' }).fill('millrace.broker-id');
  await see(/^3$/, row('millrace.broker-id'));
  await page.getByRole('searchbox').fill('initial-users');
  await see('(not shown)', row('initial-users'));
});

test('a dynamic setting of a broker can be overridden and reset', async () => {
  const setting = row('millrace.default-partitions');
  await page.getByRole('searchbox').fill('millrace.default-partitions');
  await perform('Edit', { 'Value': '7', 'Apply to': 'Broker 3' }, setting);
  await see('Dynamic, for broker 3', setting);
  await see(/^7$/, setting);
  await perform('Reset', {}, setting);
  await see(/^Default$/, setting);
});

const NOTE = `=1+1,"Größe" ${PAYLOAD}`;
const BINARY = base64([255, 0, 254]);

test('the search finds text in keys, values and headers, in any case', async () => {
  grpc('AdminService/CreateTopic', { name: BROWSED, partitions: 3, replicationFactor: 3 });
  produceTo(0, [
    { key: base64('a-needle'), value: BINARY },
    { value: base64(NOTE), headers: [{ key: 'h', value: base64('NEEDLE') }] },
    { value: base64('{"needle":9007199254740993}') },
    { value: base64('hay') },
  ]);
  for (let i = 0; i < 2; i++) produceTo(1, Array(5100).fill({ value: base64('hay') }));
  // The clock is paused until the next reload, so that a slow machine does not reach the time limits.
  await page.evaluate(() => { performance.now = () => 0; });
  await open(`topics/${BROWSED}`);
  await search({ 'Start': 'Oldest', 'Contains text': 'Needle' });
  await see('3 messages · 10,204 offsets searched');
  assert.deepEqual(await column(3), ['0', '1', '2']);
  await search({ 'Partition': '0', 'CEL filter': 'key != null' });
  await see(/^1 message /);
  await search({ 'Start': 'Newest', 'Contains text': `grÖße" ${PAYLOAD}`, 'CEL filter': '' });
  await see(NOTE);
  assert.deepEqual(await column(3), ['1']);
});

test('a message can be copied, also without the clipboard API', async () => {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  const clipboard = await page.evaluateHandle(() => navigator.clipboard);
  const copied = () => clipboard.evaluate(api => api.readText());
  await click('View');
  await click('Copy', region('Value'));
  await see('Copied', region('Value'));
  assert.equal(await copied(), NOTE);
  await page.evaluate(() => { Object.defineProperty(navigator, 'clipboard', { value: undefined }); });
  await click('Copy as JSON');
  await gone(page.getByRole('button', { name: 'Copy as JSON' }));
  const { topic, offset, key, value, headers } = JSON.parse(await copied());
  assert.deepEqual([topic, offset, key, value, headers], [BROWSED, 1, null, NOTE, [{ key: 'h', value: 'NEEDLE' }]]);
});

test('an export keeps the bytes in JSON, and has no formulas in CSV', async () => {
  await open(`topics/${BROWSED}/messages?from=oldest&partition=0&text=needle`);
  await see(/^3 messages/);
  const records = (await exportLines({}, 'has 3 messages')).map(line => JSON.parse(line));
  assert.deepEqual(records.map(one => [one.key, one.value, one.valueBase64]), [
    ['a-needle', undefined, BINARY], [null, NOTE, undefined], [null, '{"needle":9007199254740993}', undefined],
  ]);
  const lines = await exportLines({ Messages: 'All that match', Format: 'CSV' }, 'has 3 messages');
  assert.deepEqual(lines.slice(0, 3).map(line => line.replace(/\d{4}-[\d-]+T[\d:.]+Z/, 'TIME')), [
    'topic,partition,offset,timestamp,key,value,headers',
    `"${BROWSED}",0,0,TIME,"a-needle","base64:${BINARY}","[]"`,
    `"${BROWSED}",0,1,TIME,,"'=1+1,""Größe"" ${PAYLOAD}","[{""key"":""h"",""value"":""NEEDLE""}]"`,
  ]);
});

test('an export says that it stopped at its limit', async () => {
  await open(`topics/${BROWSED}/messages?partition=1`);
  await see(/^50 messages/);
  const lines = await exportLines({ Messages: 'All that match' }, 'stopped early at the limit of 10,000 messages');
  assert.deepEqual(lines.map(line => JSON.parse(line).offset), Array.from({ length: 10_000 }, (_, i) => 10_199 - i));
});

test('a search says that it stopped at its limit, and can continue', async context => {
  context.after(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
  await page.route('**/list-offsets', route => route.fulfill({ json: { earliest: 0, lastStableOffset: 1e9 } }));
  await page.route('**/fetch', route =>
    route.fulfill({ json: { records: [], nextOffset: route.request().postDataJSON().offset + 50_000 } }));
  await open(`topics/${BROWSED}/messages?from=oldest&partition=1&text=needle`);
  await see('stopped early at the limit of 100,000 offsets');
  await click('Newer');
  await see('200,000 offsets searched');
});

test('reading stops at its limits in bytes and time, and misses no large message', async () => {
  for (let i = 0; i < 2; i++) produceTo(2, Array(10).fill({ value: base64('x'.repeat(100_000)) }));
  const result = await page.evaluate(async topic => {
    const { Reader } = await import('./console/reader.js');
    const reader = new Reader({ topic, partitions: [2], from: 'newest' }), stops = [], offsets = [];
    for (const limit of [{ millis: 0 }, { bytes: 1024 }, {}]) {
      const records = await reader.next({ records: 50, offsets: 1e9, bytes: 1e9, millis: 1e9, ...limit });
      offsets.push(...records.map(record => record.offset));
      stops.push(reader.stoppedBy ?? 'none');
    }
    return { stops, offsets };
  }, BROWSED);
  assert.deepEqual(result.stops, ['the limit of 0 ms', 'the limit of 1 KiB', 'none']);
  assert.deepEqual(result.offsets, Array.from({ length: 20 }, (_, i) => 19 - i));
});

test('clearing a topic needs its name, and keeps its offsets', async () => {
  const starts = () =>
    [0, 1, 2].map(partition => +(grpc('MessageService/ListOffsets', { topic: BROWSED, partition }).earliest ?? 0));
  await open(`topics/${BROWSED}/messages?from=oldest`);
  await attempt('Clear messages', { [CONFIRMATION]: TOPIC });
  await see('to clear the topic');
  await click('Close');
  await perform('Clear messages', { Partition: '2', [CONFIRMATION]: BROWSED });
  assert.deepEqual(starts(), [0, 0, 20]);
  await perform('Clear messages', { [CONFIRMATION]: BROWSED });
  await see('No messages found.');
  assert.deepEqual(starts(), [4, 10_200, 20]);
});

test('the theme is remembered', async () => {
  await click('Theme');
  await page.reload();
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
});

test('deleting a topic needs its name', async () => {
  await open(`topics/${TOPIC}.dlq`);
  await attempt('Delete topic', { [CONFIRMATION]: TOPIC });
  await see('to delete the topic');
  await click('Close');
  await perform('Delete topic', { [CONFIRMATION]: `${TOPIC}.dlq` });
  await open(`topics/${TOPIC}.dlq`);
  await see('Unknown topic');
});

test('a reassignment appears in the topology and in the operations', async () => {
  await on(await newPage(), async () => {
    // A real one would end before the page shows it.
    const moves = [{ topic: 'quickstart', partition: 0, replicas: [1], target: [2, 3], cause: 'DRAIN' }];
    const topics = [{ name: 'quickstart', partitions: [{ partition: 0, replicas: [1], leader: 1 }] }];
    const controller = { inProgress: { count: 1, moves }, controller: { decisions: [] } };
    const responses = { reassignments: { reassignments: moves }, topics: { topics }, controller };
    for (const [path, json] of Object.entries(responses)) {
      await page.route(`**/api/v1/${path}`, route => route.fulfill({ json }));
    }
    await open('topology').then(logInAsAdmin);
    await region('Broker 3').getByLabel('quickstart-0, joining').waitFor();
    await follow('Operations');
    await see(/^2, ?3$/, row('quickstart-0'));
    await page.close();
  });
});

test('the topology names a broken link', async () => {
  await on(await newPage(), async () => {
    await open('', 1).then(logInAsAdmin).then(() => see('3 of 3'));
    // PartialFailureTest cuts a real link. The quickstart has no proxy, so this adds the problem to a real response.
    const status = await page.waitForResponse('**/api/v1/status').then(response => response.json());
    const affected = [{ subject: 'link between brokers 1 and 2', detail: 'its traffic is relayed by broker 3' }];
    await follow('Topology');
    status.brokers[0].health.problems.push({ name: 'LINK_DOWN', severity: 'WARNING', count: 1, affected });
    await page.route('**/api/v1/status', route => route.fulfill({ json: status }));
    await see('The link between brokers 1 and 2 is down');
    await page.close();
  });
});

test('the topology follows the loss of a broker', async () => {
  const onFirstBroker = await newPage();
  await on(onFirstBroker, () => open('', 1).then(logInAsAdmin).then(() => see('3 of 3')));
  await follow('Topology');
  await see(TOPIC, region('Controller decisions'));
  await page.getByLabel('Internal topics').check();
  const led = await region('Broker 1').locator('.leader').first().getAttribute('aria-label');

  process.kill(Number(read('broker-1/broker.pid')), 'SIGKILL');

  await see('Down', region('Broker 1'));
  await region('Broker 2').or(region('Broker 3')).getByLabel(led, { exact: true }).waitFor();
  await page.getByRole('link', { name: 'Overview' }).click();
  await see('Broker down');
  await follow('Brokers');
  await see('Down', row('Broker 1'));
  await follow('Broker 1');
  await see('Broker 1 did not respond');
  await open('topics/__groups/partitions/0');
  await see('No response', row('Broker 1'));
  await onFirstBroker.getByRole('link', { name: 'broker 2' }).waitFor();
  await click('Log out');
  await see('Log in');
  assert.deepEqual(await page.context().cookies(), []);
});
