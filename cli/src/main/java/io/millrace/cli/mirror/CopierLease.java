package io.millrace.cli.mirror;

import io.millrace.cli.support.Console;
import io.millrace.cli.support.Text;
import io.millrace.client.admin.StandbyAdmin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The version of the role that makes this process the copier. A thread reports its progress every second. Thread-safe.
 */
final class CopierLease implements AutoCloseable {
    final ClusterRole role;
    final CopyProgress progress;

    private final ScheduledExecutorService reporter = Executors.newSingleThreadScheduledExecutor();
    private final Console console;
    private volatile boolean lost;

    /** Changes the role, which fences the previous copier. */
    CopierLease(StandbyAdmin standby, ClusterRole next, CopyProgress progress, Console console) {
        this.progress = progress;
        this.role = next;
        this.console = console;
        standby.changeRole(next);
        var unused = reporter.scheduleWithFixedDelay(
                () -> attempt("reports", () -> {
                    standby.report(report());
                    if (standby.status().role().version() > next.version()) {
                        lost = true;
                    }
                    return List.of();
                }),
                0,
                1,
                TimeUnit.SECONDS);
    }

    CopierReport report() {
        return progress.report(role.version(), StandbySession.nowMillis());
    }

    /** Returns whether another process has changed the role, or the lease was closed. */
    boolean isLost() {
        return lost;
    }

    /**
     * Runs an activity that is repeated anyway. Its failure, or the problems that it returns, replace its earlier ones.
     */
    void attempt(String activity, Supplier<List<String>> work) {
        List<String> problems;
        try {
            problems = work.get();
        } catch (RuntimeException thrown) {
            RuntimeException e = MirrorCommand.unwrap(thrown);
            if (e instanceof MillraceException failure && failure.errorCode() == ErrorCode.ROLE_CHANGED) {
                lost = true;
            }
            problems = List.of(activity + ": " + Objects.requireNonNullElse(e.getMessage(), e.toString()));
        }
        if (!lost && !Thread.currentThread().isInterrupted()) {
            console.warn(progress.setProblems(activity, problems).stream()
                    .map(Text::printable)
                    .toList());
        }
    }

    @Override
    public void close() {
        lost = true;
        reporter.shutdownNow();
    }
}
