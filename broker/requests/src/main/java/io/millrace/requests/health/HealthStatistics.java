package io.millrace.requests.health;

/**
 * The statistics of this broker at the latest health check.
 *
 * @param leaders the partitions that this broker leads and serves
 * @param replicas the replicas assigned to this broker, excluding the metadata replica
 * @param quiesced the number of those replicas that are quiesced
 * @param underReplicated the under-replicated partitions that this broker leads, plus leaderless partitions for which
 *     it is the first reachable replica
 * @param offlinePartitions the leaderless partitions in the whole cluster, as far as this broker knows
 * @param lagEntriesMax the largest follower lag, in log entries, among the partitions that this broker leads
 * @param uncommittedEntriesMax the largest number of uncommitted log entries among the partitions that this broker
 *     leads
 */
public record HealthStatistics(
        int leaders,
        int replicas,
        int quiesced,
        int underReplicated,
        int offlinePartitions,
        long lagEntriesMax,
        long uncommittedEntriesMax) {
    public static final HealthStatistics NONE = new HealthStatistics(0, 0, 0, 0, 0, 0, 0);
}
