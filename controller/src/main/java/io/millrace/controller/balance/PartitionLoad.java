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
 */
@JsonFormat(shape = JsonFormat.Shape.ARRAY)
public record PartitionLoad(
        int partition,
        long sizeBytes,
        int laggingReplicas,
        long bytesInPerSecond,
        long bytesOutPerSecond,
        long requestsPerSecond) {}
