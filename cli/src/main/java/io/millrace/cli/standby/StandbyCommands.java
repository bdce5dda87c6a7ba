package io.millrace.cli.standby;

import io.millrace.cli.mirror.MirrorOptions;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.client.admin.recovery.StandbyAdmin.Status;
import io.millrace.copy.standby.ClusterPair;
import io.millrace.copy.standby.Copier;
import io.millrace.copy.standby.Failback;
import io.millrace.copy.standby.Failover;
import io.millrace.copy.standby.Promotion;
import io.millrace.protocol.standby.ClusterRole;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code millrace standby} commands.  */
@Command(
        name = "standby",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Keep a copy of a cluster, and switch between the two.")
public final class StandbyCommands extends CommandGroup {

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new StandbyCommands())
                .addSubcommand(new StartCommand(console))
                .addSubcommand(new StatusCommand(console))
                .addSubcommand(new Promote(console))
                .addSubcommand(new FailoverCommand(console))
                .addSubcommand(new FailbackCommand(console))
                .addSubcommand(new ReplayCommand(console))
                .addSubcommand(new Resume(console));
    }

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
    static final class StartCommand extends StandbyCommand {

        @Mixin
        private final MirrorOptions options = new MirrorOptions();

        @Option(
                names = "--wait",
                description = "For a service: never exit, and copy whenever this cluster is a standby.")
        private boolean waits;

        @Option(
                names = "--recopy",
                paramLabel = "TOPIC",
                description = "Delete the copy of this topic, and copy it again. Can be repeated.")
        private Set<String> recopy = new HashSet<>();

        StartCommand(Console console) {
            super(console);
        }

        @Override
        MirrorOptions selection() {
            return options;
        }

        @Override
        void run(ClusterPair pair, Status own) {
            new Copier(pair, waits, recopy).run(dryRun);
        }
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
        MirrorOptions selection() {
            return options;
        }

        @Override
        void run(ClusterPair pair, Status own) {
            new Promotion(pair, dryRun).run(ignoresProblems);
        }
    }

    @Command(
            name = "failover",
            mixinStandardHelpOptions = true,
            description = {
                "Make this standby the primary, without the old one.",
                "",
                "It returns to the newest complete checkpoint, so each transaction is whole or absent. "
                        + "Records that were not copied yet are missing. The old primary accepts writes "
                        + "until this command, a running copier or a failback reaches it."
            })
    static final class FailoverCommand extends StandbyCommand {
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

        @Option(
                names = "--keep-all",
                description = "Keep all copied records instead of returning to the checkpoint. Transactions can"
                        + " then be incomplete.")
        private boolean keepsAll;

        @Option(
                names = "--export",
                paramLabel = "FILE",
                description = "A new file for the discarded records, if there are any. Default:"
                        + " failover-CLUSTER-EPOCH.jsonl.")
        private @Nullable Path file;

        FailoverCommand(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (offsetGap < 1 || offsetGap > ClusterRole.OFFSET_GAP_MAX) {
                throw usageError("--offset-gap must be from 1 to " + ClusterRole.OFFSET_GAP_MAX);
            }
        }

        @Override
        void run(ClusterPair pair, Status own) {
            Path export = file != null
                    ? file
                    : Path.of("failover-" + own.clusterId() + "-" + own.role().epoch() + ".jsonl");
            new Failover(pair, offsetGap, dropped, keepsAll, new ExportFile(export, console)).run(dryRun);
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
    static final class FailbackCommand extends StandbyCommand {
        @Option(
                names = "--export",
                paramLabel = "FILE",
                description =
                        "A new file for what only this cluster has; see 'standby replay'. Required if there is any.")
        private @Nullable Path file;

        FailbackCommand(Console console) {
            super(console);
        }

        @Override
        void run(ClusterPair pair, Status own) {
            new Failback(pair, Optional.ofNullable(file).map(it -> new ExportFile(it, console)), dryRun).run();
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
        void run(ClusterPair pair, Status own) {
            new Promotion(pair, dryRun).undo(force);
        }
    }
}
