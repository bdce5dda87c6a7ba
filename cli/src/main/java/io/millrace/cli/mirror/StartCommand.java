package io.millrace.cli.mirror;

import io.millrace.cli.support.Console;
import io.millrace.client.admin.StandbyAdmin.Status;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/** The {@code millrace standby start} command. Once it has started, it survives outages of both clusters. */
@Command(
        name = "start",
        mixinStandardHelpOptions = true,
        description = {
            "Make this cluster a read-only copy of another, and keep it up to date.",
            "",
            "The cluster must have no topics at first. The copier runs until it is "
                    + "stopped. If a second one starts, the first waits as a spare. The filters,"
                    + " --acls and --schema-registry apply only to a Kafka."
        },
        footer = {"", "Example:", "  millrace standby start --from east-1:9092 -b west-1:9092"})
final class StartCommand extends StandbyCommand {
    /** How long the copier must be silent before a spare takes over. */
    private static final long TAKEOVER_MILLIS = 10_000;

    @Mixin
    private final MirrorOptions options = new MirrorOptions();

    @Option(names = "--wait", description = "For a service: never exit, and copy whenever this cluster is a standby.")
    private boolean waits;

    @Option(
            names = "--recopy",
            paramLabel = "TOPIC",
            description = "Delete the copy of this topic, and copy it again. Can be repeated.")
    private Set<String> recopy = new HashSet<>();

    private @Nullable CopierLease lease;
    private long seenVersion = -1;
    private long seenMillis;
    private boolean hasDemoted;

    StartCommand(Console console) {
        super(console);
    }

    @Override
    void run(ConnectedCluster here, Status own, Switchover switchover) {
        Switchover.refuseIf(
                own.role().version() == 0
                        && Switchover.topicsOf(own).isEmpty()
                        && !here.client().schemas().list("", true).isEmpty(),
                "this cluster has schemas, which the copy would replace; check the direction");
        for (String topic : recopy) {
            Switchover.refuseIf(
                    own.topics().stream().noneMatch(it -> it.name().equals(topic)),
                    "there is no copy of topic '" + topic + "'");
        }
        if (dryRun) {
            console.print("this cluster would be a read-only copy of "
                    + checkCopier(switchover, own, connect(timeout()), options).peer() + "\n");
            return;
        }
        try {
            if (!waits) {
                copy(here, own, switchover);
            }
            for (String reported = ""; waits || !hasDemoted; pause("interrupted")) {
                reported = attemptStep(here, switchover, reported);
            }
        } finally {
            release();
        }
    }

    /** Returns the failure, which it prints only if it differs from the previous one. */
    private String attemptStep(ConnectedCluster here, Switchover switchover, String reported) {
        try {
            step(here, switchover);
            return "";
        } catch (ParameterException e) {
            throw e;
        } catch (RuntimeException e) {
            String problem =
                    String.valueOf(MirrorCommand.unwrap(e).getMessage()).replaceFirst(" \\(gave up after .*", "");
            if (!problem.equals(reported)) {
                console.warn(List.of(problem + "; retrying"));
            }
            StandbySession.sleep(Duration.ofSeconds(1));
            return problem;
        }
    }

    private void step(ConnectedCluster here, Switchover switchover) {
        Status own = here.describe();
        ClusterRole role = own.role();
        boolean holds = lease != null && lease.role.equals(role);
        if (!holds && role.version() != seenVersion) {
            seenVersion = role.version();
            seenMillis = StandbySession.nowMillis();
            hasDemoted = false;
            release();
            console.report(
                    "this cluster has the role " + role.kind() + ", and this process is not its copier; waiting\n");
        }
        // The process that has just changed the role may not have reported yet.
        boolean isVacant = own.reportAge().toMillis() >= TAKEOVER_MILLIS
                && StandbySession.nowMillis() - seenMillis >= TAKEOVER_MILLIS / 4;
        if (holds || role.version() == 0 || (role.kind() == Kind.STANDBY && isVacant)) {
            copy(here, own, switchover);
        } else if (role.acceptsWrites() && !hasDemoted) {
            demoteOldPrimary(switchover, Duration.ofSeconds(5));
            hasDemoted = true;
        }
    }

    /** Runs one session. Its lease outlives it, so that the brokers learn why nothing is copied. */
    private void copy(ConnectedCluster here, Status own, Switchover switchover) {
        Optional<ConnectedCluster> primary = connect(timeout());
        ClusterRole next = checkCopier(switchover, own, primary, options);
        // The service may run beside both clusters. While both are empty, nothing shows the direction.
        Switchover.refuseIf(
                waits
                        && own.role().version() == 0
                        && primary.filter(it -> it.describe().topics().isEmpty())
                                .isPresent(),
                "waiting for the first topic of " + next.peer());
        CopyProgress progress = lease != null && lease.role.equals(own.role())
                ? lease.progress
                : new CopyProgress(StandbySession.nowMillis());
        release();
        CopierLease held = new CopierLease(here.client().standby(), next, progress, console);
        lease = held;
        console.report("copying from " + next.peer() + "\n");
        held.attempt(StandbySession.RECORDS, () -> {
            try (var session = new StandbySession(
                    held,
                    primary.map(ConnectedCluster::client).orElse(null),
                    here.copierClient(next.version()),
                    options,
                    this)) {
                session.follow(recopy);
            }
            return List.of();
        });
        if (!held.isLost()) {
            StandbySession.sleep(Duration.ofSeconds(2)); // Each session adds an entry to the metadata log.
        }
    }

    private void release() {
        if (lease != null) {
            lease.close();
        }
    }
}
