package io.millrace.requests.share;

import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.errors.ApiError;
import io.millrace.protocol.v1.Settlement;
import io.millrace.protocol.v1.Settlement.Action;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The leases that the broker renews for the client of one stream ({@code QueueSubscription.auto_renew_millis}). It
 * renews only what the client is known to have: the messages that this stream has sent, and those that the client has
 * renewed on it. A lease whose response was lost with an earlier stream of the member thus expires.
 *
 * <p>A lease is forgotten when the client settles it, when its renewal is refused, or when it reaches its limit. One
 * batch of renewals is in flight at a time. All times are from a monotonic clock. Not thread-safe.
 */
final class LeaseRenewals {
    /** Renewing after a third of the lease leaves time for a coordinator failover. */
    private static final int RENEWALS_PER_LEASE = 3;

    /**
     * The longest duration that is assumed for a lease from an earlier stream. A lease keeps the duration that it was
     * granted with, and the group's {@code lease.ms} may have been raised since.
     */
    private static final int ADOPTED_LEASE_MILLIS_MAX = 15_000;

    private static final int LEASE_HEAP_BYTES = 256;

    private record Position(String topic, int partition, long offset) {
        static final Comparator<Position> ORDER = Comparator.comparingLong(Position::offset)
                .thenComparingInt(Position::partition)
                .thenComparing(Position::topic);
    }

    /** The time at which renewals stop. The messages of a key run share one, because they wait for each other. */
    private static final class Limit {
        long untilMillis;

        Limit(long untilMillis) {
            this.untilMillis = untilMillis;
        }
    }

    private static final class Held {
        final Position position;
        /** Without offsets. The leases with equal ones are renewed in one settlement. */
        final Settlement renewal;

        final Limit limit;
        int leaseMillis;
        /** Must not change while the lease is in {@link #byDueTime}. */
        long dueMillis;

        Held(Position position, Settlement renewal, Limit limit, int leaseMillis) {
            this.position = position;
            this.renewal = renewal;
            this.limit = limit;
            this.leaseMillis = leaseMillis;
        }

        /** Returns whether a settlement of this position means this delivery. */
        boolean isMeantBy(Settlement settlement) {
            return agree(settlement.getTopicId(), renewal.getTopicId())
                    && agree(settlement.getDeliveryCount(), renewal.getDeliveryCount());
        }

        private static boolean agree(long first, long second) {
            return first == 0 || second == 0 || first == second;
        }
    }

    private final long limitMillis;
    private final Map<Position, Held> byPosition = new TreeMap<>(Position.ORDER);

    /** The leases whose renewal is not in flight. */
    private final NavigableSet<Held> byDueTime = new TreeSet<>(Comparator.<Held>comparingLong(held -> held.dueMillis)
            .thenComparing(held -> held.position, Position.ORDER));

    /** The leases of each settlement in flight. */
    private List<List<Held>> inFlight = List.of();

    private long sentMillis;

    /** @param limitMillis how long each delivery is renewed, or 0 to renew nothing */
    LeaseRenewals(long limitMillis) {
        this.limitMillis = limitMillis;
    }

    /** Starts to renew messages that are being sent to the client. */
    void onSent(Delivery delivery, long nowMillis) {
        if (limitMillis == 0) {
            return;
        }
        SharedPartition source = delivery.partition();
        Limit ofKeyRun = new Limit(nowMillis + limitMillis);
        Map<Integer, Settlement> renewalsByCount = new HashMap<>();
        for (Lease lease : delivery.leases()) {
            Position position = new Position(
                    source.topic(), source.partition(), lease.location().offset());
            Settlement renewal = renewalsByCount.computeIfAbsent(
                    lease.deliveryCount(), count -> renewalOf(position, source.topicId(), count));
            Limit limit = delivery.isKeyRun() ? ofKeyRun : new Limit(nowMillis + limitMillis);
            add(new Held(position, renewal, limit, delivery.leaseMillis()), nowMillis);
        }
    }

    /**
     * Stops renewing the leases that a request of the client ends. This does not wait for the result, because a
     * returned message can be sent again before that. It also lets the lease expire if the settlement fails, and the
     * client does not repeat it.
     */
    void onSettling(List<Settlement> settlements, long nowMillis) {
        for (Settlement settlement : settlements) {
            if (byPosition.isEmpty() || continuesRenewals(settlement)) {
                continue;
            }
            for (long offset : settlement.getOffsetsList()) {
                Held held = byPosition.get(new Position(settlement.getTopic(), settlement.getPartition(), offset));
                if (held != null && held.isMeantBy(settlement)) {
                    forget(held);
                    held.limit.untilMillis = nowMillis + limitMillis; // The next message of its key run starts now.
                }
            }
        }
    }

