package io.millrace.broker.coordinator.scheduler.state;

import io.millrace.broker.error.ApiError;
import java.util.List;

/** A reply of the scheduler. The names of the records and their components are a format between brokers. */
public sealed interface SchedulerReply {
    /** @param acceptedMillis the cluster time at which the delays start */
    record Stored(long firstId, long acceptedMillis) implements SchedulerReply {}

    /** @param total for a listing, the number of unfinished messages of the topic */
    record Found(List<IndexEntry> entries, long total) implements SchedulerReply {}

    /** @param weight the number of unfinished messages, where a half message counts four times */
    record Load(long weight) implements SchedulerReply {}

    record Done() implements SchedulerReply {}

    record Rejected(ApiError error) implements SchedulerReply {}
}
