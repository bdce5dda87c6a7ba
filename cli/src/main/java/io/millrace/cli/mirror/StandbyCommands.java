package io.millrace.cli.mirror;

import io.millrace.cli.standby.FailbackExport;
import io.millrace.cli.standby.ReplayCommand;
import io.millrace.cli.standby.StatusCommand;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Text;
import io.millrace.client.admin.StandbyAdmin.Status;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.standby.CopierReport;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code millrace standby} commands. {@link Switchover} has their steps. */
@Command(
        name = "standby",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Keep a copy of a cluster, and switch between the two.")
public final class StandbyCommands extends CommandGroup {
    private static final String IS_PRIMARY = "this cluster is the primary; point the clients at it\n";

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new StandbyCommands())
                .addSubcommand(new StartCommand(console))
                .addSubcommand(new StatusCommand(console))
                .addSubcommand(new Promote(console))
                .addSubcommand(new Failover(console))
                .addSubcommand(new Failback(console))
                .addSubcommand(new ReplayCommand(console))
                .addSubcommand(new Resume(console));
    }

    @Command(
            name = "promote",
            mixinStandardHelpOptions = true,
            description = {
                "Make this standby the primary, without losing a record.",
                "",
                "The primary becomes read-only first, and its open transactions are aborted. For a "
                        + "Kafka, stop its producers, and repeat the options of 'standby start'."
            })
    static final class Promote extends StandbyCommand {
        @Mixin
        private final MirrorOptions options = new MirrorOptions();

        @Option(names = "--ignore-problems", description = "Switch even if state other than records cannot be copied.")
        private boolean ignoresProblems;

        Promote(Console console) {
            super(console);
        }

        @Override
        void run(ConnectedCluster here, Status own, Switchover switchover) {
            ClusterRole role = own.role();
            boolean isDone = role.acceptsWrites() && role.epoch() > 0;
            if (isDone || role.kind() == Kind.PROMOTING) {
                checkClusterId(role.peer().clusterId());
                Switchover.refuseIf(
                        role.offsetGap() > 0,
                        "this cluster has left its primary in a failover, which can "
                                + "lose records; see 'millrace standby failover'");
                if (!isDone && !dryRun) {
                    switchover.becomePrimary(role, 0);
                }
                console.report(
                        isDone
                                ? "this cluster is already the primary\n"
                                : dryRun ? "would finish the switch\n" : IS_PRIMARY);
                return;
            }
            Switchover.requireKind(role, Kind.STANDBY);
            Optional<ConnectedCluster> primary = connect(timeout());
            ClusterRole held = checkCopier(switchover, own, primary, options);
            if (dryRun) {
                own.copier().ifPresent(report -> console.warn(report.problems()));
                console.print(
                        "would copy the rest from " + held.peer() + (primary.isPresent() ? ", make it read-only," : ",")
                                + " and make this cluster the primary\n");
                return;
            }
            if (primary.filter(it -> it.describe().role().kind() == Kind.DEMOTED)
                    .isPresent()) {
                console.warn(List.of("both clusters are read-only until this command succeeds, or "
                        + "'millrace standby resume' runs on the old primary"));
            }
            options.cutover = true;
            try (var lease = new CopierLease(
                            here.client().standby(), held, new CopyProgress(StandbySession.nowMillis()), console);
                    var session = new StandbySession(
                            lease,
                            primary.map(ConnectedCluster::client).orElse(null),
                            here.copierClient(held.version()),
                            options,
                            this)) {
                console.report("catching up with " + held.peer() + "\n");
                check(session.catchUp());
                if (primary.isPresent()) {
                    switchFrom(primary.get(), switchover, held, session);
                } else {
                    check(session.drainIdle());
                    switchover.becomePrimary(held, 0);
                }
            }
            console.report(IS_PRIMARY);
            primary.ifPresent(old ->
                    console.report("to make the old primary its standby, run 'millrace standby failback' there\n"));
        }

        @Override
        String adviceIfUnreachable() {
            return ". If the primary is lost, use 'millrace standby failover'";
        }

        private void switchFrom(
                ConnectedCluster primary, Switchover switchover, ClusterRole held, StandbySession session) {
            console.report("making the primary read-only\n");
            try {
                switchover.promote(held, primary, (topics, ends) -> check(session.drain(topics, ends)));
            } catch (RuntimeException e) {
                String outcome = "the switch was undone, and the old primary accepts writes";
                try {
                    new Switchover(primary, switchover.process()).resume(Optional.of(switchover.here()), false);
                } catch (CliException | MillraceException failed) {
                    outcome = "both clusters may be read-only; repeat this command, or run "
                            + "'millrace standby resume' on the old primary";
                }
                console.warn(List.of(outcome));
                throw e;
            }
        }

        private void check(List<String> problems) {
            console.warn(problems.stream().distinct().map(Text::printable).toList());
            Switchover.refuseIf(
                    !problems.isEmpty() && !ignoresProblems,
                    "the copy is incomplete; fix the problems above, or use --ignore-problems");
        }
    }

    @Command(
            name = "failover",
            mixinStandardHelpOptions = true,
            description = {
                "Make this standby the primary, without the old one.",
                "",
                "Records that were not copied yet are missing. The old primary accepts writes "
                        + "until this command, a running copier or a failback reaches it."
            })
    static final class Failover extends StandbyCommand {
        @Option(
                names = "--offset-gap",
                paramLabel = "N",
                description =
                        "Offsets that each partition skips, beyond the largest known lag. It must exceed the records"
                                + " that only the old primary has in any partition. Default: 1000000000.")
        private long offsetGap = 1_000_000_000;

        @Option(
                names = "--drop-topic",
                paramLabel = "TOPIC",
                description = "Delete this copy, because one of its partitions has no leader. Can be repeated.")
        private Set<String> dropped = new HashSet<>();

        Failover(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (offsetGap < 1 || offsetGap > ClusterRole.OFFSET_GAP_MAX) {
                throw usageError("--offset-gap must be from 1 to " + ClusterRole.OFFSET_GAP_MAX);
            }
        }

        @Override
        void run(ConnectedCluster here, Status own, Switchover switchover) {
            ClusterRole role = own.role();
            if (role.acceptsWrites() && role.epoch() > 0) {
                checkClusterId(role.peer().clusterId());
                var ends =
                        Switchover.recordedEnds(own.topics(), Lineage.divergences(role.epoch() - 1, here.readLedger()));
                console.report((role.offsetGap() > 0 ? FailoverReport.format(ends, Optional.empty()) : "")
                        + "this cluster is already the primary\n");
            } else {
                Switchover.requireKind(role, Kind.STANDBY, Kind.PROMOTING, Kind.FAILING_BACK);
                checkClusterId(role.peer().clusterId());
                long gap = gapOf(own);
                var ends = dryRun ? switchover.currentEnds(own) : failOver(own, switchover, gap);
                console.report(FailoverReport.format(ends, own.copier()) + "Each partition "
                        + (dryRun ? "would skip " : "has skipped ") + gap + " offsets.\n"
                        + (dryRun
                                ? "would make this cluster the primary in place of " + role.peer()
                                        + ", and make that read-only. If it still runs, use 'millrace standby promote'\n"
                                : IS_PRIMARY));
            }
            if (!dryRun) {
                try {
                    demoteOldPrimary(switchover, Duration.ofSeconds(2));
                } catch (RuntimeException e) {
                    console.warn(List.of("the old primary may still accept writes: "
                            + MirrorCommand.unwrap(e).getMessage()
                            + ". Keep clients away from it, and run 'millrace "
                            + "standby failback' there when it returns"));
                }
            }
        }

        private Map<TopicPartition, Long> failOver(Status own, Switchover switchover, long gap) {
            var topics = Switchover.topicsOf(own).stream()
                    .filter(it -> dropped.contains(it.name()))
                    .toList();
            ClusterRole role = switchover.stopCopying(own.role(), gap, topics);
            try {
                return switchover.becomePrimary(role, gap);
            } catch (MillraceException e) {
                console.warn(List.of("the failover is unfinished; repeat it, with --drop-topic"
                        + " for a topic that stays without a leader"));
                throw e;
            }
        }

        /** In an unfinished failback, the logs may still end before the gap of the previous failover. */
        private long gapOf(Status own) {
            ClusterRole role = own.role();
            long lag = own.copier().stream()
                    .flatMap(report -> report.partitions().stream())
                    .mapToLong(CopierReport.PartitionLag::lag)
                    .reduce(0, Math::max);
            long earlier = role.kind() == Kind.FAILING_BACK ? role.offsetGap() : 0;
            return role.kind() == Kind.PROMOTING
                    ? role.offsetGap()
                    : Math.min(ClusterRole.OFFSET_GAP_MAX, offsetGap + lag + earlier);
        }
    }

    @Command(
            name = "failback",
            mixinStandardHelpOptions = true,
            description = {
                "Make this old primary a standby of the cluster that has replaced it.",
                "",
                "It exports the records that only this cluster has, and then "
                        + "discards them. Run 'standby start' afterwards."
            },
            footer = {
                "",
                "Example:",
                "  millrace standby failback --from west-1:9092 -b east-1:9092 --export lost.jsonl"
            })
    static final class Failback extends StandbyCommand {
        @Option(
                names = "--export",
                paramLabel = "FILE",
                description =
                        "A new file for what only this cluster has; see 'standby replay'. Required if there is any.")
        private @Nullable Path file;

        Failback(Console console) {
            super(console);
        }

        @Override
        void run(ConnectedCluster here, Status own, Switchover switchover) {
            ConnectedCluster primary = connectToMillrace();
            switchover.failBack(primary, plan -> export(plan, here, primary), dryRun);
            console.report(
                    dryRun
                            ? "would make this cluster a standby of " + primary.address() + "\n"
                            : "this cluster is a standby; start its copier with 'millrace standby start'\n");
        }

        private void export(Switchover.FailbackPlan plan, ConnectedCluster here, ConnectedCluster primary) {
            plan.tails()
                    .forEach(tail -> console.report(tail.partition() + ": only this cluster has offsets " + tail.from()
                            + " to " + (tail.until() - 1) + "\n"));
            plan.deleted()
                    .forEach(topic -> console.report(
                            "topic " + topic + " must be deleted here, and is copied again if the primary has it\n"));
            long count =
                    FailbackExport.write(dryRun ? null : file, here.client(), primary.client(), plan.tails(), console);
            Switchover.refuseIf(
                    count > 0 && file == null && !dryRun,
                    "the new primary lacks " + count + " records, delayed messages or schemas."
                            + " This cluster is now read-only; repeat the command with --export FILE");
            console.report((dryRun ? "items to export: " : "items exported: ") + count + "\n");
        }
    }

    @Command(
            name = "resume",
            mixinStandardHelpOptions = true,
            description = "Make this demoted primary writable again, after a promotion that did not finish.")
    static final class Resume extends StandbyCommand {
        @Option(
                names = "--force",
                description = "Do not ask the other cluster, because it is lost. If it "
                        + "has become a primary, both accept writes.")
        private boolean force;

        Resume(Console console) {
            super(console);
        }

        @Override
        void run(ConnectedCluster here, Status own, Switchover switchover) {
            Switchover.requireKind(own.role(), Kind.DEMOTED, Kind.PRIMARY);
            if (!own.role().acceptsWrites()) {
                checkClusterId(own.role().peer().clusterId());
                switchover.resume(force ? Optional.empty() : Optional.of(connectToMillrace()), dryRun);
            }
            console.report(dryRun ? "this cluster would accept writes\n" : "this cluster accepts writes\n");
        }
    }
}
