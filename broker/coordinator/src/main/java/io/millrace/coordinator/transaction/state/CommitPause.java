package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.protocol.v1.TransactionLinks;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A coordinator's pause of commit decisions for checkpoints (docs/dev/recovery.md#checkpoints). It is not
 * replicated, and it expires. The caller detects an interrupted pause by a change of the version. Not thread-safe.
 */
final class CommitPause {
    /** The name under which paused commits wait in {@link DelayedRequests}. No transactional id is empty. */
    static final String WAITING_COMMITS = "";

    private static final String WAIT_KEY = "commit-markers";

    private final String incarnation;
    /** By the id of each pause. A backup and a standby can take checkpoints at the same time. */
    private final Map<String, Long> untilMillis = new TreeMap<>();

    private final CommitLinks links = new CommitLinks();

    private long started;
    private long completed;

    /** @param incarnation differs for each state machine that has coordinated the partition */
    CommitPause(String incarnation) {
        this.incarnation = incarnation;
    }

    boolean isActive(long nowMillis) {
        untilMillis.values().removeIf(until -> until <= nowMillis);
        return !untilMillis.isEmpty();
    }

    /** Starts or ends the pause, and returns a deferral if the response must wait for markers. */
    Optional<Decision.Deferral> set(String id, long durationMillis, long nowMillis) {
        untilMillis.put(id, nowMillis + durationMillis);
        return durationMillis > 0 && completed < started
                ? Optional.of(new Decision.Deferral(WAIT_KEY + id, durationMillis))
                : Optional.empty();
    }

    void onCommitStarted(Participants participants) {
        started++;
        links.add(started, participants);
    }

    /** Returns the links of the commits since a version, or empty if they are unknown or it is another coordinator's. */
    Optional<TransactionLinks> linksSince(String version) {
        String prefix = incarnation + "/";
        String commit = version.startsWith(prefix) ? version.substring(prefix.length()) : "";
        return commit.matches("[0-9]{1,18}") ? links.after(Long.parseLong(commit)) : Optional.empty();
    }

    /** Returns the deferred responses once all commits have their markers. */
    List<StateChange.Completion<TransactionReply>> onCommitCompleted(long nowMillis) {
        completed++;
        return completed == started && isActive(nowMillis)
                ? untilMillis.keySet().stream()
                        .map(id -> new StateChange.Completion<>(WAIT_KEY + id, version()))
                        .toList()
                : List.of();
    }

    TransactionReply version() {
        String version = completed == started ? incarnation + "/" + started : "";
        return TransactionReply.newBuilder().setCommitVersion(version).build();
    }
}
