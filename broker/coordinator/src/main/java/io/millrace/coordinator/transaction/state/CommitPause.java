package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import java.util.Optional;

/**
 * A coordinator's pause of commit decisions for a backup (decision 071). It is not replicated, and it expires. The
 * backup detects an interrupted pause by a change of the version. Not thread-safe.
 */
final class CommitPause {
    /** The name under which paused commits wait in {@link DelayedRequests}. No transactional id is empty. */
    static final String WAITING_COMMITS = "";

    private static final String WAIT_KEY = "commit-markers";

    private final String incarnation;
    private long untilMillis = Long.MIN_VALUE;
    private long started;
    private long completed;

    /** @param incarnation differs for each state machine that has coordinated the partition */
    CommitPause(String incarnation) {
        this.incarnation = incarnation;
    }

    boolean isActive(long nowMillis) {
        return nowMillis < untilMillis;
    }

    /** Starts or ends the pause, and returns a deferral if the response must wait for markers. */
    Optional<Decision.Deferral> set(long durationMillis, long nowMillis) {
        untilMillis = nowMillis + durationMillis;
        return durationMillis > 0 && completed < started
                ? Optional.of(new Decision.Deferral(WAIT_KEY, durationMillis))
                : Optional.empty();
    }

    void onCommitStarted() {
        started++;
    }

    /** Returns the deferred response once all commits have their markers. */
    Optional<StateChange.Completion<TransactionReply>> onCommitCompleted(long nowMillis) {
        completed++;
        return completed == started && isActive(nowMillis)
                ? Optional.of(new StateChange.Completion<>(WAIT_KEY, version()))
                : Optional.empty();
    }

    TransactionReply version() {
        String version = completed == started ? incarnation + "/" + started : "";
        return TransactionReply.newBuilder().setCommitVersion(version).build();
    }
}
