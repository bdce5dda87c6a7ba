package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredReceipt;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.state.ShareCommand.Acquire;
import io.millrace.coordinator.share.state.ShareCommand.Action;
import io.millrace.coordinator.share.state.ShareCommand.LeaseAction;
import io.millrace.coordinator.share.state.ShareEffect.Outcome;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The deliveries of one group. The states extend those of KIP-932 with retry delays and dead letters.
 *
 * <pre>
 *  AVAILABLE ── acquire ──▶ LEASED ── acknowledge ─────────────────────────────▶ FINISHED
 *      ▲                     │   └── reject, or no retries left ──▶ FAILED ──▶ WRITING ──┘
 *      └─── DELAYED ◀── release, or the lease expires
 * </pre>
 */
final class LeaseManager {
    static final long WAIT_MILLIS_MAX = 2_000;
    private static final int WAITS_PER_KEY_MAX = 4;
    private static final int MESSAGES_PER_EVENT_MAX = 2_000;
    /** A failed probe is delayed by this many pauses, so that other messages become the next probes. */
    private static final int PROBE_DELAY_PAUSES = 3;

    private static final long AVOID_MILLIS = 30_000;

    private record WaitKey(String group, String memberId, Set<PartitionKey> partitions) {}

    /**
     * The latest requests with one key. Each has its own wait id, because a member can have two streams after it
     * reconnects. With one id, their requests would end each other's waits in a busy loop.
     */
    private record Waiter(Acquire request, long untilMillis, List<Long> waitIds) {}

    private record Receipt(String action, int deliveryCount, PartitionKey partition, long offset) {}

    private final ShareGroupState state;
    private final ShareContext context;
    private final CircuitBreaker breaker;
    private final Map<WaitKey, Waiter> waiters = new LinkedHashMap<>();
    /** Without this, the old messages of an unavailable partition would take up all requests. */
    private final Map<PartitionKey, Long> avoidedUntilMillis = new HashMap<>();

    LeaseManager(ShareGroupState state, ShareContext context, CircuitBreaker breaker) {
        this.state = state;
        this.context = context;
        this.breaker = breaker;
    }

    ShareReply acquire(Acquire request) {
        WaitKey key = new WaitKey(state.name, request.memberId(), request.partitions());
        Waiter previous = waiters.remove(key);
        List<TrackedMessage> chosen = choose(request);
        int leaseMillis = state.settings.leaseMillis();
        if (chosen.isEmpty()) {
            List<Long> waitIds = new ArrayList<>(List.of(++context.lastWaitId));
            if (previous != null) {
                previous.waitIds().stream().limit(WAITS_PER_KEY_MAX - 1).forEach(waitIds::add);
            }
            context.deferral = Optional.of(new Decision.Deferral(context.lastWaitId, WAIT_MILLIS_MAX));
            if (waiters.size() < 4 * context.limits.membersMax()) {
                waiters.put(key, new Waiter(request, context.nowMillis + WAIT_MILLIS_MAX, waitIds));
            }
        } else if (breaker.isOpen()) {
            breaker.startPause();
        }
        state.transition(chosen, message -> message.next(Status.LEASED)
                .setCount(message.delivery.getCount() + 1)
                .setMemberId(request.memberId())
                .setSessionId(request.sessionId())
                .setLeaseMillis(leaseMillis));
        state.count(Outcome.DELIVERED, chosen.size());
        return ShareReply.Acquired.of(
                chosen.stream()
                        .map(message -> new ShareReply.Lease(message.location(), message.delivery.getCount()))
                        .toList(),
                leaseMillis,
                chosen.stream()
                        .mapToInt(message -> message.stored.getSizeBytes())
                        .sum(),
                state.settings.readCommitted());
    }

    /** Takes from as few partitions as possible, oldest first. A probe is a partition's newest message instead. */
    private List<TrackedMessage> choose(Acquire request) {
        int countMax = Math.min(allowance(), Math.min(request.messagesMax(), MESSAGES_PER_EVENT_MAX));
        Comparator<NavigableSet<TrackedMessage>> order = breaker.isOpen()
                ? Comparator.comparingLong(set -> -set.last().sequence())
                : Comparator.comparingLong(set -> set.first().sequence());
        avoidedUntilMillis.values().removeIf(millis -> millis <= context.nowMillis);
        List<TrackedMessage> chosen = new ArrayList<>();
        List<TrackedMessage> twins = new ArrayList<>();
        long bytes = 0;
        for (NavigableSet<TrackedMessage> partition : deliverableTo(request)
                .sorted(Comparator.comparing(this::isAvoided).thenComparing(order))
                .toList()) {
            if (isAvoided(partition) && !chosen.isEmpty()) {
                break;
            }
            Set<Long> offsets = new HashSet<>();
            int free = freeLeases(partition.first().partition());
            for (TrackedMessage message : breaker.isOpen() ? partition.descendingSet() : partition) {
                bytes += message.stored.getSizeBytes();
                if (chosen.size() + twins.size() >= countMax
                        || offsets.size() >= free
                        || (bytes > request.bytesMax() && !chosen.isEmpty())
                        || message.dueMillis <= context.nowMillis) {
                    break;
                }
                // A redriven message can share its offset with another one, and a settlement names only the offset.
                long offset = message.stored.getOffset();
                boolean isUnique = offsets.add(offset) && state.index().leasedAt(message.partition(), offset) == null;
                (isUnique ? chosen : twins).add(message);
            }
        }
        state.transition(twins, message -> delayed(message, WAIT_MILLIS_MAX));
        return chosen;
    }