    /**
     * Restarts the limit of each lease that the client has renewed successfully, and adopts those that are unknown.
     *
     * @param errors the failures among the client's settlements
     * @param groupLeaseMillis the group's current {@code lease.ms}
     */
    void onSettled(List<Settlement> settlements, List<SettlementError> errors, int groupLeaseMillis, long nowMillis) {
        if (limitMillis == 0) {
            return;
        }
        Map<Integer, Set<Long>> failed = offsetsByIndex(errors, error -> true);
        for (int i = 0; i < settlements.size(); i++) {
            Settlement settlement = settlements.get(i);
            for (long offset : settlement.getOffsetsList()) {
                if (continuesRenewals(settlement)
                        && !failed.getOrDefault(i, Set.of()).contains(offset)) {
                    onRenewed(settlement, offset, groupLeaseMillis, nowMillis);
                }
            }
        }
    }

    /** A client that names a duration has chosen the deadline, which a renewal by the broker would replace. */
    private static boolean continuesRenewals(Settlement settlement) {
        return settlement.getAction() == Action.RENEW && !settlement.hasLeaseMillis();
    }

    private void onRenewed(Settlement settlement, long offset, int groupLeaseMillis, long nowMillis) {
        Position position = new Position(settlement.getTopic(), settlement.getPartition(), offset);
        Held held = byPosition.get(position);
        if (held == null) {
            Settlement renewal = renewalOf(position, settlement.getTopicId(), settlement.getDeliveryCount());
            int leaseMillis = Math.min(groupLeaseMillis, ADOPTED_LEASE_MILLIS_MAX);
            add(new Held(position, renewal, new Limit(nowMillis + limitMillis), leaseMillis), nowMillis);
        } else if (held.isMeantBy(settlement)) {
            held.limit.untilMillis = nowMillis + limitMillis;
        }
    }

    /** Starts the next batch of renewals. Returns an empty list if a batch is in flight or no renewal is due. */
    List<Settlement> nextBatch(long nowMillis) {
        if (!inFlight.isEmpty() || byDueTime.isEmpty()) {
            return List.of();
        }
        Map<Settlement, List<Held>> batch = new LinkedHashMap<>();
        int count = 0;
        while (count < SettlementQueue.OFFSETS_MAX
                && !byDueTime.isEmpty()
                && byDueTime.first().dueMillis <= nowMillis) {
            Held held = byDueTime.first();
            if (held.limit.untilMillis <= nowMillis) {
                forget(held);
            } else {
                byDueTime.remove(held);
                batch.computeIfAbsent(held.renewal, absent -> new ArrayList<>()).add(held);
                count++;
            }
        }
        inFlight = List.copyOf(batch.values());
        sentMillis = nowMillis;

        List<Settlement> settlements = new ArrayList<>();
        batch.forEach((renewal, leases) -> settlements.add(renewal.toBuilder()
                .addAllOffsets(
                        leases.stream().map(it -> it.position.offset()).sorted().toList())
                .build()));
        return settlements;
    }

    /**
     * Completes the batch in flight. After a transient error, a renewal stays due.
     *
     * @param errors the failures among the settlements from {@link #nextBatch}
     */
    void complete(List<SettlementError> errors, Predicate<ApiError> isTransient) {
        Map<Integer, Set<Long>> refused = offsetsByIndex(errors, isTransient.negate());
        Map<Integer, Set<Long>> unconfirmed = offsetsByIndex(errors, isTransient);
        for (int i = 0; i < inFlight.size(); i++) {
            for (Held held : inFlight.get(i)) {
                long offset = held.position.offset();
                if (!held.equals(byPosition.get(held.position))) {
                    continue; // It was settled meanwhile, and may have been sent again.
                }
                if (refused.getOrDefault(i, Set.of()).contains(offset)) {
                    forget(held);
                } else if (unconfirmed.getOrDefault(i, Set.of()).contains(offset)) {
                    byDueTime.add(held);
                } else {
                    schedule(held, sentMillis);
                }
            }
        }
        inFlight = List.of();
    }

    long heapBytes() {
        return (long) LEASE_HEAP_BYTES * byPosition.size();
    }

    private void add(Held held, long nowMillis) {
        Held replaced = byPosition.put(held.position, held);
        if (replaced != null) {
            byDueTime.remove(replaced);
        }
        schedule(held, nowMillis);
    }

    private void schedule(Held held, long leasedAtMillis) {
        held.dueMillis = leasedAtMillis + held.leaseMillis / RENEWALS_PER_LEASE;
        byDueTime.add(held);
    }

    private void forget(Held held) {
        byPosition.remove(held.position);
        byDueTime.remove(held);
    }

    private static Settlement renewalOf(Position position, long topicId, int deliveryCount) {
        return Settlement.newBuilder()
                .setTopic(position.topic())
                .setTopicId(topicId)
                .setPartition(position.partition())
                .setDeliveryCount(deliveryCount)
                .setAction(Action.RENEW)
                .build();
    }

    private static Map<Integer, Set<Long>> offsetsByIndex(List<SettlementError> errors, Predicate<ApiError> selects) {
        Map<Integer, Set<Long>> offsets = new HashMap<>();
        for (SettlementError error : errors) {
            if (selects.test(error.error())) {
                offsets.put(error.index(), new HashSet<>(error.offsets()));
            }
        }
        return offsets;
    }
}
