package io.millrace.requests.health;

import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.security.quota.StorageQuota;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.ByteSize;
import io.millrace.raft.routing.MemberId;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;

/** The health checks of a broker's data directory and of the storage quotas. They work before the broker is ready. */
public final class StorageHealth {
    private StorageHealth() {}

    /**
     * Returns the problems of one broker.
     *
     * @param dataLosses the local replicas that cannot vote, each with the reason
     * @param orphans the directories of the replicas that were set aside
     */
    public static List<Finding> findings(
            ClusterMetadata metadata, IntPredicate alive, Map<MemberId, String> dataLosses, List<Path> orphans) {
        List<Finding> findings = new ArrayList<>();
        dataLosses.forEach((member, loss) -> {
            ReplicaId id = ReplicaId.of(member);
            Collection<Integer> voters = votersOf(id, metadata);
            // A replica that a reassignment is still adding has no data either, but nothing depends on it yet.
            if (id.isMetadata() || voters.contains(id.brokerId())) {
                List<Integer> down = voters.stream()
                        .filter(broker -> broker != id.brokerId() && !alive.test(broker))
                        .sorted()
                        .toList();
                findings.add(new Finding(
                        Problem.REPLICA_LOST_DATA,
                        id.topic() + "-" + id.partition() + " on broker " + id.brokerId(),
                        "it cannot vote, because " + loss + (down.isEmpty() ? "" : "; start the brokers " + down)));
            }
        });
        for (Path orphan : orphans) {
            findings.add(new Finding(
                    Problem.ORPHANED_REPLICA,
                    orphan.toString(),
                    "the metadata has neither this replica nor its removal"));
        }
        return findings;
    }

    /** Returns the owners that are near or over their storage quota. */
    public static List<Finding> quotaFindings(List<StorageQuota.Usage> usages) {
        return usages.stream()
                .filter(usage -> usage.fraction() >= CapacityUsage.WARNING_FRACTION)
                .map(usage -> new Finding(
                        Problem.STORAGE_QUOTA_LOW,
                        ClientText.escape(usage.owner()),
                        "it stores " + ByteSize.format(usage.storedBytes()) + " of "
                                + ByteSize.format(usage.limitBytes().orElseThrow())
                                + (usage.isExceeded() ? ", so writes to its topics fail" : "")))
                .toList();
    }

    private static Collection<Integer> votersOf(ReplicaId id, ClusterMetadata metadata) {
        if (id.isMetadata()) {
            return metadata.quorum().voters();
        }
        return metadata.topic(id.topic())
                .filter(topic -> topic.id() == id.topicId() && topic.hasPartition(id.partition()))
                .map(topic -> topic.replicas(id.partition()))
                .orElse(List.of());
    }
}