    private Stream<NavigableSet<TrackedMessage>> deliverableTo(Acquire request) {
        return state.index().deliverable.entrySet().stream()
                .filter(entry -> request.topicIds().contains(entry.getKey().topicId())
                        && freeLeases(entry.getKey()) > 0
                        && (request.partitions().isEmpty()
                                || request.partitions().contains(entry.getKey())))
                .map(Map.Entry::getValue);
    }

    private int freeLeases(PartitionKey partition) {
        return state.settings.partitionLeasesMax() - state.index().leaseCount(partition);
    }

    private boolean isAvoided(NavigableSet<TrackedMessage> partition) {
        return avoidedUntilMillis.containsKey(partition.first().partition());
    }

    private int allowance() {
        MessageIndex index = state.index();
        return Math.min(
                breaker.allowance(),
                context.limits.inFlightMax() - index.leased().size() - index.deadLetterBacklog());
    }

    /** Ends the wait of at most one member per deliverable message. */
    void wakeWaiters() {
        int remaining = Math.min(
                allowance(),
                state.index().deliverable.values().stream().mapToInt(Set::size).sum());
        for (var entries = waiters.entrySet().iterator(); entries.hasNext(); ) {
            Map.Entry<WaitKey, Waiter> entry = entries.next();
            if (entry.getValue().untilMillis() <= context.nowMillis) {
                entries.remove();
            } else if (remaining <= 0) {
                return;
            } else if (deliverableTo(entry.getValue().request()).findAny().isPresent()) {
                ShareReply empty = new ShareReply.Acquired(List.of(), state.settings.leaseMillis(), 0, true);
                for (Long waitId : entry.getValue().waitIds()) {
                    context.completions.add(new StateChange.Completion<>(waitId, empty));
                }
                entries.remove();
                remaining--;
            }
        }
    }

    ShareReply settle(String memberId, List<LeaseAction> actions) {
        List<List<Long>> notLeased = new ArrayList<>();
        Set<Receipt> earlier = null;
        for (LeaseAction action : actions) {
            Set<TrackedMessage> held = new LinkedHashSet<>();
            List<Long> failed = new ArrayList<>();
            for (long offset : action.offsets()) {
                TrackedMessage message = heldAt(memberId, action, offset);
                if (message != null) {
                    held.add(message);
                    continue;
                }
                earlier = earlier == null ? receiptsOf(memberId) : earlier;
                if (!earlier.contains(
                        new Receipt(action.action().name(), action.deliveryCount(), action.partition(), offset))) {
                    failed.add(offset);
                }
            }
            if (!held.isEmpty()) {
                apply(memberId, action, held);
            }
            notLeased.add(failed);
        }
        return new ShareReply.Settled(notLeased);
    }

    /** See {@link ShareCommand.Settle#kafka}. */
    ShareReply settleByPartition(String memberId, List<LeaseAction> actions) {
        Map<PartitionKey, Long> lastNotHeld = new TreeMap<>();
        for (LeaseAction action : actions) {
            action.offsets().stream()
                    .filter(offset -> heldAt(memberId, action, offset) == null
                            || (action.action() == Action.RENEW && !state.settings.renewable()))
                    .forEach(offset -> lastNotHeld.merge(action.partition(), offset, Math::max));
        }
        if (!lastNotHeld.isEmpty()) {
            Map<PartitionKey, Long> starts = new HashMap<>();
            state.cursors.forEach((key, cursor) -> starts.put(key, cursor.getPosition()));
            state.messages.values().forEach(it -> starts.merge(it.partition(), it.stored.getOffset(), Math::min));
            lastNotHeld.entrySet().removeIf(last -> last.getValue() < starts.getOrDefault(last.getKey(), 0L));
        }
        Predicate<LeaseAction> valid = action -> !lastNotHeld.containsKey(action.partition());
        settle(memberId, actions.stream().filter(valid).toList());
        return new ShareReply.Settled(actions.stream()
                .map(action -> valid.test(action) ? List.<Long>of() : action.offsets())
                .toList());
    }

    private @Nullable TrackedMessage heldAt(String memberId, LeaseAction action, long offset) {
        TrackedMessage message = state.index().leasedAt(action.partition(), offset);
        return message != null
                        && message.delivery.getMemberId().equals(memberId)
                        && (action.deliveryCount() == 0 || action.deliveryCount() == message.delivery.getCount())
                ? message
                : null;
    }

