package io.millrace.partition.replica;

import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.replica.api.SegmentPolicy;
import io.millrace.partition.replica.remote.TieringPolicy;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.OffsetGaps;
import io.millrace.raft.log.Retention;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/**
 * Everything a broker needs to run a replica.
 *
 * @param bootstrapBrokers the brokers that the group was created on, the preferred leader first
 * @param isBootstrapMember whether this broker is one of them and still has the data directory it had then. If not, an
 *     empty directory means that the data was lost or that the replica is joining.
 * @param otherReplicas the number of other brokers that host the partition, or that a reassignment is adding
 * @param flush the topic's flush policy
 * @param retention the topic's retention policy; {@link Retention#FOREVER} unless cleanup.policy includes delete
 * @param minInSync the number of in-sync voters, including the leader, below which the leader rejects writes
 * @param dedup the topic's content deduplication limits, or empty if it is off
 * @param compaction the topic's compaction settings, or empty if it is not compacted
 * @param segments the topic's limits for the active segment
 * @param tiering the settings of tiered storage, or empty if it is off
 * @param gaps the offsets that failovers and recoveries have skipped
 * @param recovery the latest recovery from a lost majority. It has a source only if this replica may act as that.
 */
public record ReplicaSpec(
        ReplicaId id,
        List<Integer> bootstrapBrokers,
        boolean isBootstrapMember,
        int otherReplicas,
        FlushPolicy flush,
        Retention retention,
        int minInSync,
        Optional<DedupBounds> dedup,
        Optional<CompactionPolicy> compaction,
        SegmentPolicy segments,
        Optional<TieringPolicy> tiering,
        OffsetGaps gaps,
        PartitionRecovery recovery) {
    public ReplicaSpec {
        bootstrapBrokers = List.copyOf(bootstrapBrokers);
    }

    /** Returns a fingerprint of the settings that decide when records are deleted or compacted. */
    public long cleanupSettings() {
        String settings = retention + " " + compaction + " " + segments.ageMillis();
        return UUID.nameUUIDFromBytes(settings.getBytes(StandardCharsets.UTF_8)).getLeastSignificantBits();
    }
}
