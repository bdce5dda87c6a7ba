package io.millrace.coordinator.scheduler.state;

import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.function.LongFunction;

/** Work of the scheduler outside its index. */
public sealed interface SchedulerEffect extends Effect {
    /** Appends messages to one partition, or to one dead-letter topic. Results in Written or WriteFailed. */
    record Write(long number, List<IndexEntry> entries) implements SchedulerEffect {
        @Override
        public String tenant() {
            return entries.get(0).tenant();
        }

        /** A large message is always alone in its write, which gets a new number after each rejection. */
        @Override
        public Object retryKey() {
            IndexEntry first = entries.get(0);
            return first.sizeBytes() > WriteId.BATCH_BYTES_MAX ? "message " + first.id() : "write " + number;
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
            String topic = topicNames.apply(entry.topicId());
            String id = topic + ":" + entry.id();
            return entry.status().needsDeadLetter()
                    ? new Description("scheduled-dead-letter", "", topic, id, topic + TopicName.DEAD_LETTER_SUFFIX)
                    : new Description("scheduled-message", "", topic, id, topic + "-" + entry.partition());
        }
    }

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
            String topic = topicNames.apply(entries.get(0).topicId());
            String id = topic + ":" + entries.get(0).id();
            return new Description("payload-copy", "", topic, id, TopicName.SCHEDULER_PAYLOADS);
        }
    }

    /** Deletes the payloads below an offset. */
    record Truncate(long offset) implements SchedulerEffect {}

    /** Reports finished messages in the metrics. */
    record ReportFinished(List<IndexEntry> entries) implements SchedulerEffect {}

    /** Reports a message whose payload is missing or malformed. */
    record ReportLost(IndexEntry entry) implements SchedulerEffect {}

    /** Reports the messages that were deleted with their topic. */
    record ReportDeleted(long topicId, long count) implements SchedulerEffect {}
}
