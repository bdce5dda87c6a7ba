package io.millrace.broker.coordinator.scheduler.state;

import io.millrace.broker.coordinator.runtime.Effect;
import java.util.List;

/** Work of the scheduler outside its index. */
public sealed interface SchedulerEffect extends Effect {
    /** Appends messages to one partition, or to one dead-letter topic. Results in Written or WriteFailed. */
    record Write(long number, List<IndexEntry> entries) implements SchedulerEffect {}

    /** Copies payloads to the end of their partition. Results in Copied. */
    record Copy(List<IndexEntry> entries) implements SchedulerEffect {
        @Override
        public String toString() {
            return "copying " + entries.size() + " payloads";
        }
    }

    /** Deletes the payloads below an offset. */
    record Truncate(long offset) implements SchedulerEffect {}

    /** Reports finished messages in the metrics. */
    record ReportFinished(List<IndexEntry> entries) implements SchedulerEffect {}

    /** Reports the messages that were deleted with their topic. */
    record ReportDeleted(long topicId, long count) implements SchedulerEffect {}
}
