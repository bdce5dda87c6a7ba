// Usage: node worker.js QUEUE
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { Consumer } from 'sqs-consumer';

const sqs = new SQSClient(); // The endpoint and the credentials come from the AWS_* variables.
const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: process.argv[2] }));

const consumer = Consumer.create({
  sqs,
  queueUrl: QueueUrl,
  batchSize: 10,
  visibilityTimeout: 15, // The jobs of a crashed worker are delivered again after this many seconds.
  heartbeatInterval: 5, // A longer job stays with its worker.
  async handleMessage(message) {
    console.log(`Processed ${message.Body}`);
    return message; // This deletes the message. If the handler throws, the message is delivered again.
  },
});
for (const event of ['error', 'processing_error']) consumer.on(event, (error) => console.error(error.message));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => consumer.stop({ abort: true }));
consumer.start();
