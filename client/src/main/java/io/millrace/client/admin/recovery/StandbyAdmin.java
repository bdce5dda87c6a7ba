package io.millrace.client.admin.recovery;

import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;

/**
 * The role of a cluster, and the steps behind {@code millrace standby}. Only {@link #status} is meant for applications.
 * The others need a super user, and can lose records unless they are used as that command does. Thread-safe. All
 * methods block, and fail with a {@link io.millrace.client.common.MillraceException}.
 */
public interface StandbyAdmin {
    /**
     * The role of a cluster and the progress of its copier.
     *
     * @param clusterId the id of this cluster
     * @param role its role
     * @param copier the latest report, with its ages as of now; empty if the broker has received none
     * @param reportAge the time since that report, or since the broker started
     * @param topics all topics except internal ones; only {@link StandbyAdmin#describe} lists them
     * @param metadataIndex a number that grows with every change of topics, users, ACLs or quotas
     */
    record Status(
            String clusterId,
            ClusterRole role,
            Optional<CopierReport> copier,
            Duration reportAge,
            List<TopicIdentity> topics,
            long metadataIndex) {}

    /**
     * A topic.
     *
     * @param name its name
     * @param id its id within the cluster, which is also the lower half of its id in the Kafka protocol
     * @param uuid its global id, which differs between a topic and its copy
     * @param partitions the partition count
     */
    record TopicIdentity(String name, long id, UUID uuid, int partitions) {}

    /**
     * A partition to seal.
     *
     * @param partition the partition
     * @param discardFrom the records from this offset up to {@code skipTo} become unreadable for good
     * @param skipTo a log that ends below this offset is extended with a gap
     * @param discarded further records below {@code skipTo} that become unreadable for good
     * @param checkpointOffset the offset at which compaction stops in a standby, or -1 to keep the current one. With an
     *     empty value, compaction and retention work as in a primary.
     */
    record SealTarget(
            TopicPartition partition,
            long discardFrom,
            long skipTo,
            List<DiscardedRange> discarded,
            OptionalLong checkpointOffset) {
        /**
         * Creates a target that skips and discards nothing.
         *
         * @param partition the partition
         * @param checkpointOffset the offset at which compaction stops, or -1 to keep the current one
         */
        public SealTarget(TopicPartition partition, long checkpointOffset) {
            this(partition, 0, 0, List.of(), OptionalLong.of(checkpointOffset));
        }
    }

    /**
     * Asks any broker, whose metadata can lag. Needs {@code DESCRIBE} on the cluster.
     *
     * @return the status without topics
     */
    Status status();

    /**
     * Reads the metadata linearizably.
     *
     * @return the status with all changes that were committed before the call
     */
    Status describe();

    /**
     * Changes the role. If the cluster becomes a primary, it also waits up to 2 seconds for each broker to know that.
     * Fails with {@code ROLE_CHANGED} if another change has come first.
     *
     * @param next the next version of the role
     */
    void changeRole(ClusterRole next);

    /**
     * Makes partitions refuse all writes that an earlier version of the role has allowed.
     *
     * @param roleVersion the current version
     * @param targets any number of partitions
     * @return their offsets after the seal
     */
    Map<TopicPartition, BackupAdmin.LogBounds> seal(long roleVersion, List<SealTarget> targets);

    /**
     * Sends a report to all brokers, and ignores those that fail.
     *
     * @param report the copier's progress
     */
    void report(CopierReport report);
}
