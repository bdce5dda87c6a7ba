package io.millrace.requests.health;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.routing.MemberId;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;

/** The health check for what a broker has found wrong with its data directory. It works before the broker is ready. */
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
