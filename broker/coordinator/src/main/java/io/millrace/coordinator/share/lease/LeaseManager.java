package io.millrace.coordinator.share.lease;

import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Acquire;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareCommand.LeaseAction;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredReceipt;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.lease.LeaseRequest.Selection;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.state.FlowIndex;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.MessageIndex;
import io.millrace.coordinator.share.state.MessageMap;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The deliveries of one group. The states extend those of KIP-932 with retry delays and dead letters.
 *
 * <pre>
 *  AVAILABLE ── acquire ──▶ LEASED ── acknowledge ─────────────────────────────▶ FINISHED
 *      ▲                     │   └── reject, or no retries left ──▶ FAILED ──▶ WRITING ──┘
 *      └─── DELAYED ◀── release, postpone, or the lease expires
 * </pre>
 *
 * <p>An AVAILABLE or DELAYED message also fails when its time to live ends. A consumer sees a lease only after its
 * commit, so a new coordinator cannot give the message, or the next one of its key, to a second consumer.
 *
 * <p>A <i>poll</i> is a request without a session (docs/dev/queues.md#polls). {@link PollLeases} has its rules.
 *
 * <p>Stored member ids include the principal; see {@link ShareContext#memberKey}.
 */
public final class LeaseManager {
    public static final long WAIT_MILLIS_MAX = 2_000;
    /** Bounds the work of one expiry. */
    private static final int EXPIRIES_PER_EVENT_MAX = 2_000;

    /** A failed probe is delayed by this many pauses, so that other messages become the next probes. */
    private static final int PROBE_DELAY_PAUSES = 3;

    /** A working consumer is expected to send its next request within this time. */
    private static final long NEXT_REQUEST_MILLIS = 1_000;

    /** The length to which a failure reason is truncated while the group's owner has no memory left. */
    private static final int SHORT_REASON_LENGTH = 32;

    /** From this delivery count on, a postponed delivery repeats its count, so that the count cannot overflow. */
    private static final int POSTPONED_COUNT_MAX = 1 << 30;

    /** With unlimited retries, the delivery count stops here, so that it cannot overflow. */
    private static final int DELIVERY_COUNT_MAX = 2_000_000_000;

    private static final OptionalLong GROUP_BACKOFF = OptionalLong.empty();

    /**
     * The leases of a member that an action names.
     *
     * @param isExact whether the action is known to name all messages of these ranges
     * @param otherOffsets the named offsets that the member does not hold
     */
    private record Held(Set<MessageRange> ranges, boolean isExact, List<Long> otherOffsets) {}

    /** One offset of a stored settlement. See {@link ShareGroupState#receipts}. */
    private record Receipt(String action, int deliveryCount, PartitionKey partition, long offset) {}

    private final ShareGroupState state;
    private final ShareContext context;
    private final SafeDefaults defaults;
    private final CircuitBreaker breaker;
    private final LastAttempts lastAttempts;
    private final RescanControl rescans;
    private final PollLeases polls;

    public final WaitingRequests waiters;
    private final ReadFailures readFailures = new ReadFailures();

    /** When consumers last asked for messages of each partition, or settled some. */
    private final Map<PartitionKey, Long> activeMillis = new HashMap<>();

    /**
     * The time at which redirects stop, or {@link Long#MAX_VALUE} if there was none since the latest lease. A
     * <i>redirect</i> is an immediate empty response to a consumer that asks one broker at a time, so that it moves on
     * to the broker that has messages for it. If redirects lead to no lease by this time, requests wait as usual.
     * Otherwise, the consumer would go from broker to broker in a busy loop.
     */
    private long redirectsUntilMillis = Long.MAX_VALUE;
    /** When to continue, if an event has leased as many messages as it may, and requests still wait. */
    private long serveAgainMillis = Long.MAX_VALUE;

    public LeaseManager(ShareGroupState state, ShareContext context, CircuitBreaker breaker, RescanControl rescans) {
        this.rescans = rescans;
        this.state = state;
        this.context = context;
        this.defaults = new SafeDefaults(state, context);
        this.breaker = breaker;
        this.lastAttempts = new LastAttempts(state, context);
        this.waiters = new WaitingRequests(state, context);
        this.polls = new PollLeases(state, context, () -> allowance() > 0);
    }

    /** Leases messages. If there are none and the request may wait, it gets the next ones in {@link #serveWaiters}. */
    public ShareReply.Acquired acquire(Acquire command, boolean mayWait) {
        LeaseRequest request = LeaseRequest.of(context.memberKey(command.getMemberId()), command);
        List<MessageRange> repeated = polls.repeat(request);
        if (!repeated.isEmpty()) {
            return acquiredAgain(request, repeated);
        }
        // A replaced request returns only when its wait times out. Otherwise, two streams of one member would replace
        // each other's requests in a busy loop.
        var _ = waiters.removeIf(request.memberId(), request::replaces);

        activeMillis.keySet().retainAll(state.cursors.keySet());
        // The waiting requests have already been served.
        ShareReply.Acquired acquired = lease(request, /* otherMembers= */ 0);
        if (acquired.getRunsCount() > 0 || !mayWait) {
            return acquired;
        } else if (context.nowMillis() < redirectsUntilMillis
                && belongsElsewhere(request.memberId(), request.selection())) {
            redirectsUntilMillis = Math.min(redirectsUntilMillis, context.nowMillis() + NEXT_REQUEST_MILLIS);
        } else {
            context.setDeferral(Optional.of(new Decision.Deferral(waiters.add(request), WAIT_MILLIS_MAX)));
        }
        return acquired;
    }

    private ShareReply.Acquired acquiredAgain(LeaseRequest request, List<MessageRange> held) {
        Map<MessageRange, List<MessageRange>> byOldestOfKey = new TreeMap<>();
        held.forEach(range -> byOldestOfKey
                .computeIfAbsent(state.index().oldestWithKeyOf(range), absent -> new ArrayList<>())
                .add(range));
        return acquired(
                request,
                byOldestOfKey.values().stream().map(run -> run.get(0)).toList(),
                byOldestOfKey.values().stream().filter(run -> run.size() > 1).toList());
    }

    /** Ends the wait of each poll that has end offsets, if the group has scanned up to them. */
    public void endShortPolls(Predicate<ShareCommand.Poll> hasCaughtUp) {
        // While serveWaiters has to continue, there may be messages for these polls.
        if (serveAgainMillis == Long.MAX_VALUE) {
            for (WaitingRequests.Waiter waiter : waiters.shortPolls()) {
                if (hasCaughtUp.test(waiter.request().command().getPoll())) {
                    endWaits(waiter.request().memberId(), request -> true);
                }
            }
        }
    }

    /** See {@link PollLeases#storeRemainingTimes}. */
    public void storeRemainingTimes() {
        polls.storeRemainingTimes();
    }

    /**
     * Leases messages to the waiting requests. Every event ends with this, so a message is tracked and leased in one
     * commit.
     */
    public void serveWaiters() {
        serveAgainMillis = Long.MAX_VALUE;
        if (!mayLease()) {
            return;
        }
        Map<Selection, Boolean> hasMessagesBySelection = new HashMap<>();
        Set<String> unserved = waiters.membersWith(request -> hasMessagesFor(request, hasMessagesBySelection));
        List<WaitingRequests.Waiter> served = new ArrayList<>();
        int leasesBefore = state.index().leaseCount();
        for (var turns = waiters.inTurn(); turns.hasNext() && mayLease(); ) {
            WaitingRequests.Waiter waiter = turns.next();
            unserved.remove(waiter.request().memberId());
            if (state.index().leaseCount() - leasesBefore >= LeaseRequest.MESSAGES_MAX) {
                serveAgainMillis = context.nowMillis();
                break;
            } else if (hasMessagesFor(waiter.request(), hasMessagesBySelection)) {
                ShareReply.Acquired acquired = lease(waiter.request(), unserved.size());
                if (acquired.getRunsCount() > 0) {
                    respond(waiter, acquired);
                    served.add(waiter);
                    hasMessagesBySelection.clear();
                }
            }
        }
        served.forEach(waiter -> waiters.remove(waiter.id()));
    }

    private boolean mayLease() {
        FlowIndex flows = state.index().flows;
        return flows.queuedCount() + flows.isolatedCount() > 0 && allowance() > 0;
    }

    /** Forgets a request that the runtime has responded to, because its wait has timed out. */
    public void onWaitEnded(WaitingRequests.WaitId id) {
        waiters.remove(id);
    }

    private void endWaits(String memberId, Predicate<LeaseRequest> condition) {
        waiters.removeIf(memberId, condition)
                .forEach(waiter -> respond(waiter, acquired(waiter.request(), List.of(), List.of())));
    }

    private void respond(WaitingRequests.Waiter waiter, ShareReply.Acquired acquired) {
        context.completions.add(new StateChange.Completion<>(
                waiter.id(), reply().setAcquired(acquired).build()));
    }

    /** @param otherMembers how many other members wait for a part of the available messages */
    private ShareReply.Acquired lease(LeaseRequest request, int otherMembers) {
        String memberId = request.memberId();
        readFailures.expire(context.nowMillis());
        if (state.settings().classifies()) {
            request.selection().partitions().stream()
                    .filter(state.cursors::containsKey)
                    .forEach(this::markActive);
        }

        LastAttempts.Turn turn = isolatedTurn(request.selection());
        lastAttempts.onRequest(memberId, turn);
        LeaseBatch batch = choose(request, lastAttempts.offer(memberId, turn), otherMembers);
        if (!batch.chosen.isEmpty()) {
            redirectsUntilMillis = Long.MAX_VALUE;
            if (breaker.isOpen()) {
                breaker.startPause(); // This delivery is the probe of the current pause.
            }
        }

        if (batch.isPoll() && !batch.chosen.isEmpty()) {
            state.recordConsumer(
                    CommonMessages.decode(request.command().getPoll().getRunAs()), false);
        }
        state.transition(batch.chosen, message -> leased(message, request));
        long count = MessageRange.countMessages(batch.chosen);
        for (List<MessageRange> run : batch.keyRuns) {
            if (batch.isPoll()) {
                state.transition(run.subList(1, run.size()), message -> leased(message, request));
            } else {
                state.leaseSuccessors(run);
            }
            count += run.size() - 1;
        }
        state.count(Outcome.DELIVERED, count);
        return acquired(request, batch.chosen, batch.keyRuns);
    }

    /**
     * Returns the state of a new lease. A delivery is counted when it starts, and not when it fails. A message that
     * crashes its consumers thus uses up its retries too.
     */
    private StoredDelivery.Builder leased(MessageRange message, LeaseRequest request) {
        StoredDelivery before = message.delivery();
        StoredDelivery.Builder lease = message.next(Status.LEASED)
                .setCount(Math.min(before.getCount(), DELIVERY_COUNT_MAX - 1) + 1)
                .setMemberId(request.memberId())
                .setSessionId(request.command().getSessionId())
                .setRequestId(request.command().getRequestId())
                .setLeaseMillis(request.grantedMillis(state.settings()));
        if (!request.command().hasPoll()) {
            return lease;
        }
        boolean isFirst = before.getCount() == 0 || before.getFirstPollMillis() == 0;
        return lease.setIsPolled(true).setFirstPollMillis(isFirst ? context.nowMillis() : before.getFirstPollMillis());
    }

    /** Removes what {@link LastAttempts} remembers about idle members. */
    public void forgetIdleConsumers() {
        lastAttempts.forgetIdleMembers();
    }

    private void markActive(PartitionKey partition) {
        if (state.settings().classifies()) {
            activeMillis.put(partition, context.nowMillis());
        }
    }

    /** @param chosen includes the first message of each key run */
    private ShareReply.Acquired acquired(
            LeaseRequest request, List<MessageRange> chosen, List<List<MessageRange>> keyRuns) {
        var acquired = ShareReply.Acquired.newBuilder()
                .setLeaseMillis(request.leaseMillis(state.settings()))
                .setReadCommitted(state.settings().readCommitted())
                .setIsAtLeaseLimit(state.index().leaseCount() >= context.limits.inFlightMax());

        Set<MessageRange> inKeyRuns = new HashSet<>();
        for (List<MessageRange> keyRun : keyRuns) {
            inKeyRuns.add(keyRun.get(0));
            ShareReply.LeaseRun.Builder run = addRun(acquired, keyRun.get(0)).setIsKeyRun(true);
            for (MessageRange message : keyRun) {
                if (!continues(run, message)) {
                    run = addRun(acquired, message).setIsKeyRun(true).setContinuesKeyRun(true);
                }
                addOffsets(acquired, run, message);
            }
        }
        ShareReply.LeaseRun.Builder run = null;
        for (MessageRange message : chosen) {
            if (!inKeyRuns.contains(message)) {
                run = run != null && continues(run, message) ? run : addRun(acquired, message);
                addOffsets(acquired, run, message);
            }
        }
        return acquired.build();
    }

    private static ShareReply.LeaseRun.Builder addRun(ShareReply.Acquired.Builder acquired, MessageRange first) {
        return acquired.addRunsBuilder()
                .setTopicId(first.stored.getTopicId())
                .setPartition(first.stored.getPartition())
                .setDeliveryCount(first.delivery().getCount())
                .setFirstPollMillis(pollMillisOf(first))
                .setDeadLetterTopicId(first.stored.getDeadLetterTopicId())
                .setDeadLetterOffset(first.stored.getDeadLetterOffset());
    }

    /** Other consumers do not need the time, and their runs should not be split by it. */
    private static long pollMillisOf(MessageRange leased) {
        return leased.delivery().getIsPolled() ? leased.delivery().getFirstPollMillis() : 0;
    }

    private static void addOffsets(
            ShareReply.Acquired.Builder acquired, ShareReply.LeaseRun.Builder run, MessageRange range) {
        for (StoredShareMessage message : range.messages) {
            run.addOffsets(message.getOffset());
            acquired.setSizeBytes(acquired.getSizeBytes() + message.getSizeBytes());
        }
    }

    private static boolean continues(ShareReply.LeaseRun.Builder run, MessageRange message) {
        return run.getTopicId() == message.stored.getTopicId()
                && run.getPartition() == message.stored.getPartition()
                && run.getDeliveryCount() == message.delivery().getCount()
                && run.getFirstPollMillis() == pollMillisOf(message)
                && run.getDeadLetterTopicId() == 0
                && message.stored.getDeadLetterTopicId() == 0;
    }

    private LeaseBatch choose(LeaseRequest request, LastAttempts.Offer offer, int otherMembers) {
        Selection selection = request.selection();
        LeaseBatch batch = new LeaseBatch(
                state, request.command(), Math.min(allowance(), LeaseRequest.MESSAGES_MAX), context.nowMillis());
        int equalPart = Math.max(1, Math.ceilDiv(state.index().flows.queuedCount(), otherMembers + 1));
        if (batch.acceptsKeyRuns()) {
            // A key stays with its consumer for a whole run, so the other waiting consumers must get keys too.
            batch.limitKeys(equalPart);
        } else if (request.isOfStream() && otherMembers > 0) {
            // A stream also asks for its prefetch, in which slow jobs would wait beside idle consumers.
            batch.limitMessages(equalPart);
        }
        Predicate<PartitionKey> takes = partition -> selection.includes(partition) && batch.freeLeases(partition) > 0;
        FairScheduler scheduler = scheduler(selection, takes, readFailures::isReadable);
        switch (offer) {
            case NOTHING -> {}
            case LAST_ATTEMPT -> scheduler.fillWithIsolated(batch);
            case OTHER_MESSAGES -> {
                if (batch.isProbe && !batch.isFull()) {
                    breaker.addProbe(batch, range -> takes.test(range.partition()) && readFailures.isReadable(range));
                }
                if (batch.isEmpty()) {
                    scheduler.fill(batch);
                }
                if (batch.isEmpty() && !readFailures.isEmpty()) {
                    scheduler(selection, takes, range -> true).fill(batch);
                }
                if (!batch.isFull()) {
                    rescans.onUnfilledRequest(selection::includes);
                }
            }
        }
        // The reply has one run for adjacent messages of a partition.
        batch.chosen.sort(Comparator.comparing(MessageRange::partition).thenComparing(Comparator.naturalOrder()));
        // A duplicate cannot be leased yet (see LeaseBatch.duplicates), so it is delayed. If it stayed deliverable, it
        // would hide the messages behind it.
        state.transition(batch.duplicates, message -> delayed(message, WAIT_MILLIS_MAX));
        return batch;
    }

    private LastAttempts.Turn isolatedTurn(Selection selection) {
        Predicate<PartitionKey> inTopics =
                partition -> selection.topicIds().contains(partition.topicId()) && state.freeLeases(partition) > 0;
        if (state.index().flows.isolatedCount() == 0) {
            return LastAttempts.Turn.NO;
        } else if (scheduler(selection, inTopics.and(selection::includes), readFailures::isReadable)
                        .nextIsolated()
                != null) {
            return LastAttempts.Turn.HERE;
        }
        return scheduler(selection, inTopics, readFailures::isReadable).nextIsolated() == null
                ? LastAttempts.Turn.NO
                : LastAttempts.Turn.ELSEWHERE;
    }

    private FairScheduler scheduler(
            Selection selection, Predicate<PartitionKey> reachable, Predicate<MessageRange> readable) {
        return new FairScheduler(
                state.index().flows,
                selection.messagesMax(),
                reachable,
                partition -> isServedElsewhere(selection, partition),
                readable,
                state.settings().strictPriority()
                        ? OptionalInt.of(rescans.awaitedLevel(selection.topicIds()))
                        : OptionalInt.empty());
    }

    /**
     * Returns whether the consumer gets a partition's messages through its requests to another broker. That is assumed
     * only while the partition has leases or recent requests. Otherwise, this request would keep yielding to a broker
     * that the consumer cannot reach.
     */
    private boolean isServedElsewhere(Selection selection, PartitionKey partition) {
        long sinceMillis = context.nowMillis()
                - (selection.asksOneBrokerAtATime() ? state.settings().leaseMillis() : NEXT_REQUEST_MILLIS);
        return state.settings().classifies()
                && selection.topicIds().contains(partition.topicId())
                && !selection.includes(partition)
                && state.freeLeases(partition) > 0
                && !readFailures.affects(partition)
                && (state.index().leaseCount(partition) > 0
                        || activeMillis.getOrDefault(partition, Long.MIN_VALUE) > sinceMillis);
    }

    /**
     * Returns whether the consumer asks one broker at a time, and another broker has messages for it. Its request must
     * then return at once, because it cannot ask that broker while it waits here.
     */
    private boolean belongsElsewhere(String memberId, Selection selection) {
        return state.settings().classifies()
                && selection.asksOneBrokerAtATime()
                && allowance() > 0
                && lastAttempts.offer(memberId, isolatedTurn(selection)) != LastAttempts.Offer.NOTHING
                && scheduler(selection, partition -> isServedElsewhere(selection, partition), readFailures::isReadable)
                        .hasMessages();
    }

    /**
     * Returns whether a request would get messages now.
     *
     * @param hasMessagesBySelection a cache of the results for other members during this event
     */
    private boolean hasMessagesFor(LeaseRequest request, Map<Selection, Boolean> hasMessagesBySelection) {
        Selection selection = request.selection();
        Predicate<PartitionKey> takes = partition -> selection.includes(partition) && state.freeLeases(partition) > 0;
        return switch (lastAttempts.offer(request.memberId(), isolatedTurn(selection))) {
            case NOTHING -> false;
            case LAST_ATTEMPT -> true;
            case OTHER_MESSAGES ->
                hasMessagesBySelection.computeIfAbsent(
                        selection, it -> scheduler(it, takes, range -> true).hasMessages());
        };
    }

    /**
     * Returns how many more leases the group may grant. Dead letters that are not written yet count as leases, so that
     * consumers cannot reject messages faster than they are written.
     */
    private int allowance() {
        if (state.settings().paused()) {
            return 0;
        }
        MessageIndex index = state.index();
        // A lease stores its member id, which takes memory beyond that of the tracked message. While the owner has no
        // memory left, the group therefore grants only a few leases.
        int inFlightMax = Math.min(
                context.limits.inFlightMax(),
                state.memory.isExhausted() ? GroupMemory.MESSAGES_MIN : Integer.MAX_VALUE);
        int allowed = inFlightMax - index.leaseCount() - index.deadLetterBacklog();
        return Math.min(breaker.allowance(), allowed);
    }

    public ShareReply settle(ShareCommand command) {
        String memberId = context.memberKey(command.getSettle().getMemberId());
        List<LeaseAction> actions = command.getSettle().getActionsList();
        for (LeaseAction action : actions) {
            if (action.getAction() == Action.ACTION_UNSPECIFIED || action.getAction() == Action.UNRECOGNIZED) {
                return ShareMessages.UNKNOWN;
            }
        }
        if (command.getSettle().getCancelledRequestId() != 0) {
            cancel(memberId, command.getSettle().getCancelledRequestId());
        }
        var settled = SettlementIds.applyOnce(state, memberId, command.getSettle(), () -> {
            lastAttempts.onSettlement(memberId);
            return command.getKafka() ? settleByPartition(memberId, actions) : settleEach(memberId, actions, false);
        });
        return reply().setSettled(settled.setLeaseMillis(state.settings().leaseMillis()))
                .build();
    }

    /** Undoes a request whose reply will not reach its consumer. */
    private void cancel(String memberId, long requestId) {
        endWaits(memberId, request -> request.command().getRequestId() == requestId);
        returnUncounted(state.index().leasedBy(memberId).stream()
                .filter(range -> range.delivery().getRequestId() == requestId)
                .toList());
    }

    private ShareReply.Settled.Builder settleEach(String memberId, List<LeaseAction> actions, boolean kafka) {
        var settled = ShareReply.Settled.newBuilder();
        // Built on demand, because only a late or repeated settlement needs it.
        Set<Receipt> earlier = null;
        for (LeaseAction action : actions) {
            Held held = findHeld(memberId, action);
            var failed = ShareReply.NotLeased.newBuilder();
            for (long offset : held.otherOffsets()) {
                earlier = earlier == null ? receiptsOf(memberId) : earlier;
                if (!earlier.contains(new Receipt(
                        action.getAction().name(), action.getDeliveryCount(), partitionOf(action), offset))) {
                    failed.addOffsets(offset);
                    failed.setHasUnfinished(failed.getHasUnfinished() || polls.isUnfinished(action, offset));
                }
            }
            if (held.isExact()) {
                apply(memberId, action, held.ranges(), kafka);
            } else if (!held.ranges().isEmpty()) {
                Set<Long> named = new HashSet<>(action.getOffsetsList());
                apply(
                        memberId,
                        action,
                        state.select(held.ranges(), message -> named.contains(message.getOffset())),
                        kafka);
            }
            settled.addNotLeased(failed);
        }
        return settled;
    }

    /**
     * Settles by Kafka's rules. A Kafka response has only one error code for each partition, so if one offset of a
     * partition is invalid, none of that partition's actions is applied.
     */
    private ShareReply.Settled.Builder settleByPartition(String memberId, List<LeaseAction> actions) {
        Map<PartitionKey, Long> lastNotHeld = new TreeMap<>();
        for (LeaseAction action : actions) {
            boolean isRefused =
                    action.getAction() == Action.RENEW && !state.settings().renewable();
            (isRefused ? action.getOffsetsList() : findHeld(memberId, action).otherOffsets())
                    .forEach(offset -> lastNotHeld.merge(partitionOf(action), offset, Math::max));
        }
        // Kafka ignores offsets below the start offset. Computing the start offsets takes a walk over all messages, so
        // it is done only if the settlement names an offset that the member does not hold.
        if (!lastNotHeld.isEmpty()) {
            Map<PartitionKey, Long> starts = new HashMap<>();
            state.cursors.forEach((key, cursor) -> starts.put(key, state.lanes.startOffset(key, cursor.getPosition())));
            state.messages().forEach(it -> starts.merge(it.partition(), it.stored.getOffset(), Math::min));
            lastNotHeld.entrySet().removeIf(last -> last.getValue() < starts.getOrDefault(last.getKey(), 0L));
        }
        Predicate<LeaseAction> valid = action -> !lastNotHeld.containsKey(partitionOf(action));
        settleEach(memberId, withKnownFailure(actions.stream().filter(valid).toList()), true);
        var settled = ShareReply.Settled.newBuilder();
        for (LeaseAction action : actions) {
            settled.addNotLeasedBuilder().addAllOffsets(valid.test(action) ? List.of() : action.getOffsetsList());
        }
        return settled;
    }

    /**
     * Marks a release as the failure of that one record, if the consumer has released nothing else and has accepted a
     * later record. The consumer has then continued after the failure, so the record's last attempt needs no isolation.
     */
    private static List<LeaseAction> withKnownFailure(List<LeaseAction> actions) {
        List<LeaseAction> releases = actions.stream()
                .filter(action -> action.getAction() == Action.RELEASE)
                .toList();
        if (releases.size() != 1 || releases.get(0).getOffsetsCount() != 1) {
            return actions;
        }
        LeaseAction release = releases.get(0);
        boolean hasContinued = actions.stream()
                .filter(it -> it.getAction() == Action.ACKNOWLEDGE
                        && it.getPartition().equals(release.getPartition()))
                .anyMatch(it -> it.getOffsetsList().stream().anyMatch(offset -> offset > release.getOffsets(0)));
        return actions.stream()
                .map(it -> it.equals(release)
                        ? it.toBuilder().setFailedAlone(hasContinued).build()
                        : it)
                .toList();
    }

    /**
     * Finds the leases that an action names. A lease can expire and go to the same member again while a settlement is
     * in flight. The delivery count keeps that settlement from ending the new lease.
     */
    private Held findHeld(String memberId, LeaseAction action) {
        MessageMap leases = state.index().leasesOf(partitionOf(action));
        Set<MessageRange> ranges = new LinkedHashSet<>();
        List<Long> otherOffsets = new ArrayList<>();
        MessageRange previous = null;
        boolean ascends = true;
        for (int i = 0; i < action.getOffsetsCount(); i++) {
            ascends &= i == 0 || action.getOffsets(i - 1) < action.getOffsets(i);
            MessageRange range = leases.get(action.getOffsets(i));
            if (range != null && range.equals(previous)) {
                continue;
            }
            if (range == null || !maySettle(memberId, action, range.delivery())) {
                range = polls.findEnded(memberId, action, action.getOffsets(i));
            }
            if (range != null) {
                ranges.add(range);
                previous = range;
            } else {
                otherOffsets.add(action.getOffsets(i));
            }
        }
        if (action.getAction() == Action.ACKNOWLEDGE && state.settings().keyOrdered()) {
            for (MessageRange successor : KeyRuns.outOfOrder(ranges, state.index())) {
                ranges.remove(successor);
                otherOffsets.add(successor.stored.getOffset());
            }
        }
        int named = action.getOffsetsCount() - otherOffsets.size();
        return new Held(ranges, ascends && named > 0 && named == MessageRange.countMessages(ranges), otherOffsets);
    }

    private boolean maySettle(String memberId, LeaseAction action, StoredDelivery lease) {
        int count = action.getDeliveryCount();
        if (lease.getMemberId().equals(memberId)) {
            boolean isOfOtherRequest = action.getRequestId() != 0
                    && lease.getRequestId() != 0
                    && action.getRequestId() != lease.getRequestId();
            return !isOfOtherRequest && (count == 0 || count == lease.getCount());
        }
        return polls.appliesToLaterPoll(action, lease);
    }

    /**
     * Restarts the timers of the leases that were queued in the consumer behind a finished one. A Kafka consumer asks
     * all brokers at once, and then processes their responses one by one, so a lease could expire before its processing
     * starts.
     *
     * <p>Leases that were granted well before the finished one are not restarted. The consumer would have processed
     * them first, so their response was probably lost, and they must expire.
     */
    private void restartQueuedLeases(String memberId, MessageRange finished) {
        for (MessageRange other : state.index().leasedBy(memberId)) {
            if (other.delivery().getSessionId() != finished.delivery().getSessionId()
                    && finished.leasedAtMillis() < other.leasedAtMillis() + NEXT_REQUEST_MILLIS) {
                state.index()
                        .timers
                        .schedule(other, context.nowMillis() + other.delivery().getLeaseMillis());
            }
        }
    }

    static PartitionKey partitionOf(LeaseAction action) {
        return CommonMessages.decode(action.getPartition());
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

    private void apply(String memberId, LeaseAction action, Collection<MessageRange> held, boolean kafka) {
        markActive(partitionOf(action));
        if (kafka && action.getAction() != Action.RENEW) {
            restartQueuedLeases(memberId, held.iterator().next());
        }
        String reason = truncateIfMemoryIsFull(action.getReason());
        OptionalLong delayMillis = action.hasDelayMillis() ? OptionalLong.of(action.getDelayMillis()) : GROUP_BACKOFF;
        // The consumer has not started the rest of a key run, so those messages use up no retry.
        switch (action.getAction()) {
            case RELEASE, REJECT, RETURN, UNREADABLE, POSTPONE -> returnUncounted(successorsOf(held));
            default -> {}
        }
        switch (action.getAction()) {
            case ACKNOWLEDGE -> {
                state.finish(held, Outcome.ACKNOWLEDGED);
                breaker.record(false, held);
            }
            case RELEASE ->
                retry(
                        held,
                        delayMillis,
                        reason.isEmpty() ? "released with no retries left" : reason,
                        action.getFailedAlone());
            case REJECT -> {
                state.transition(held, message -> message.nextFailed(reason.isEmpty() ? "rejected" : reason));
                breaker.record(true, held);
            }
            case RENEW -> {
                if (action.getIsPolled()) {
                    polls.renew(memberId, action, held);
                } else { // Writing the LEASED state again restarts the timer of the lease.
                    state.transition(
                            held,
                            message -> message.delivery().toBuilder()
                                    .setLeaseMillis(renewedMillis(message.delivery(), action, kafka)));
                }
            }
            case RETURN -> returnUncounted(held);
            case POSTPONE -> postpone(held, action.getDelayMillis());
            case UNREADABLE -> {
                returnUncounted(held);
                readFailures.add(partitionOf(action), held, action.getLocalStartOffset(), context.nowMillis());
            }
            case LOST -> state.finish(held, Outcome.LOST);
            case ACTION_UNSPECIFIED, UNRECOGNIZED -> throw new IllegalStateException("unexpected action: " + action);
        }
        // A receipt lets a repeated settlement succeed after its lease has ended. A renewal gets none, because it must
        // fail once the lease has ended. Kafka's protocol does not allow a repeated settlement at all.
        if (!kafka && action.getAction() != Action.RENEW) {
            StoredReceipt.Builder receipt = StoredReceipt.newBuilder()
                    .setMemberId(memberId)
                    .setAction(action.getAction().name())
                    .setDeliveryCount(action.getDeliveryCount())
                    .setTopicId(action.getPartition().getTopicId())
                    .setPartition(action.getPartition().getPartition());
            for (MessageRange range : held) {
                for (int i = 0; i < range.size(); i++) {
                    receipt.addOffsets(range.messages.get(i).getOffset());
                }
            }
            state.write(ShareGroupState.newRecord().setReceipt(receipt));
        }
    }

    /**
     * Returns the duration of a renewed lease. A Kafka client is sent the group's current duration with each renewal. A
     * native client knows only the original one, so its lease keeps that. The lease of a poll does not store it.
     */
    private int renewedMillis(StoredDelivery lease, LeaseAction action, boolean kafka) {
        if (action.hasLeaseMillis()) {
            return action.getLeaseMillis();
        }
        return kafka || lease.getIsPolled() ? state.settings().leaseMillis() : lease.getLeaseMillis();
    }

    /**
     * Truncates a failure reason if the group's owner has no memory left. Refusing the settlement is not an option,
     * because settlements are what frees memory.
     */
    private String truncateIfMemoryIsFull(String reason) {
        if (reason.codePointCount(0, reason.length()) <= SHORT_REASON_LENGTH) {
            return reason;
        }
        state.chargeMemory(); // Earlier actions of the same settlement may have added reasons.
        return state.memory.isExhausted()
                ? reason.substring(0, reason.offsetByCodePoints(0, SHORT_REASON_LENGTH))
                : reason;
    }

    public void leave(String memberId) {
        endWaits(memberId, request -> true);
        returnUncounted(List.copyOf(state.index().leasedBy(memberId)));
    }

    /**
     * Ends the leases of a share session. After a disconnect, the member may still be processing its messages. With key
     * order, it therefore keeps them until they expire, so that no key is processed by two consumers at once.
     */
    public ShareReply endSession(ShareCommand.EndSession end) {
        String memberId = context.memberKey(end.getMemberId());
        endWaits(memberId, request -> request.command().getSessionId() == end.getSessionId());
        List<MessageRange> held = state.index().leasedBy(memberId).stream()
                .filter(it -> it.delivery().getSessionId() == end.getSessionId())
                .toList();
        if (!end.getDisconnected() && !state.settings().kafkaDefaults()) {
            returnUncounted(held);
        } else if (!held.isEmpty()
                && !(end.getDisconnected() && state.settings().keyOrdered())) {
            retry(held, GROUP_BACKOFF, "the share session ended with no retries left", false);
        }
        return ShareMessages.DONE;
    }

    private List<MessageRange> successorsOf(Collection<MessageRange> ended) {
        return state.settings().keyOrdered() ? KeyRuns.successorsOf(ended, state.index()) : List.of();
    }

    /** Makes leased messages available again, without counting the delivery as an attempt. */
    private void returnUncounted(Collection<MessageRange> held) {
        state.transition(
                held,
                message -> message.next(Status.AVAILABLE)
                        .setCount(message.delivery().getCount() - 1));
    }

    /**
     * Delays leased messages without using up a retry. Unlike {@link #returnUncounted}, it keeps the delivery count. The
     * member stays in the group and may get the message again, and a repeated settlement must not end that lease.
     *
     * <p>The circuit breaker counts no outcome. While it is open, the messages wait as long as a failed probe does.
     * Otherwise, one message could be every probe, and the group would never resume.
     */
    private void postpone(Collection<MessageRange> held, long delayMillis) {
        long delayMillisMin = breaker.isOpen() ? state.settings().breakerPauseMillis() * PROBE_DELAY_PAUSES : 0;
        state.count(Outcome.POSTPONED, MessageRange.countMessages(held));
        state.transition(held, message -> {
            StoredDelivery.Builder next = delayed(message, Math.max(delayMillis, delayMillisMin));
            return next.getCount() < POSTPONED_COUNT_MAX
                    ? next.setPostponements(next.getPostponements() + 1)
                    : next.setCount(next.getCount() - 1);
        });
    }

    /** Ends failed deliveries. Each message waits for its retry, or fails for good if it has no retries left. */
    private void retry(Collection<MessageRange> held, OptionalLong delayMillis, String reason, boolean failedAlone) {
        ShareSettings settings = state.settings();
        long pauseMillis = settings.breakerPauseMillis() * (breaker.isOpen() ? PROBE_DELAY_PAUSES : 1);
        breaker.record(true, held);
        state.count(
                Outcome.RETRIED,
                held.stream()
                        .filter(range -> breaker.isOpen() || defaults.hasRetryLeft(range))
                        .mapToLong(MessageRange::size)
                        .sum());
        state.transition(held, message -> {
            StoredDelivery lease = message.delivery();
            int count = lease.getCount();
            String lateMemberId = lease.getIsPolled() ? lease.getMemberId() : "";
            if (breaker.isOpen()) {
                // During an outage every message fails, so the failure does not use up a retry.
                return delayed(message, Math.max(delayMillis.orElse(0), pauseMillis))
                        .setMemberId(lateMemberId)
                        .setCount(count - 1);
            }
            // A consumer that chooses the duration 0 wants the message to be available at once.
            long backoffMillis = lease.getLeaseMillis() == 0 ? 0 : settings.backoffAfter(message.attempts());
            return !defaults.hasRetryLeft(message)
                    ? message.nextFailed(reason)
                    : delayed(message, delayMillis.orElse(backoffMillis))
                            .setMemberId(lateMemberId)
                            .setFailedAlone(failedAlone);
        });
    }

    private StoredDelivery.Builder delayed(MessageRange message, long delayMillis) {
        return delayMillis == 0
                ? message.next(Status.AVAILABLE)
                : message.nextDelayed(context.nowMillis(), delayMillis);
    }

    public long nextDeadlineMillis() {
        return Math.min(serveAgainMillis, state.index().timers.nextDueMillis());
    }

    /** Ends the leases, delays and times to live that are due. */
    public void expire() {
        List<MessageRange> leased = new ArrayList<>();
        List<MessageRange> retried = new ArrayList<>();
        List<MessageRange> outlived = new ArrayList<>();
        for (MessageRange message : state.index().timers.due(context.nowMillis(), EXPIRIES_PER_EVENT_MAX)) {
            boolean delayEnded = message.status() == Status.DELAYED && message.retryAtMillis() <= context.nowMillis();
            (message.status() == Status.LEASED ? leased : delayEnded ? retried : outlived).add(message);
        }
        if (!leased.isEmpty()) {
            leased.addAll(successorsOf(leased)); // The consumer may have started any of them.
            leased.forEach(lastAttempts::onExpired);
            retry(leased, GROUP_BACKOFF, "the lease expired with no retries left", false);
        }
        state.transition(
                retried,
                message -> message.next(Status.AVAILABLE)
                        .setMemberId(message.delivery().getMemberId()));
        state.transition(outlived, message -> message.nextFailed("the time to live expired"));
    }
}
