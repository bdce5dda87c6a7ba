package io.millrace.node.routing;

import io.millrace.partition.replica.api.PartitionReply;

/**
 * A listener for successful responses from partitions. It runs on the router's thread, so it must be fast and must not
 * throw.
 */
@FunctionalInterface
public interface RequestListener {
    /** A listener that does nothing. */
    RequestListener NONE = (target, request, reply, nanos) -> {};

    /**
     * Called for each successful response.
     *
     * @param nanos the time since the request was admitted
     */
    void onResponse(PartitionTarget target, PartitionRequest request, PartitionReply reply, long nanos);

    /** Called on any thread for the messages that a share group delivers to a consumer. */
    default void onDelivered(String topic, int records, long bytes) {}
}
