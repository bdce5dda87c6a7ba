package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;
import static io.millrace.copy.standby.StandbyMessages.roleOf;

import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The main loop of {@code standby start}. It copies while this process holds the {@link CopierLease}. Otherwise it
 * waits as a spare, and takes over if the active copier stops reporting. When this cluster has become the primary, it
 * makes the old primary read-only. Once it has started, it survives outages of both clusters. Not thread-safe.
 */
public final class Copier {
    /** How long the copier must be silent before a spare takes over. */
    private static final long TAKEOVER_MILLIS = 10_000;

    private final ClusterPair pair;
    private final boolean isService;
    private final Set<String> recopy;
    private @Nullable CopierLease lease;
    private long seenVersion = -1;
    private long seenMillis;
    private boolean hasDemoted;

    /**
     * Creates the copier.
     *
     * @param isService whether the process keeps running after a switch, and copies again whenever its cluster is a
     *     standby. Otherwise it ends once it has made the old primary read-only.
     * @param recopy the topics whose copies are deleted at the start, so that they are copied again
     */
    public Copier(ClusterPair pair, boolean isService, Set<String> recopy) {
        this.pair = pair;
        this.isService = isService;
        this.recopy = new HashSet<>(recopy);
    }

    public void run(boolean dryRun) {
        DescribeStandbyResponse own = pair.own;
        refuseIf(
                roleOf(own).version() == 0
                        && Switchover.topicsOf(own).isEmpty()
                        && !pair.here.client().schemas().list("", true).isEmpty(),
                "this cluster has schemas, which the copy would replace; check the direction");
        recopy.forEach(topic -> refuseIf(
                own.getTopicsList().stream().noneMatch(it -> it.getName().equals(topic)),
                "there is no copy of topic '" + topic + "'"));
        if (dryRun) {
            pair.listener.onResult("this cluster would be a read-only copy of "
                    + pair.checkCopier(own, pair.connect(pair.options.timeout(), ""))
                            .peer());
            return;
        }
        try {
            if (!isService) {
                copy(own);
            }
            for (String reported = ""; isService || !hasDemoted; Tasks.sleep(500)) {
                reported = attemptStep(reported);
            }
        } finally {
            release();
        }
    }

    /**
     * Runs one step, and returns the message of its failure, or an empty string.
     *
     * @param reported the result of the previous call. The same failure is not reported twice in a row.
     */
    private String attemptStep(String reported) {
        try {
            step();
            return "";
        } catch (CopyException.InvalidOptions e) {
            throw e;
        } catch (RuntimeException e) {
            String problem = String.valueOf(e.getMessage()).replaceFirst(" \\(gave up after .*", "");
            if (!problem.equals(reported)) {
                pair.listener.onWarning(problem + "; retrying");
            }
            Tasks.sleep(1_000);
            return problem;
        }
    }

    private void step() {
        DescribeStandbyResponse own = pair.here.describe();
        ClusterRole role = roleOf(own);
        boolean holds = lease != null && lease.role.equals(role);
        if (!holds && role.version() != seenVersion) {
            seenVersion = role.version();
            seenMillis = Tasks.nowMillis();
            hasDemoted = false;
            release();
            pair.listener.onResult(
                    "this cluster has the role " + role.kind() + ", and this process is not its copier; waiting");
        }
        // Another process that has just become the copier may not have sent its first report yet. This process
        // therefore also waits for some time after it has seen a new role version.
        boolean isVacant =
                own.getReportAgeMillis() >= TAKEOVER_MILLIS && Tasks.nowMillis() - seenMillis >= TAKEOVER_MILLIS / 4;
        if (holds || role.version() == 0 || (role.kind() == Kind.STANDBY && isVacant)) {
            copy(own);
        } else if (role.acceptsWrites() && !hasDemoted) {
            pair.demoteOldPrimary(Duration.ofSeconds(5));
            hasDemoted = true;
        }
    }

    /**
     * Becomes the copier, and runs one session until it fails or the lease is lost. The lease stays open after a
     * failure, so that it keeps reporting that failure to the brokers.
     */
    private void copy(DescribeStandbyResponse own) {
        Optional<ConnectedCluster> primary = pair.connect(pair.options.timeout(), "");
        ClusterRole next = pair.checkCopier(own, primary);
        // An operator may run this service for each of the two clusters. While both are empty, each service would make
        // its own cluster the standby. The cluster that gets the first topic therefore becomes the primary.
        refuseIf(
                isService
                        && roleOf(own).version() == 0
                        && primary.filter(it -> it.describe().getTopicsList().isEmpty())
                                .isPresent(),
                "waiting for the first topic of " + next.peer());
        CopyProgress progress = lease != null && lease.role.equals(roleOf(own))
                ? lease.progress
                : new CopyProgress(primary.isPresent());
        release();
        CopierLease held = new CopierLease(new StandbyClient(pair.here.client()), next, progress, pair.listener);
        lease = held;
        pair.listener.onResult("copying from " + next.peer());
        held.attempt("records", () -> {
            try (StandbySession session = pair.openSession(held, primary, /* isPromoting= */ false)) {
                recopy.forEach(session::recopy);
                recopy.clear();
                session.follow(held, pair.listener);
            }
            return List.of();
        });
        if (!held.isLost()) {
            // Limit the rate of retries, because each new session changes the role, which adds a metadata entry.
            Tasks.sleep(2_000);
        }
    }

    private void release() {
        if (lease != null) {
            lease.close();
        }
    }
}
