package io.millrace.controller.metadata;

import java.util.Collections;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The brokers that vote in the metadata Raft group. Immutable.
 *
 * <p>The controller sets {@code target}. The leader of the group then changes the Raft configuration one voter at a
 * time (Raft dissertation, section 4.1), and {@code voters} follows the committed configuration entries.
 *
 * @param voters the voters of the latest committed configuration, including those in {@code recovering}
 * @param recovering voters that lost their log and cannot vote until they have caught up
 * @param target the wanted voters; equal to {@code voters} unless a change is in progress
 * @param excluded brokers that an operator removed from the quorum; the controller does not promote them again
 */
public record MetadataQuorum(
        NavigableSet<Integer> voters,
        NavigableSet<Integer> recovering,
        NavigableSet<Integer> target,
        NavigableSet<Integer> excluded) {
    /** A broker's role in the quorum. */
    public enum Role {
        VOTER,
        /** A voter that lost its log and cannot vote until it has caught up. */
        RECOVERING,
        /** Will be promoted when it has caught up. */
        JOINING,
        /** Will be demoted when the other voters are ready. */
        LEAVING,
        /** Removed by an operator, and not promoted automatically. */
        EXCLUDED
    }

    /** The most voters that an operator may add. */
    public static final int VOTERS_MAX = 7;

    /** The quorum of a broker that has not loaded its metadata yet. */
    public static final MetadataQuorum UNKNOWN = of(Set.of());

    public MetadataQuorum {
        voters = copy(voters);
        recovering = copy(recovering);
        target = copy(target);
        excluded = copy(excluded);
    }

    /** Returns the quorum of a cluster that was bootstrapped with these voters. */
    public static MetadataQuorum of(Set<Integer> voters) {
        return new MetadataQuorum(copy(voters), new TreeSet<>(), copy(voters), new TreeSet<>());
    }

    /** Returns whether the broker is a voter or is being promoted. */
    public boolean includes(int brokerId) {
        return voters.contains(brokerId) || target.contains(brokerId);
    }

    /** Returns the role of each broker that has one, by broker id. All other brokers are learners. */
    public NavigableMap<Integer, Role> roles() {
        NavigableMap<Integer, Role> roles = new TreeMap<>();
        excluded.forEach(broker -> roles.put(broker, Role.EXCLUDED));
        voters.forEach(broker -> roles.put(broker, Role.LEAVING));
        target.forEach(broker -> roles.put(
                broker,
                recovering.contains(broker) ? Role.RECOVERING : voters.contains(broker) ? Role.VOTER : Role.JOINING));
        return roles;
    }

    MetadataQuorum withVoters(Set<Integer> newVoters, Set<Integer> newRecovering) {
        return new MetadataQuorum(copy(newVoters), copy(newRecovering), target, excluded);
    }

    MetadataQuorum withTarget(Set<Integer> newTarget, Set<Integer> newExcluded) {
        return new MetadataQuorum(voters, recovering, copy(newTarget), copy(newExcluded));
    }

    private static NavigableSet<Integer> copy(Set<Integer> brokers) {
        return Collections.unmodifiableNavigableSet(new TreeSet<>(brokers));
    }
}
