package io.millrace.coordinator.group.classic;

import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;

/**
 * The member ids that were offered with {@code MEMBER_ID_REQUIRED} and not used yet (KIP-394). Each is charged to the
 * principal that asked for it, for at most one session timeout. Not thread-safe.
 */
final class OfferedIds {
    private static final int OFFER_BYTES = 192;

    private record Key(String group, String memberId) {}

    private record Offer(Key key, long expiresMillis, Owner owner, long bytes) {}

    private final Capacity capacity;
    private final Map<Key, Offer> byKey = new HashMap<>();
    private final TreeSet<Offer> byExpiry = new TreeSet<>(Comparator.comparingLong(Offer::expiresMillis)
            .thenComparing(offer -> offer.key().memberId())
            .thenComparing(offer -> offer.key().group()));

    OfferedIds(Capacity capacity) {
        this.capacity = capacity;
    }

    static long heapBytes(String group, ClassicMember member) {
        return OFFER_BYTES + StateBytes.of(group) + StateBytes.of(member.getId()) + StateBytes.of(member.getOwner());
    }

    void add(String group, ClassicMember member, long nowMillis) {
        remove(group, member.getId());
        Offer offer = new Offer(
                new Key(group, member.getId()),
                nowMillis + member.getSessionTimeoutMillis(),
                ClassicMessages.ownerOf(member),
                heapBytes(group, member));
        byKey.put(offer.key(), offer);
        byExpiry.add(offer);
        capacity.add(offer.owner(), offer.bytes());
    }

    boolean isValid(String group, String memberId, long nowMillis) {
        Offer offer = byKey.get(new Key(group, memberId));
        return offer != null && nowMillis < offer.expiresMillis();
    }

    /** Withdraws an offer, and returns whether there was one. */
    boolean remove(String group, String memberId) {
        Offer offer = byKey.remove(new Key(group, memberId));
        if (offer != null) {
            byExpiry.remove(offer);
            capacity.add(offer.owner(), -offer.bytes());
        }
        return offer != null;
    }

    /** Returns {@link Long#MAX_VALUE} if there is no offer. */
    long nextDeadlineMillis() {
        return byExpiry.isEmpty() ? Long.MAX_VALUE : byExpiry.first().expiresMillis();
    }

    void expire(long nowMillis) {
        while (!byExpiry.isEmpty() && byExpiry.first().expiresMillis() <= nowMillis) {
            Key key = byExpiry.first().key();
            remove(key.group(), key.memberId());
        }
    }
}
