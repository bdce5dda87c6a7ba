package io.millrace.requests.health;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.node.routing.Leader;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * The replicas that a broker had at its start, and that have not caught up since (docs/dev/membership.md#readiness).
 * Each replica has to catch up only once, so the check ends even if the leaders are busy. Pure, and not thread-safe.
 *
 * <p>A replica has caught up when its leader lists it as in sync, and it is allowed to vote. The second condition is
 * needed because the leader's list may be older than the broker's restart.
 *
 * <p>If a partition has had no leader for 30 s, its replica counts as caught up, so that it does not block restarts for
 * ever. This does not apply if the replica is rebuilding or has failed, and the partition has other replicas. One of
 * those may be the last copy, which the next node drain could delete.
 */
final class CatchUpCheck {
    /** Longer than any election, also after a restart of all brokers. */
    static final long LEADERLESS_MILLIS = 30_000;

    private final int brokerId;

    /** The replicas that have not caught up, each with the time at which its current wait for a leader began. */
    private final Map<ReplicaId, Long> pending = new HashMap<>();

    private boolean isMetadataPending = true;

    /** @param metadata must have every change from before the broker's start */
    CatchUpCheck(int brokerId, ClusterMetadata metadata, long nowMillis) {
        this.brokerId = brokerId;
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                if (topic.hasReplicaOn(brokerId, partition)) {
                    pending.put(new ReplicaId(topic.name(), topic.id(), partition, brokerId), nowMillis);
                }
            }
        }
    }

    /** Returns the number of replicas that have not caught up, including that of the metadata. */
    int pendingCount() {
        return pending.size() + (isMetadataPending ? 1 : 0);
    }

    /**
     * Returns the replicas that may have caught up. The caller passes the status of each to {@link #onStatus}. This
     * also removes deleted and reassigned replicas, and updates the wait times.
     *
     * @param isServing whether the broker serves clients. Until then, it may not know the leaders, so no wait begins.
     */
    List<ReplicaId> candidates(
            ClusterMetadata metadata,
            Function<PartitionKey, Optional<Leader>> leaders,
            boolean isServing,
            long nowMillis) {
        List<ReplicaId> candidates = new ArrayList<>();
        for (Iterator<Map.Entry<ReplicaId, Long>> all = pending.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<ReplicaId, Long> replica = all.next();
            ReplicaId id = replica.getKey();
            Optional<Leader> leader = leaders.apply(new PartitionKey(id.topicId(), id.partition()));
            if (topicOf(metadata, id).isEmpty()) {
                all.remove(); // It was deleted or reassigned.
            } else if (leader.isPresent() || !isServing) {
                replica.setValue(nowMillis);
                leader.filter(it -> it.inSync().contains(brokerId)).ifPresent(any -> candidates.add(id));
            } else if (nowMillis - replica.getValue() >= LEADERLESS_MILLIS) {
                replica.setValue(nowMillis);
                candidates.add(id);
            }
        }
        if (isMetadataPending) {
            candidates.add(MetadataReplica.idOn(brokerId));
        }
        return candidates;
    }

    /** @param metadata must have been read after the status */
    void onStatus(ReplicaId id, PartitionStatus status, ClusterMetadata metadata) {
        boolean mayVote = status.state().equals("RUNNING") || status.state().equals("PASSIVE");
        if (id.isMetadata()) {
            // The leader restores the vote of a rebuilt voter in a second step, which only the metadata shows.
            isMetadataPending = !mayVote
                    || metadata.appliedIndex() < status.commitIndex()
                    || metadata.quorum().recovering().contains(brokerId);
        } else if (mayVote || (status.state().equals("FAILED") && isOnlyReplica(metadata, id))) {
            pending.remove(id);
        }
    }

    private boolean isOnlyReplica(ClusterMetadata metadata, ReplicaId id) {
        return topicOf(metadata, id).stream()
                .allMatch(topic -> topic.brokersWithReplica(id.partition()).size() == 1);
    }

    private Optional<TopicMetadata> topicOf(ClusterMetadata metadata, ReplicaId id) {
        return metadata.topic(id.topic())
                .filter(topic -> topic.id() == id.topicId() && topic.hasReplicaOn(brokerId, id.partition()));
    }
}
