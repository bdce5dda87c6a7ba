package io.millrace.client.admin;

import java.util.List;

/**
 * The definition and progress of a route.
 *
 * @param name the route's name
 * @param sourceTopic the topic that the route reads
 * @param targetTopic the topic that the route writes to
 * @param filter the CEL expression, or empty for all records
 * @param owner the principal whose rights and quotas apply, or empty if there is none
 * @param state the state
 * @param accessDenied whether the route is paused only because its owner lacks the right that {@code error} names
 * @param lag the number of source offsets that the route has not processed yet
 * @param routedRecords the number of copied records
 * @param filterFailures the number of records that were skipped because the filter failed on them
 * @param rejectedRecords the number of matching records that became dead letters because the target rejects them
 * @param expiredRecords the number of offsets that were deleted from the source before the route processed them
 * @param error why the route has failed or is retrying, or else why it last rejected a record; may be empty
 * @param partitions the source partitions, which only {@link RouteAdmin#describe} returns
 */
public record RouteDescription(
        String name,
        String sourceTopic,
        String targetTopic,
        String filter,
        String owner,
        State state,
        boolean accessDenied,
        long lag,
        long routedRecords,
        long filterFailures,
        long rejectedRecords,
        long expiredRecords,
        String error,
        List<SourcePartition> partitions) {

    /** The state of a route. */
    public enum State {
        /** The route copies records, or retries after an error. */
        RUNNING,
        /** An operator has paused the route, or its owner lacks a right. */
        PAUSED,
        /** The route has stopped permanently, for example because one of its topics was deleted. */
        FAILED,
        /** A state of a newer broker that this client does not know. */
        UNKNOWN
    }

    /**
     * The progress of a route in one source partition.
     *
     * @param partition the partition number
     * @param offset the next offset to process
     * @param lag the number of offsets from there to the last stable offset
     */
    public record SourcePartition(int partition, long offset, long lag) {}
}
