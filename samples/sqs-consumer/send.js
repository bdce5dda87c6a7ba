// Usage: node send.js QUEUE JOB...
import { CreateQueueCommand, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';

const [queue, ...jobs] = process.argv.slice(2);
const sqs = new SQSClient();
const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: queue }));
for (const job of jobs) await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: job }));
