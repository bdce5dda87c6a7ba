package io.millrace.broker.routing;

import io.millrace.partition.replica.PartitionReply;

/**
 * A listener for successful responses from partitions. It runs on the router's thread, so it must be fast and must not
 * throw.
 */
@FunctionalInterface
public interface Traffic {
    /** A listener that does nothing. */
    Traffic NONE = (target, request, reply, nanos) -> {};

    /**
     * Called for each successful response.
     *
     * @param nanos the time since the request was admitted
     */
    void answered(PartitionTarget target, Request request, PartitionReply reply, long nanos);
}
