package io.millrace.controller.balance;

import com.fasterxml.jackson.annotation.JsonFormat;

/**
 * The load of a partition as measured by its leader. It is serialized without field names, because a report may contain
 * thousands.
 *
 * @param sizeBytes the size of the leader's log
 * @param laggingReplicas the number of other members that are unresponsive or lack entries committed a second ago
 * @param bytesInPerSecond produced bytes as received by the leader; all rates are smoothed over about 30 seconds
 * @param bytesOutPerSecond bytes fetched by consumers, excluding replication
 * @param requestsPerSecond produce and fetch requests
 * @param passive whether the partition is passive
 */
@JsonFormat(shape = JsonFormat.Shape.ARRAY)
public record PartitionLoad(
        int partition,
        long sizeBytes,
        int laggingReplicas,
        long bytesInPerSecond,
        long bytesOutPerSecond,
        long requestsPerSecond,
        boolean passive) {
    /** Creates the load of an active partition. */
    public PartitionLoad(
            int partition,
            long sizeBytes,
            int laggingReplicas,
            long bytesInPerSecond,
            long bytesOutPerSecond,
            long requestsPerSecond) {
        this(partition, sizeBytes, laggingReplicas, bytesInPerSecond, bytesOutPerSecond, requestsPerSecond, false);
    }

    /** Returns whether the difference could matter for balancing. */
    boolean differsMateriallyFrom(PartitionLoad reported) {
        return laggingReplicas != reported.laggingReplicas
                || passive != reported.passive
                || differs(sizeBytes, reported.sizeBytes, 1_024)
                || differs(bytesInPerSecond, reported.bytesInPerSecond, 1_024)
                || differs(bytesOutPerSecond, reported.bytesOutPerSecond, 1_024)
                || differs(requestsPerSecond, reported.requestsPerSecond, 1);
    }

    /** The tolerance is 5%. A fall to zero always counts, so that an idle partition keeps no remainder of its load. */
    private static boolean differs(long now, long reported, long noise) {
        return Math.abs(now - reported) > (now == 0 ? 0 : Math.max(noise, reported / 20));
    }
}
