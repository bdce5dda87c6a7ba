package io.millrace.coordinator.share.lease;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareCommand.LeaseAction;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.share.protocol.PollOrigin;
import io.millrace.coordinator.share.state.FlowIndex;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The rules in which the leases of polls differ from those of members (docs/dev/queues.md#polls). They follow the
 * receipt handles of Amazon SQS.
 *
 * <p>Nothing renews the lease of a poll automatically, so its worker can be late. Without key order, a poll may
 * therefore acknowledge or renew its message for as long as the latest delivery is that of a poll of the same principal.
 * With key order, that would let the next message of the key start while another worker still processes this one.
 */
final class PollLeases {
    /** How often the remaining time of a lease is stored. A failover extends the lease by about this much. */
    private static final long STORE_REMAINING_MILLIS = 300_000;

    /** Bounds the work of one event. */
    private static final int STORED_PER_EVENT_MAX = 2_000;

    private final ShareGroupState state;
    private final ShareContext context;
    private final BooleanSupplier mayGrantLease;

    PollLeases(ShareGroupState state, ShareContext context, BooleanSupplier mayGrantLease) {
        this.state = state;
        this.context = context;
        this.mayGrantLease = mayGrantLease;
    }

    /**
     * Restarts the leases of a poll whose reply was lost, and returns them in order. They would otherwise hide their
     * messages for up to 12 hours. Returns none if the request is not a repetition.
     */
    List<MessageRange> repeat(LeaseRequest request) {
        Collection<MessageRange> held = state.index().leasedBy(request.memberId());
        if (!request.command().hasPoll()
                || held.size() > request.command().getMessagesMax()
                || held.stream().anyMatch(range -> range.delivery().getIsRenewed())) {
            return List.of();
        }
        List<MessageRange> repeated = held.stream().sorted().toList();
        long requestId = request.command().getRequestId();
        // A broker returns unsent leases by their request id. Once two requests have got them, neither may do that.
        long sharedId = PollOrigin.ofRequest(requestId).idOfNoRequest();
        state.transition(
                repeated,
                range -> range.delivery().toBuilder()
                        .setLeaseMillis(request.grantedMillis(state.settings()))
                        .setRequestId(range.delivery().getRequestId() == requestId ? requestId : sharedId));
        return repeated;
    }

    /**
     * Stores the remaining time of long leases, because a new coordinator starts each timer with the stored duration. A
     * stored end time would need no writes, but a step of the clock would shorten the lease.
     */
    void storeRemainingTimes() {
        long nowMillis = context.nowMillis();
        List<MessageRange> stale = state.ranges.stream()
                .filter(range -> range.delivery().getIsPolled()
                        && range.leasedAtMillis() + STORE_REMAINING_MILLIS <= nowMillis
                        && range.dueMillis() > nowMillis)
                .limit(STORED_PER_EVENT_MAX)
                .toList();
        stale.forEach(range -> setDuration(range, (int) (range.dueMillis() - nowMillis)));
    }

    /** Returns whether an action of an earlier poll applies to a message that a later poll holds or has held. */
    boolean appliesToLaterPoll(LeaseAction action, StoredDelivery latest) {
        return action.getIsPolled()
                && (latest.getIsPolled() || latest.getStatus() != Status.LEASED)
                && (action.getAction() == Action.ACKNOWLEDGE || action.getAction() == Action.RENEW)
                && !state.settings().keyOrdered()
                && action.getDeliveryCount() < latest.getCount()
                && context.memberKey(ShareContext.memberIdOf(latest.getMemberId()))
                        .equals(latest.getMemberId());
    }

    /** Returns the range at an offset if the lease of a poll has ended there and an action still applies, or null. */
    @Nullable MessageRange findEnded(String memberId, LeaseAction action, long offset) {
        MessageRange range = state.index().endedLeaseAt(LeaseManager.partitionOf(action), offset);
        if (range == null) {
            return null;
        }
        int count = action.getDeliveryCount();
        // The stored count is lower than that of the delivery if the circuit breaker was open when the lease ended.
        boolean isLatest = range.delivery().getMemberId().equals(memberId)
                && (count == 0 || count >= range.delivery().getCount());
        boolean applies = switch (action.getAction()) {
            case LOST -> true;
            case ACKNOWLEDGE -> acceptsLateAcknowledgements();
            case RENEW -> action.getIsPolled() && count <= range.delivery().getCount() && mayResume(range, offset);
            default -> false;
        };
        return applies && (isLatest || appliesToLaterPoll(action, range.delivery())) ? range : null;
    }

    /** A FIFO queue refuses them from feature level 7. A broker of 4.0.0 would report that refusal as a success. */
    private boolean acceptsLateAcknowledgements() {
        return context.featureLevel() < FeatureRange.RELEASE_5_LEVEL
                || context.fifoQueue(state.name).isEmpty();
    }

    /** A resumed lease has the limits of a new one. A redriven copy of the message may hold its offset. */
    private boolean mayResume(MessageRange ended, long offset) {
        return !state.settings().keyOrdered()
                && ended.delivery().getCount() > 0
                && mayGrantLease.getAsBoolean()
                && state.freeLeases(ended.partition()) > 0
                && state.index().flows.freeLeases(FlowIndex.readAheadOf(ended).flow) > 0
                && state.index().leasesOf(ended.partition()).get(offset) == null;
    }

    /**
     * Gives leases a new duration, and resumes those that have ended, without counting a delivery. The lease of a later
     * poll only gets longer, because its worker relies on the time that it was given.
     */
    void renew(String memberId, LeaseAction action, Collection<MessageRange> ranges) {
        int millis = action.hasLeaseMillis()
                ? action.getLeaseMillis()
                : state.settings().leaseMillis();
        for (MessageRange range : ranges) {
            String holder = range.delivery().getMemberId();
            if (range.status() != Status.LEASED) {
                state.transition(
                        millis == 0 ? List.of() : List.of(range),
                        ended -> ended.next(Status.LEASED)
                                .setMemberId(holder)
                                .setIsPolled(true)
                                .setIsRenewed(true)
                                .setLeaseMillis(millis));
            } else if (holder.equals(memberId) || context.nowMillis() + millis > range.dueMillis()) {
                setDuration(range, millis);
            }
        }
    }

    /** Writing the LEASED state again restarts the timer of the lease. */
    private void setDuration(MessageRange leased, int millis) {
        state.transition(
                List.of(leased),
                range -> range.delivery().toBuilder().setLeaseMillis(millis).setIsRenewed(true));
    }

    /** Returns whether the message at an offset is leased, or waits for a delivery after the lease of a poll. */
    boolean isUnfinished(LeaseAction action, long offset) {
        var partition = LeaseManager.partitionOf(action);
        return state.index().leasesOf(partition).get(offset) != null
                || state.index().endedLeaseAt(partition, offset) != null;
    }
}
