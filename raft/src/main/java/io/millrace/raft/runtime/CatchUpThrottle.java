package io.millrace.raft.runtime;

import io.millrace.raft.model.NodeId;
import java.time.Duration;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The sends of one group's leader to catching-up members that are delayed by the broker's {@link ReassignmentThrottle}. */
final class CatchUpThrottle {
    private static final long RECHECK_INTERVAL_MILLIS = 1_000;

    /**
     * A delayed send.
     *
     * @param aheadBytes the bytes reserved by earlier senders
     * @param refundedBytes the throttle's refund total when {@code aheadBytes} was computed
     */
    private record DelayedSend(RaftCommand command, long aheadBytes, long refundedBytes) {}

    private final RaftContext context;
    private final ActorHost<RaftCommand> actor;
    private final Predicate<NodeId> isCatchingUp;
    /** Delayed sends by destination. */
    private final TreeMap<NodeId, DelayedSend> waiting = new TreeMap<>();

    /**
     * Creates the throttle for one group.
     *
     * @param actor receives the delayed commands
     * @param isCatchingUp whether a member is throttled; evaluated on every use, because throttling ends when the
     *     member has caught up
     */
    CatchUpThrottle(RaftContext context, ActorHost<RaftCommand> actor, Predicate<NodeId> isCatchingUp) {
        this.context = context;
        this.actor = actor;
        this.isCatchingUp = isCatchingUp;
    }

    /**
     * Returns whether a send to this member must be delayed. If so, {@code command} is sent to the actor later.
     *
     * @param isRecent whether the entries are cached. Such a send is charged to the throttle but not delayed. Otherwise
     *     a member that lacks only the tail of a busy log would never catch up.
     */
    boolean mustWait(NodeId to, boolean isRecent, RaftCommand command) {
        if (!isCatchingUp.test(to)) {
            return false;
        }
        long millis = context.throttle().reserve(reservedBytes(), nowMillis());
        if (millis == 0 || isRecent) {
            return false;
        }
        context.metrics().throttled(millis);
        long bytesPerSecond = context.throttle().bytesPerSecond();
        DelayedSend delayed = new DelayedSend(
                command, millis * bytesPerSecond / 1_000, context.throttle().refundedBytes());
        return schedule(to, delayed, bytesPerSecond);
    }

    /**
     * Schedules the send, rechecking periodically because the rate may change. Returns false if the rate is unlimited.
     */
    private boolean schedule(NodeId to, DelayedSend delayed, long bytesPerSecond) {
        if (bytesPerSecond == ReassignmentThrottle.UNLIMITED) {
            return false;
        }
        waiting.put(to, delayed);
        long millis = delayed.aheadBytes() * 1_000 / bytesPerSecond;
        actor.startTimer(to, delayed.command(), Duration.ofMillis(Math.min(millis + 1, RECHECK_INTERVAL_MILLIS)));
        return true;
    }

    /** Returns whether this delayed send may proceed now. Returns false if it was already sent or must wait longer. */
    boolean mayProceed(NodeId to, RaftCommand command) {
        DelayedSend delayed = waiting.get(to);
        if (delayed == null || !delayed.command().equals(command)) {
            return false;
        }
        long bytesPerSecond = context.throttle().bytesPerSecond();
        long refundedBytes = context.throttle().refundedBytes();
        long aheadBytes = delayed.aheadBytes()
                - bytesPerSecond * RECHECK_INTERVAL_MILLIS / 1_000
                - (refundedBytes - delayed.refundedBytes());
        if (aheadBytes > 0
                && isCatchingUp.test(to)
                && schedule(to, new DelayedSend(command, aheadBytes, refundedBytes), bytesPerSecond)) {
            return false;
        }
        waiting.remove(to);
        return true;
    }

    /** Releases the delayed sends of members that have caught up in the meantime. */
    void releaseCaughtUp() {
        waiting.forEach((to, delayed) -> {
            if (!isCatchingUp.test(to)) {
                actor.cancelTimer(to);
                actor.self().tell(delayed.command());
            }
        });
    }

    /** Records the actual size of a send. The maximum size was reserved, so the difference is refunded. */
    void onSent(NodeId to, int sizeBytes) {
        if (isCatchingUp.test(to)) {
            context.throttle().refund(reservedBytes() - sizeBytes);
            context.metrics().catchUpSent(sizeBytes);
        }
    }

    private int reservedBytes() {
        return context.raft().appendBytesMax();
    }

    private long nowMillis() {
        return context.monotonicMillis().getAsLong();
    }
}
