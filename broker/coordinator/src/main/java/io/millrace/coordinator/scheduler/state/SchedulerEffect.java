package io.millrace.coordinator.scheduler.state;

import static io.millrace.coordinator.scheduler.state.IndexEntries.needsDeadLetter;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;

/** Work of the scheduler outside its index. */
public sealed interface SchedulerEffect extends Effect {
    /** Appends messages to one partition, or to one dead-letter topic. Results in Written or WriteFailed. */
    record Write(long number, List<IndexEntry> entries) implements SchedulerEffect {
        @Override
        public String tenant() {
            return IndexEntries.tenant(entries.get(0));
        }

        @Override
        public String toString() {
            return "write " + number + " to the topic with id " + entries.get(0).getTopicId();
        }

        /** A large message is always alone in its write, which gets a new number after each rejection. */
        @Override
        public Object retryKey() {
            IndexEntry first = entries.get(0);
            return first.getSizeBytes() > WriteId.BATCH_BYTES_MAX ? "message " + first.getId() : "write " + number;
        }

        @Override
        public int recordCount() {
            return entries.size();
        }

        @Override
        public boolean writesMessages() {
            return true;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            IndexEntry entry = entries.get(index);
            String topic = topicNames.apply(entry.getTopicId());
            String id = topic + ":" + entry.getId();
            return needsDeadLetter(entry)
                    ? new Description("scheduled-dead-letter", "", topic, id, topic + TopicName.DEAD_LETTER_SUFFIX)
                    : new Description("scheduled-message", "", topic, id, topic + "-" + entry.getPartition());
        }
    }

    /**
     * The result of a write.
     *
     * @param rejected the ids of the messages that were left out
     * @param missing the offsets of the payloads that were not found; if there are any, the attempt wrote nothing
     */
    record Written(long number, Set<Long> rejected, Set<Long> missing) implements Effect.Result {}

    /** The result of a write whose outcome is unknown. */
    record WriteFailed(long number) implements Effect.Result {}

    /** Copies payloads to the end of their partition. Results in Copied. */
    record Copy(List<IndexEntry> entries) implements SchedulerEffect {
        @Override
        public String toString() {
            return "copying " + entries.size() + " payloads";
        }

        @Override
        public int recordCount() {
            return 1;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            String topic = topicNames.apply(entries.get(0).getTopicId());
            String id = topic + ":" + entries.get(0).getId();
            return new Description("payload-copy", "", topic, id, TopicName.SCHEDULER_PAYLOADS);
        }
    }

    /** @param offsets the new payload offsets by message id, without the payloads that are missing */
    record Copied(List<IndexEntry> entries, Map<Long, Long> offsets) implements Effect.Result {}

    /** Deletes the payloads below an offset. */
    record Truncate(long offset) implements SchedulerEffect {}

    /** Reports finished messages in the metrics. */
    record ReportFinished(List<IndexEntry> entries) implements SchedulerEffect {}

    /** Reports a message whose payload is missing or malformed. */
    record ReportLost(IndexEntry entry) implements SchedulerEffect {}

    /** Reports the messages that were deleted with their topic. */
    record ReportDeleted(long topicId, long count) implements SchedulerEffect {}
}
