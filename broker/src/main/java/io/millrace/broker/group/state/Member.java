package io.millrace.broker.group.state;

import io.millrace.broker.routing.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The coordinator's state of one member.
 *
 * <pre>
 *          granted when no other             removed from                omitted from a heartbeat,
 *          member holds it                   the target                  or timed out
 *  target ───────────────────────▶ owned ───────────────▶ revoking ───────────────────────────▶ free
 * </pre>
 *
 * @param epoch the group epoch at the last change of {@code owned}
 * @param target the member's target assignment
 * @param owned the partitions that the member may process, each with the epoch of its grant
 * @param revoking the partitions that the member must release before another member gets them, each with the epoch of
 *     its grant
 * @param away whether this static member has left temporarily; it keeps its target and owns nothing
 */
public record Member(
        Membership membership,
        long epoch,
        SortedSet<PartitionKey> target,
        List<Held> owned,
        List<Held> revoking,
        boolean away) {
    /**
     * A partition that a member holds.
     *
     * @param since the epoch in which it was granted
     */
    public record Held(PartitionKey partition, long since) {}

    public Member {
        target = Collections.unmodifiableSortedSet(new TreeSet<>(target));
        owned = List.copyOf(owned);
        revoking = List.copyOf(revoking);
    }

    static Member joining(Membership membership, long epoch) {
        return new Member(membership, epoch, Collections.emptySortedSet(), List.of(), List.of(), false);
    }

    Member with(Membership changed) {
        return new Member(changed, epoch, target, owned, revoking, away);
    }

    Member withTarget(SortedSet<PartitionKey> changed) {
        return new Member(membership, epoch, changed, owned, revoking, away);
    }

    Member whoLeft() {
        return new Member(membership, epoch, target, List.of(), List.of(), true);
    }

    /** Returns a copy with a new assignment and epoch. */
    Member withOwned(SortedMap<PartitionKey, Long> changed, SortedMap<PartitionKey, Long> toRevoke, long newEpoch) {
        return new Member(membership, newEpoch, target, listed(changed), listed(toRevoke), away);
    }

    Member withRevoking(SortedMap<PartitionKey, Long> left) {
        return new Member(membership, epoch, target, owned, listed(left), away);
    }

    public SortedMap<PartitionKey, Long> ownedSince() {
        return mapped(owned);
    }

    public SortedMap<PartitionKey, Long> revokingSince() {
        return mapped(revoking);
    }

    private static SortedMap<PartitionKey, Long> mapped(List<Held> held) {
        SortedMap<PartitionKey, Long> map = new TreeMap<>();
        held.forEach(one -> map.put(one.partition(), one.since()));
        return map;
    }

    private static List<Held> listed(SortedMap<PartitionKey, Long> held) {
        List<Held> list = new ArrayList<>();
        held.forEach((partition, since) -> list.add(new Held(partition, since)));
        return list;
    }
}
