package io.millrace.client.internal.consumer;

import io.millrace.protocol.TopicPartition;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The assignment state of one group member, following the rules in {@code groups.proto}. The member receives an
 * assignment and activates its partitions. It must release a partition that is no longer assigned before another member
 * can activate it.
 */
final class GroupMembership {
    /**
     * A partition, qualified by its topic id to distinguish it from a partition of a deleted topic of the same name.
     */
    record TopicIdPartition(long topicId, TopicPartition partition) {}

    private final String memberId;
    private long epoch;
    private Set<TopicIdPartition> assignment = Set.of();
    /** The partitions that were activated and not yet released. */
    private final Set<TopicIdPartition> active = new LinkedHashSet<>();
    /** The active partitions that are being revoked. */
    private final Set<TopicIdPartition> revoking = new HashSet<>();
    /** The revoking partitions that the application has finished with. Only their final commits are outstanding. */
    private final Set<TopicIdPartition> revoked = new HashSet<>();

    /** Creates a membership. The id must be unique, and must not be reused for a later membership. */
    GroupMembership(String memberId) {
        this.memberId = memberId;
    }

    String memberId() {
        return memberId;
    }

    /** Returns the epoch of the latest heartbeat response, or 0 before the first. */
    long epoch() {
        return epoch;
    }

    /**
     * Applies a heartbeat response.
     *
     * @return whether the response has a newer epoch, and therefore a new assignment
     */
    boolean onAssignment(long newEpoch, Set<TopicIdPartition> newAssignment) {
        if (newEpoch <= epoch) {
            return false; // duplicate or stale response
        }
        epoch = newEpoch;
        assignment = Set.copyOf(newAssignment);
        return true;
    }

    /**
     * Returns the assigned partitions that can be activated. A partition must wait while one with the same topic name
     * and number is still active.
     */
    Set<TopicIdPartition> toActivate() {
        Set<TopicPartition> names =
                active.stream().map(TopicIdPartition::partition).collect(Collectors.toSet());
        return assignment.stream()
                .filter(owned -> !names.contains(owned.partition()))
                .collect(Collectors.toSet());
    }

    /**
     * Returns the partitions that the application must release. A partition that is reassigned to this member in the
     * meantime is still revoked, and then activated again.
     */
    Set<TopicIdPartition> toRevoke() {
        active.stream().filter(owned -> !assignment.contains(owned)).forEach(revoking::add);
        return notRevoked(revoking);
    }

    /**
     * Records that the application has finished with the given partitions. Returns those that still need a
     * {@link #release}.
     */
    Set<TopicIdPartition> revoke(Set<TopicIdPartition> partitions) {
        Set<TopicIdPartition> stillRevoking =
                partitions.stream().filter(revoking::contains).collect(Collectors.toSet());
        revoked.addAll(stillRevoking);
        return stillRevoking;
    }

    /** Returns the partitions that the application considers its own. */
    Set<TopicIdPartition> held() {
        return notRevoked(active);
    }

    private Set<TopicIdPartition> notRevoked(Set<TopicIdPartition> partitions) {
        return partitions.stream().filter(owned -> !revoked.contains(owned)).collect(Collectors.toSet());
    }

    /** Returns the active partitions. */
    Set<TopicIdPartition> active() {
        return Set.copyOf(active);
    }

    /** Activates the partition if it is still due to be activated, and returns whether it did. */
    boolean activate(TopicIdPartition owned) {
        return toActivate().contains(owned) && active.add(owned);
    }

    /** Releases the given partitions, so that they are no longer active. */
    void release(Set<TopicIdPartition> partitions) {
        active.removeAll(partitions);
        revoking.removeAll(partitions);
        revoked.removeAll(partitions);
    }

    /** Returns all partitions that are active or may become active. This set never grows within an epoch (rule 1). */
    Set<TopicIdPartition> owned() {
        Set<TopicIdPartition> all = new LinkedHashSet<>(assignment);
        all.addAll(active);
        return all;
    }
}
