package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.raft.NodeId;
import java.time.Duration;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The sends of one group's leader to catching-up members that are delayed by the broker's {@link MoveThrottle}. */
final class CatchUpThrottle {
    private static final long LOOK_AGAIN_MILLIS = 1_000;

    /**
     * A delayed send.
     *
     * @param aheadBytes the bytes reserved by earlier senders
     * @param refundedBytes the throttle's refund total when {@code aheadBytes} was computed
     */
    private record Waiting(RaftCommand later, long aheadBytes, long givenBackBytes) {}

    private final ReplicaContext context;
    private final TimerScheduler<RaftCommand> timers;
    private final ActorRef<RaftCommand> self;
    private final Predicate<NodeId> catchesUp;
    /** Delayed sends by destination. */
    private final TreeMap<NodeId, Waiting> waiting = new TreeMap<>();

    /**
     * Creates the throttle for one group.
     *
     * @param self receives the delayed commands
     * @param isCatchingUp whether a member is throttled; evaluated on every use, because throttling ends when the
     *     member has caught up
     */
    CatchUpThrottle(
            ReplicaContext context,
            TimerScheduler<RaftCommand> timers,
            ActorRef<RaftCommand> self,
            Predicate<NodeId> catchesUp) {
        this.context = context;
        this.timers = timers;
        this.self = self;
        this.catchesUp = catchesUp;
    }

    /**
     * Returns whether a send to this member must be delayed. If so, {@code command} is sent to the actor later.
     *
     * @param isRecent whether the entries are cached. Such a send is charged to the throttle but not delayed. Otherwise
     *     a member that lacks only the tail of a busy log would never catch up.
     */
    boolean mustWait(NodeId to, boolean isRecent, RaftCommand later) {
        if (!catchesUp.test(to)) {
            return false;
        }
        long millis = context.throttle().take(takenBytes(), nowMillis());
        if (millis == 0 || isRecent) {
            return false;
        }
        context.metrics().throttled(millis);
        long bytesPerSecond = context.throttle().bytesPerSecond();
        Waiting begun = new Waiting(
                later, millis * bytesPerSecond / 1_000, context.throttle().givenBackBytes());
        return await(to, begun, bytesPerSecond);
    }

    /**
     * Schedules the send, rechecking periodically because the rate may change. Returns false if the rate is unlimited.
     */
    private boolean await(NodeId to, Waiting what, long bytesPerSecond) {
        if (bytesPerSecond == MoveThrottle.UNLIMITED) {
            return false;
        }
        waiting.put(to, what);
        long millis = what.aheadBytes() * 1_000 / bytesPerSecond;
        timers.startSingleTimer(to, what.later(), Duration.ofMillis(Math.min(millis + 1, LOOK_AGAIN_MILLIS)));
        return true;
    }

    /** Returns whether this delayed send may proceed now. Returns false if it was already sent or must wait longer. */
    boolean isDue(NodeId to, RaftCommand later) {
        Waiting what = waiting.get(to);
        if (what == null || !what.later().equals(later)) {
            return false;
        }
        long bytesPerSecond = context.throttle().bytesPerSecond();
        long givenBackBytes = context.throttle().givenBackBytes();
        long aheadBytes = what.aheadBytes()
                - bytesPerSecond * LOOK_AGAIN_MILLIS / 1_000
                - (givenBackBytes - what.givenBackBytes());
        if (aheadBytes > 0
                && catchesUp.test(to)
                && await(to, new Waiting(later, aheadBytes, givenBackBytes), bytesPerSecond)) {
            return false;
        }
        waiting.remove(to);
        return true;
    }

    /** Releases the delayed sends of members that have caught up in the meantime. */
    void letGo() {
        waiting.forEach((to, what) -> {
            if (!catchesUp.test(to)) {
                timers.cancel(to);
                self.tell(what.later());
            }
        });
    }

    /** Records the actual size of a send. The maximum size was reserved, so the difference is refunded. */
    void sent(NodeId to, int sizeBytes) {
        if (catchesUp.test(to)) {
            context.throttle().giveBack(takenBytes() - sizeBytes);
            context.metrics().caughtUpBy(sizeBytes);
        }
    }

    private int takenBytes() {
        return context.raft().appendBytesMax();
    }

    private long nowMillis() {
        return context.monotonicMillis().getAsLong();
    }
}
