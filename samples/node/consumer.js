// Usage: node consumer.js GROUP TOPIC
import { connect } from './millrace.js';

const [group, topic] = process.argv.slice(2);
const stream = connect('GroupService').consume();
stream.write({ subscribe: { group, topics: [topic] } });
// Half-closing makes the broker finish the commits, leave the group and end the stream.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stream.end());

for await (const { batch, committed } of stream) {
  if (committed?.error) console.error(`commit failed: ${committed.error.message}`);
  if (!batch || stream.writableEnded) continue;
  for (const record of batch.records) console.log(`${batch.partition}:${record.offset} ${record.value}`);
  stream.write({ commit: { topic, topicId: batch.topicId, partition: batch.partition, offset: batch.nextOffset } });
}
