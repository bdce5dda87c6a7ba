package io.millrace.requests.consume;

import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.consume.ConsumeBackend.RequestCallback;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * One membership of a stream in its group, from the join to the leave, under one member id. The rule numbers refer to
 * {@code groups.proto}.
 *
 * <p>A membership that is fenced, or whose session may have expired, also leaves. The coordinator may still know it,
 * and would otherwise keep its partitions from the stream's next membership for a whole session timeout.
 */
final class StreamMembership {
    private static final int WAIT_MILLIS_MAX = 5_000;

    /** The owner of a membership. */
    interface Listener {
        /** Returns the partitions that are assigned or still being revoked (rule 1). */
        List<TopicPartitions> owned();

        /**
         * Applies the assignment of a new epoch.
         *
         * @param revokeByMillis the time at which the removed partitions must be released (rule 4)
         */
        void onAssignment(List<TopicPartitions> assignment, long revokeByMillis);

        /** Reports that all partitions are lost (rules 3 and 5). */
        void onLost();

        /** Reports an error that a retry cannot fix. */
        void onFailure(ApiError error);
    }

    private enum State {
        ACTIVE,
        LEAVING,
        LEFT
    }

    private final String memberId;
    private final ConsumeOptions options;
    private final ConsumeBackend backend;
    private final LongSupplier clock;
    private final Listener listener;

    private State state = State.ACTIVE;
    private long epoch;
    private int waitMillis;
    private long sessionEndMillis = Long.MAX_VALUE;
    private long retryAtMillis = Long.MIN_VALUE;

    /** The number of the latest request. The outcomes of earlier ones are ignored (rule 2). */
    private long sequence;

    private boolean inFlight;
    /** Whether the request in flight is a heartbeat that the coordinator may delay. */
    private boolean longPolling;

    private boolean hasUnreportedRelease;

    StreamMembership(
            String memberId, ConsumeOptions options, ConsumeBackend backend, LongSupplier clock, Listener listener) {
        this.memberId = memberId;
        this.options = options;
        this.backend = backend;
        this.clock = clock;
        this.listener = listener;
    }

    String memberId() {
        return memberId;
    }

    long epoch() {
        return epoch;
    }

    boolean hasLeft() {
        return state == State.LEFT;
    }

    /** Notes that a revoked partition was released, which the next heartbeat reports without delay (rule 10). */
    void onReleased() {
        hasUnreportedRelease = true;
    }

    /** Starts to leave. The caller must have stopped all partitions. */
    void leave() {
        if (state == State.ACTIVE) {
            state = State.LEAVING;
        }
    }

    /** Gives up the membership if its session may have expired (rule 3). */
    void checkSession() {
        if (state == State.ACTIVE && clock.getAsLong() >= sessionEndMillis) {
            lose();
        }
    }

    /** Sends the request that is due, if any. A leave waits for a join in flight, which it could otherwise overtake. */
    void sendRequests() {
        if (clock.getAsLong() < retryAtMillis) {
            return;
        }
        if (state == State.ACTIVE && (!inFlight || (longPolling && hasUnreportedRelease))) {
            sendHeartbeat();
        } else if (state == State.LEAVING && (!inFlight || longPolling)) {
            sendLeave();
        }
    }

    private void sendHeartbeat() {
        HeartbeatRequest.Builder request = HeartbeatRequest.newBuilder()
                .setGroup(options.group())
                .setMemberId(memberId)
                .setMemberEpoch(epoch)
                .addAllOwned(listener.owned())
                .setMaxWaitMillis(hasUnreportedRelease ? 0 : waitMillis);
        if (epoch == 0) {
            request.setSubscription(options.subscription());
        }
        hasUnreportedRelease = false;
        long sentMillis = clock.getAsLong();
        long number = start(request.getMaxWaitMillis() > 0);
        backend.heartbeat(
                request.build(),
                new RequestCallback<>(
                        response -> {
                            if (finish(number) && state == State.ACTIVE) {
                                onHeartbeat(response, sentMillis);
                            }
                        },
                        error -> {
                            if (finish(number) && state == State.ACTIVE) {
                                onHeartbeatError(error);
                            }
                        }));
    }

    private void onHeartbeat(HeartbeatResponse response, long sentMillis) {
        sessionEndMillis = sentMillis + response.getSessionTimeoutMillis();
        // Half the interval leaves two thirds of the session for a coordinator failover.
        waitMillis = Math.min(WAIT_MILLIS_MAX, response.getHeartbeatIntervalMillis() / 2);
        if (response.getMemberEpoch() > epoch) {
            epoch = response.getMemberEpoch();
            listener.onAssignment(response.getAssignmentList(), sentMillis + response.getRebalanceTimeoutMillis());
        }
    }

    private void onHeartbeatError(ApiError error) {
        retryAtMillis = clock.getAsLong() + Backoff.ELECTION.delayMillis();
        if (isFenced(error)) {
            lose();
        } else if (!error.temporary()) {
            listener.onFailure(error);
        }
    }

    static boolean isFenced(ApiError error) {
        return error instanceof GroupError.UnknownMember || error instanceof GroupError.FencedMemberEpoch;
    }

    private void lose() {
        state = State.LEAVING;
        listener.onLost();
    }

    private void sendLeave() {
        start(false);
        backend.leave(
                LeaveGroupRequest.newBuilder()
                        .setGroup(options.group())
                        .setMemberId(memberId)
                        .build(),
                new RequestCallback<>(response -> state = State.LEFT, error -> {
                    inFlight = false;
                    retryAtMillis = clock.getAsLong() + Backoff.ELECTION.delayMillis();
                    state = error.temporary() ? State.LEAVING : State.LEFT;
                }));
    }

    private long start(boolean isLongPoll) {
        inFlight = true;
        longPolling = isLongPoll;
        return ++sequence;
    }

    /** Ends a request, and returns whether it is the latest one. */
    private boolean finish(long number) {
        inFlight &= number != sequence;
        return number == sequence;
    }
}
