package io.millrace.coordinator.scheduler.state;

import java.util.List;
import java.util.UUID;

/** A record of the scheduler's index. Each one replaces a part of the state, so replay can start anywhere. */
public sealed interface SchedulerRecord {
    record Entries(List<IndexEntry> entries) implements SchedulerRecord {}

    /** An accepted request, which is remembered to recognize its retries. Its messages have consecutive ids. */
    record Request(UUID key, long firstId, long acceptedMillis, String account) implements SchedulerRecord {}

    /** The highest {@link IndexEntry#id} and {@link IndexEntry#number} so far. */
    record Counters(long lastId, long lastNumber) implements SchedulerRecord {}

    /**
     * The used part of the payload partition.
     *
     * @param startOffset payloads below it may be deleted, so no entry may refer to them
     * @param garbageBytes the estimated size of the unused payloads in the range
     */
    record PayloadRange(long startOffset, long endOffset, long garbageBytes) implements SchedulerRecord {}

    record TopicDeleted(long topicId) implements SchedulerRecord {}
}
