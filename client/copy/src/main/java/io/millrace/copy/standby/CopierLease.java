package io.millrace.copy.standby;

import io.millrace.client.common.ErrorCode;
import io.millrace.copy.CopyListener;
import io.millrace.copy.Tasks;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * The right of this process to be the copier. The process gets it by changing the standby's role to a new version. It
 * does not expire with time: it is lost when another process changes the role again. A background thread reports the
 * copier's progress to the brokers every second. Thread-safe.
 */
final class CopierLease implements AutoCloseable {
    final ClusterRole role;
    final CopyProgress progress;

    private final ScheduledExecutorService reporter = Executors.newSingleThreadScheduledExecutor();
    private final CopyListener listener;
    private final StandbyClient standby;
    private final AtomicBoolean isReportDue = new AtomicBoolean();
    private volatile boolean lost;

    /** Changes the role, which fences the previous copier. */
    CopierLease(StandbyClient standby, ClusterRole next, CopyProgress progress, CopyListener listener) {
        this.progress = progress;
        this.role = next;
        this.listener = listener;
        standby.changeRole(next);
        this.standby = standby;
        var _ = reporter.scheduleWithFixedDelay(this::sendReport, 0, 1, TimeUnit.SECONDS);
    }

    /** Reports a new checkpoint at once, so that the brokers do not overestimate its age. */
    void reportNow() {
        if (isReportDue.compareAndSet(false, true)) {
            reporter.execute(this::sendReport);
        }
    }

    private void sendReport() {
        boolean isPeriodic = !isReportDue.getAndSet(false);
        attempt("reports", () -> {
            standby.report(StandbyConversions.toProto(report()));
            if (isPeriodic && standby.status().getRole().getVersion() > role.version()) {
                lost = true;
            }
            return List.of();
        });
    }

    CopierReport report() {
        return progress.report(role.version());
    }

    /** Returns whether another process has changed the role, or the lease was closed. */
    boolean isLost() {
        return lost;
    }

    /**
     * Runs one round of a periodic activity, and does not throw if it fails. The failure, or the problems that
     * {@code work} returns, replace the problems that were reported for the previous round of the same activity.
     */
    void attempt(String activity, Supplier<List<String>> work) {
        attemptIfPresent(activity, () -> Optional.of(work.get()));
    }

    /** Like {@link #attempt}. An empty result means that there was nothing to do, so the earlier problems stay. */
    void attemptIfPresent(String activity, Supplier<Optional<List<String>>> work) {
        Optional<List<String>> problems;
        try {
            problems = work.get();
        } catch (RuntimeException e) {
            if (Tasks.hasCode(e, ErrorCode.ROLE_CHANGED)) {
                lost = true;
            }
            problems = Optional.of(List.of(activity + ": " + Objects.requireNonNullElse(e.getMessage(), e.toString())));
        }
        if (!lost && !Thread.currentThread().isInterrupted()) {
            problems.ifPresent(
                    current -> progress.setProblems(activity, current).forEach(listener::onWarning));
        }
    }

    @Override
    public void close() {
        lost = true;
        reporter.shutdownNow();
    }
}
