package io.millrace.client.internal.consumer;

import io.millrace.protocol.TopicPartition;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * What a member of a group may do and has to tell, by the rules in {@code groups.proto}. It is given an assignment, acts on the
 * partitions that it has begun with, and lets go of those that are in it no more, before others may begin with these.
 */
final class GroupMembership {
    /** A partition of a topic, told apart from one of an earlier topic of the same name. */
    record Owned(long topicId, TopicPartition partition) {}

    private final String memberId;
    private long epoch;
    private Set<Owned> assignment = Set.of();
    /** Begun, and not let go of. */
    private final Set<Owned> acting = new LinkedHashSet<>();
    /** Of these, those that are on their way out. */
    private final Set<Owned> leaving = new HashSet<>();
    /** Of these, those that the application is done with: only their last commits are not. */
    private final Set<Owned> revoked = new HashSet<>();

    /** @param memberId unlike any other, for one membership only */
    GroupMembership(String memberId) {
        this.memberId = memberId;
    }

    String memberId() {
        return memberId;
    }

    /** Of the last answer; 0 before the first. */
    long epoch() {
        return epoch;
    }

    /**
     * What an answer says.
     *
     * @return whether it is news: another assignment
     */
    boolean answered(long newEpoch, Set<Owned> newAssignment) {
        if (newEpoch <= epoch) {
            return false; // the same, or one that was overtaken
        }
        epoch = newEpoch;
        assignment = Set.copyOf(newAssignment);
        return true;
    }

    /** What it is to begin with: all that is new, and of which it does not still act on a namesake. */
    Set<Owned> toBegin() {
        Set<TopicPartition> names = acting.stream().map(Owned::partition).collect(Collectors.toSet());
        return assignment.stream()
                .filter(owned -> !names.contains(owned.partition()))
                .collect(Collectors.toSet());
    }

    /** What the application is to let go of, also if it is given back before that is done: then it is begun with anew. */
    Set<Owned> toLetGo() {
        acting.stream().filter(owned -> !assignment.contains(owned)).forEach(leaving::add);
        return notRevoked(leaving);
    }

    /** The application is done with these. Returns those that are still to be {@link #letGo}. */
    Set<Owned> revoke(Set<Owned> partitions) {
        Set<Owned> left = partitions.stream().filter(leaving::contains).collect(Collectors.toSet());
        revoked.addAll(left);
        return left;
    }

    /** What the application takes for its own. */
    Set<Owned> held() {
        return notRevoked(acting);
    }

    private Set<Owned> notRevoked(Set<Owned> partitions) {
        return partitions.stream().filter(owned -> !revoked.contains(owned)).collect(Collectors.toSet());
    }

    /** What it acts on. */
    Set<Owned> acting() {
        return Set.copyOf(acting);
    }

    /** Acts on this one from now on, if it is still to. */
    boolean begin(Owned owned) {
        return toBegin().contains(owned) && acting.add(owned);
    }

    /** Does not act on these any more. */
    void letGo(Set<Owned> partitions) {
        acting.removeAll(partitions);
        leaving.removeAll(partitions);
        revoked.removeAll(partitions);
    }

    /** All that it acts on, or may begin to act on: within one epoch that never grows (rule 1). */
    Set<Owned> owned() {
        Set<Owned> all = new LinkedHashSet<>(assignment);
        all.addAll(acting);
        return all;
    }
}
