package io.millrace.coordinator.scheduler.state;

import io.millrace.node.error.ApiError;
import java.util.List;
import java.util.Map;

/** A reply of the scheduler. The names of the records and their components are a format between brokers. */
public sealed interface SchedulerReply {
    /** @param acceptedMillis the cluster time at which the delays start */
    record Stored(long firstId, long acceptedMillis) implements SchedulerReply {}

    /** @param total for a listing, the number of unfinished messages of the topic */
    record Found(List<IndexEntry> entries, long total) implements SchedulerReply {}

    /**
     * @param weight the number of unfinished messages, where a half message counts four times
     * @param byAccount the part of each of the principals that have the most
     */
    record Load(long weight, Map<String, Long> byAccount) implements SchedulerReply {}

    record Done() implements SchedulerReply {}

    record Rejected(ApiError error) implements SchedulerReply {}
}
