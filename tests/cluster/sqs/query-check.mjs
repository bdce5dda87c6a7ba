// The check of .ci/sqs with @aws-lite/sqs, which sends messages in the query protocol and receives them in JSON.
// Usage: node query-check.mjs QUEUE     The queue must exist, and be empty.
import assert from 'node:assert/strict';
import awsLite from '@aws-lite/client';

const endpoint = process.env.AWS_ENDPOINT_URL_SQS;
assert.ok(endpoint, 'set AWS_ENDPOINT_URL_SQS');
const { SQS } = await awsLite({ endpoint, plugins: [import('@aws-lite/sqs')] });
const QueueUrl = `${endpoint}/000000000000/${process.argv[2]}`;
const MessageBody = 'a+b & <c>\r\n100 % größer \u{1F600}';

const sent = await SQS.SendMessage({ QueueUrl, MessageBody });
const { Messages: [message] } = await SQS.ReceiveMessage({ QueueUrl, WaitTimeSeconds: 20 });
assert.equal(message.Body, MessageBody);
assert.equal(message.MessageId, sent.MessageId);
await SQS.DeleteMessage({ QueueUrl, ReceiptHandle: message.ReceiptHandle });
await assert.rejects(
  SQS.SendMessage({ QueueUrl: `${QueueUrl}-missing`, MessageBody }),
  { code: 'AWS.SimpleQueueService.NonExistentQueue' });
console.log('ok: @aws-lite/sqs sends in the query protocol');