    private Set<Receipt> receiptsOf(String memberId) {
        Set<Receipt> receipts = new HashSet<>();
        for (StoredReceipt stored : state.receipts) {
            if (stored.getMemberId().equals(memberId)) {
                PartitionKey partition = new PartitionKey(stored.getTopicId(), stored.getPartition());
                stored.getOffsetsList()
                        .forEach(offset -> receipts.add(
                                new Receipt(stored.getAction(), stored.getDeliveryCount(), partition, offset)));
            }
        }
        return receipts;
    }

    private void apply(String memberId, LeaseAction action, Set<TrackedMessage> held) {
        String reason = action.reason();
        switch (action.action()) {
            case ACKNOWLEDGE -> {
                state.finish(held, Outcome.ACKNOWLEDGED);
                breaker.record(false, held.size());
            }
            case RELEASE ->
                retry(held, action.delayMillis(), reason.isEmpty() ? "released with no retries left" : reason);
            case REJECT -> {
                state.transition(held, message -> failed(message, reason.isEmpty() ? "rejected" : reason));
                breaker.record(true, held.size());
            }
            case RENEW -> state.transition(held, message -> message.delivery.toBuilder());
            case RETURN -> returnUncounted(held);
            case UNREADABLE -> {
                returnUncounted(held);
                avoidedUntilMillis.put(action.partition(), context.nowMillis + AVOID_MILLIS);
            }
            case LOST -> state.finish(held, Outcome.LOST);
        }
        if (action.action() != Action.RENEW) {
            StoredReceipt.Builder receipt = StoredReceipt.newBuilder()
                    .setMemberId(memberId)
                    .setAction(action.action().name())
                    .setDeliveryCount(action.deliveryCount())
                    .setTopicId(action.partition().topicId())
                    .setPartition(action.partition().partition());
            held.forEach(message -> receipt.addOffsets(message.stored.getOffset()));
            state.write(ShareGroupState.newRecord().setReceipt(receipt));
        }
    }

    void leave(String memberId) {
        waiters.keySet().removeIf(key -> key.memberId().equals(memberId));
        returnUncounted(state.index().leased().stream()
                .filter(message -> message.delivery.getMemberId().equals(memberId))
                .toList());
    }

    /** A disconnected member may still be processing its messages, so it keeps them if the group orders keys. */
    void endSession(String memberId, ShareCommand.EndSession end) {
        List<TrackedMessage> held = state.index().leased().stream()
                .filter(it -> it.delivery.getSessionId() == end.sessionId()
                        && it.delivery.getMemberId().equals(memberId))
                .toList();
        if (!end.disconnected() && !state.settings.kafkaDefaults()) {
            returnUncounted(held);
        } else if (!held.isEmpty() && !(end.disconnected() && state.settings.keyOrdered())) {
            retry(held, -1, "the share session ended with no retries left");
        }
    }

    private void returnUncounted(Collection<TrackedMessage> held) {
        state.transition(held, message -> message.next(Status.AVAILABLE).setCount(message.delivery.getCount() - 1));
    }

    /** @param delayMillis negative for the group's backoff */
    private void retry(Collection<TrackedMessage> held, long delayMillis, String reason) {
        ShareSettings settings = state.settings;
        long pauseMillis = settings.breakerPauseMillis() * (breaker.isOpen() ? PROBE_DELAY_PAUSES : 1);
        breaker.record(true, held.size());
        state.transition(held, message -> {
            int count = message.delivery.getCount();
            if (breaker.isOpen()) {
                return delayed(message, Math.max(delayMillis, pauseMillis)).setCount(count - 1);
            }
            return count > settings.retriesMax()
                    ? failed(message, reason)
                    : delayed(message, delayMillis < 0 ? settings.backoffAfter(count) : delayMillis);
        });
        state.count(
                Outcome.RETRIED,
                held.stream()
                        .filter(message -> message.status() != Status.FAILED)
                        .count());
    }

    private StoredDelivery.Builder delayed(TrackedMessage message, long delayMillis) {
        return delayMillis == 0
                ? message.next(Status.AVAILABLE)
                : message.next(Status.DELAYED).setRetryAtMillis(context.nowMillis + delayMillis);
    }

    private static StoredDelivery.Builder failed(TrackedMessage message, String reason) {
        return message.next(Status.FAILED).setReason(reason);
    }

    long nextDeadlineMillis() {
        NavigableSet<TrackedMessage> timers = state.index().timers;
        return timers.isEmpty() ? Long.MAX_VALUE : timers.first().dueMillis;
    }

    /** Ends the leases, delays and times to live that are due. */
    void expire() {
        List<TrackedMessage> leased = new ArrayList<>();
        List<TrackedMessage> others = new ArrayList<>();
        for (TrackedMessage message : state.index().timers) {
            if (message.dueMillis > context.nowMillis || leased.size() + others.size() == MESSAGES_PER_EVENT_MAX) {
                break;
            }
            (message.status() == Status.LEASED ? leased : others).add(message);
        }
        if (!leased.isEmpty()) {
            retry(leased, -1, "the lease expired with no retries left");
        }
        state.transition(
                others,
                message ->
                        message.status() == Status.DELAYED && message.delivery.getRetryAtMillis() <= context.nowMillis
                                ? message.next(Status.AVAILABLE)
                                : failed(message, "the time to live expired"));
    }
}
