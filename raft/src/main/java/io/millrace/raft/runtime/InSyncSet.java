package io.millrace.raft.runtime;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * A leader's in-sync replicas, as clients see them. Commits and elections do not depend on this set.
 *
 * <p>The rule is based on time, as in Kafka, so a follower under load does not flap. Each follower has a target, which
 * is a recent commit index. It joins when it reaches a target within {@link #JOIN_MILLIS}, and leaves when it needs
 * more than {@link #LAG_MILLIS_MAX}. It leaves at once if it is unreachable or loses its vote. A restarted broker may
 * have lost entries, so its replica must acknowledge them again.
 */
final class InSyncSet {
    static final long JOIN_MILLIS = 1_000;
    static final long LAG_MILLIS_MAX = 10_000;

    /**
     * A voting follower.
     *
     * @param bootId identifies the current run of its broker; empty if that is unreachable
     */
    record Voter(int broker, long matchIndex, OptionalLong bootId) {}

    private static final class Follower {
        /** Whether it has accepted a request since the last update. */
        boolean hasAccepted;

        OptionalLong acceptedBootId = OptionalLong.empty();
        long acceptedMillis;
        long targetIndex;
        long targetMillis;
    }

    private final int leader;
    private final long termStartIndex;
    private Map<Integer, Follower> followers = new HashMap<>();
    private List<Integer> members = List.of();
    private boolean wasQuiesced;

    InSyncSet(int leader, long termStartIndex) {
        this.leader = leader;
        this.termStartIndex = termStartIndex;
    }

    /** Records that a follower has accepted entries or a heartbeat. Returns whether it might join the set now. */
    boolean onAccepted(int broker) {
        Follower follower = followers.get(broker);
        if (follower != null) {
            follower.hasAccepted = true;
        }
        return follower != null && !members.contains(broker);
    }

    /** Returns the brokers in the set, the leader first, if they have changed. */
    Optional<List<Integer>> update(List<Voter> voters, long commitIndex, boolean quiesced, long nowMillis) {
        // The members of a new group lack nothing.
        boolean isNew = members.isEmpty() && termStartIndex == 1;
        List<Integer> inSync = new ArrayList<>(List.of(leader));
        Map<Integer, Follower> current = new HashMap<>();
        for (Voter voter : voters) {
            Follower follower = followers.computeIfAbsent(voter.broker(), any -> new Follower());
            current.put(voter.broker(), follower);
            boolean wasMember = isNew || members.contains(voter.broker());
            follower.hasAccepted |= isNew;
            boolean isActive = isActive(follower, voter, nowMillis);
            if (keepsUp(follower, voter, wasMember, commitIndex, nowMillis) && isActive) {
                inSync.add(voter.broker());
            }
        }
        followers = current;
        wasQuiesced = quiesced;
        if (inSync.equals(members)) {
            return Optional.empty();
        }
        members = List.copyOf(inSync);
        return Optional.of(members);
    }

    private boolean isActive(Follower follower, Voter voter, long nowMillis) {
        if (follower.hasAccepted && voter.bootId().isPresent()) {
            follower.acceptedBootId = voter.bootId();
        }
        if (follower.hasAccepted || wasQuiesced) { // A quiesced leader expects no responses.
            follower.acceptedMillis = nowMillis;
        }
        follower.hasAccepted = false;
        return voter.bootId().isPresent()
                && voter.bootId().equals(follower.acceptedBootId)
                && nowMillis - follower.acceptedMillis <= LAG_MILLIS_MAX;
    }

    private boolean keepsUp(Follower follower, Voter voter, boolean wasMember, long commitIndex, long nowMillis) {
        // A new leader's commit index can be stale.
        long latestIndex = Math.max(commitIndex, termStartIndex);
        boolean hasTarget = follower.targetIndex > 0;
        boolean isLate = hasTarget
                && !(wasMember && wasQuiesced)
                && nowMillis - follower.targetMillis > (wasMember ? LAG_MILLIS_MAX : JOIN_MILLIS);
        boolean hasReached = voter.matchIndex() >= (hasTarget && !isLate ? follower.targetIndex : latestIndex);
        if (!hasTarget || isLate || hasReached) {
            follower.targetIndex = latestIndex;
            follower.targetMillis = nowMillis;
        }
        return hasReached || (wasMember && !isLate);
    }
}
