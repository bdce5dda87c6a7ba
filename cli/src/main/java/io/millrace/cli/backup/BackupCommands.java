package io.millrace.cli.backup;

import io.millrace.cli.security.QuotaCommands;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ShutdownHooks;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyException;
import io.millrace.copy.backup.BackupDirectory;
import io.millrace.copy.backup.BackupRun;
import io.millrace.copy.backup.Manifest;
import io.millrace.copy.backup.Manifest.Chunk;
import io.millrace.copy.backup.Manifest.RestorePoint;
import io.millrace.copy.backup.Manifest.SavedLog;
import io.millrace.copy.backup.Manifest.SavedTopic;
import io.millrace.copy.backup.PrunePlan;
import io.millrace.copy.backup.RestoreJournal;
import io.millrace.copy.backup.RestoreRun;
import io.millrace.copy.backup.TransferProgress;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.io.Closeable;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code millrace backup} commands. */
@Command(
        name = "backup",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Back up a running cluster, and restore it.")
public final class BackupCommands extends CommandGroup {
    /** How long an interrupted command waits for the store. */
    private static final long ABORT_TIMEOUT_SECONDS = 5;

    private static final String LOCATION = "Backup directory, file:///directory or s3://bucket/prefix.";

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new BackupCommands())
                .addSubcommand(new Create(console))
                .addSubcommand(new ListPoints(console))
                .addSubcommand(new Verify(console))
                .addSubcommand(new Restore(console))
                .addSubcommand(new Prune(console));
    }

    /** Handles SIGINT or SIGTERM, so that the next command need not wait for the lock. */
    private static void abort(BackupDirectory directory) {
        FutureTask<Boolean> release = new FutureTask<>(() -> {
            directory.abort();
            return true;
        });
        Thread.startVirtualThread(release);
        try {
            release.get(ABORT_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException | InterruptedException e) {
            // The lock expires, like that of a killed command.
        }
    }

    /** A command that copies records. */
    abstract static class TransferCommand extends ClientCommand {
        @Option(
                names = "--throttle",
                paramLabel = "RATE",
                converter = QuotaCommands.RateConverter.class,
                description =
                        "Copy at most this many uncompressed bytes per second, such as 20MiB. Default: no" + " limit.")
        private long bytesPerSecond = Long.MAX_VALUE;

        TransferCommand(Console console) {
            super(console);
        }

        @Override
        protected final void run(MillraceClient client) {
            // The listings of other users silently omit what they may not see.
            if (!client.call(SecurityServiceGrpc.getGetIdentityMethod(), GetIdentityRequest.getDefaultInstance())
                    .getSuperUser()) {
                throw new CliException("only a super user can create or restore a backup; check `millrace whoami`");
            }
            transfer(client, new TransferProgress(console, bytesPerSecond));
        }

        abstract void transfer(MillraceClient client, TransferProgress progress);
    }

    @Command(
            name = "create",
            mixinStandardHelpOptions = true,
            description = "Add a restore point to a backup. Copies only new records, and resumes an interrupted run.")
    static final class Create extends TransferCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(names = "--to", required = true, paramLabel = "DIR|URL", description = LOCATION)
        private String location;

        @Option(
                names = "--commit-pause",
                converter = ConnectionOptions.DurationConverter.class,
                paramLabel = "TIME",
                description = "The backup briefly pauses transaction commits, so that it contains only whole"
                        + " transactions. This is the time limit of that pause, up to 30s. Default: 5s.")
        private Duration commitPause = Duration.ofSeconds(5);

        @Option(
                names = "--allow-partial-transactions",
                description = "Do not pause transaction commits. The restore point can then contain only a part of a"
                        + " transaction.")
        private boolean allowPartialTransactions;

        Create(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (commitPause.compareTo(Duration.ofSeconds(30)) > 0) {
                throw usageError("--commit-pause is " + commitPause.toMillis() + " ms, but must be at most 30s");
            }
        }

        @Override
        void transfer(MillraceClient client, TransferProgress progress) {
            try (BackupDirectory directory = BackupDirectory.at(location)) {
                Duration pause = allowPartialTransactions ? Duration.ZERO : commitPause;
                BackupRun run = new BackupRun(client, directory, console, progress, pause);
                ShutdownHooks.run(() -> abort(directory), () -> {
                    int point = run.run();
                    console.report("created restore point " + point + " in " + directory.url() + "; copied "
                            + progress.total() + "\n");
                    if (!run.failedTopics().isEmpty()) {
                        throw new CliException("restore point " + point + " lacks the topics "
                                + String.join(", ", run.failedTopics())
                                + ", but has all others. Fix the causes, and repeat the command");
                    }
                });
            } catch (IOException e) {
                throw new CliException("cannot write the backup: " + reason(e)
                        + ". Earlier restore points are unchanged. Fix the cause, and repeat the command to resume");
            }
        }
    }

    /** The options that select a restore point. */
    static final class Source {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(names = "--from", required = true, paramLabel = "DIR|URL", description = LOCATION)
        private String location;

        @Option(
                names = "--point",
                paramLabel = "N",
                description = "Number of the restore point, as printed by 'backup list'. Default: the latest.")
        private @Nullable Integer point;

        RestorePoint open(BackupDirectory directory, Console console) throws IOException {
            Manifest manifest = directory.readManifest();
            int latest = manifest.latest();
            int number = point == null ? latest : point;
            if (latest == 0) {
                throw new CliException("the backup is incomplete; finish it with `millrace backup create`");
            } else if (point == null && manifest.unfinished()) {
                throw new CliException(
                        "the latest run is incomplete; finish it with `millrace backup create`, or use the"
                                + " last complete one with --point " + latest);
            } else if (number <= manifest.pruned() || number > latest) {
                throw new CliException("--point is " + number + ", but the backup has the points "
                        + (manifest.pruned() + 1) + " to " + latest);
            }
            RestorePoint found = directory.readPoint(manifest.point(number));
            console.report("restore point " + number + " of " + latest + ", from cluster " + manifest.clusterId()
                    + " at " + Instant.ofEpochMilli(found.startedMillis()) + "\n");
            console.warn(found.warnings());
            return found;
        }

        /** Checks the hashes of the topic's files, and returns the number of records in them. */
        long verify(BackupDirectory directory, SavedTopic topic) throws IOException {
            long records = 0;
            for (SavedLog log : topic.partitions()) {
                for (Chunk chunk : log.chunks()) {
                    try {
                        directory.verify(chunk.file());
                    } catch (CopyException e) {
                        throw new CliException("topic " + topic.name() + ": " + e.getMessage());
                    }
                    records += chunk.records();
                }
            }
            return records;
        }
    }

    @Command(
            name = "verify",
            mixinStandardHelpOptions = true,
            description = "Check that a restore point is complete and undamaged. Needs no cluster.")
    static final class Verify implements Runnable {
        @Mixin
        private final Source source = new Source();

        private final Console console;

        Verify(Console console) {
            this.console = console;
        }

        @Override
        public void run() {
            try (BackupDirectory directory = BackupDirectory.at(source.location)) {
                RestorePoint point = source.open(directory, console);
                directory.verify(point.state());
                if (point.schemas() != null) {
                    directory.verify(point.schemas());
                }
                for (SavedTopic topic : point.topics()) {
                    console.report(topic.name() + ": " + Text.records(source.verify(directory, topic)) + "\n");
                }
                console.report("the restore point is intact\n");
            } catch (IOException e) {
                throw unreadable(e);
            }
        }
    }

    @Command(
            name = "restore",
            mixinStandardHelpOptions = true,
            description = "Verify a restore point, and recreate its topics and state. Overwrites nothing.")
    static final class Restore extends TransferCommand {
        @Mixin
        private final Source source = new Source();

        @Option(
                names = "--topic",
                paramLabel = "TOPIC",
                description = "Restore only this topic and its state, without users, ACLs and quotas. Repeatable.")
        private Set<String> names = new LinkedHashSet<>();

        @Option(
                names = "--until",
                paramLabel = "TIME",
                description = "Restore up to this time, such as 2026-11-21T08:30:00Z. Each partition ends before its"
                        + " first record with a later timestamp.")
        private @Nullable String until;

        @Option(
                names = "--allow-partial-transactions",
                description = "Accept that --until may restore only some of the records of a transaction.")
        private boolean allowPartialTransactions;

        @Option(
                names = "--replication-factor",
                paramLabel = "N",
                description = "Replication factor of all restored topics. Default: as in the backup, but at most one"
                        + " per broker.")
        private int replicationFactor;

        @Option(names = "--skip-security", description = "Do not restore users, ACLs and quotas.")
        private boolean skipSecurity;

        @Option(
                names = "--merge-users",
                description = "Give the saved rights to existing users of the same name, and the existing rights to"
                        + " saved users.")
        private boolean mergeUsers;

        @Option(names = "--skip-schemas", description = "Do not restore the schema registry.")
        private boolean skipSchemas;

        @Option(
                names = "--apply-retention",
                description = "Apply retention limits even if they delete restored records at once.")
        private boolean applyRetention;

        @Option(
                names = "--offset-gap",
                paramLabel = "N",
                description = "Offsets to skip, so that new records do not reuse those of records that the backup"
                        + " lacks. Default: one billion, plus 100,000 for each second since the latest run.")
        private @Nullable Long offsetGap;

        private long untilMillis;

        Restore(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (replicationFactor < 0) {
                throw usageError("--replication-factor is " + replicationFactor + ", but must be positive");
            } else if (offsetGap != null && (offsetGap < 0 || offsetGap > OffsetGaps.SIZE_MAX)) {
                throw usageError("--offset-gap is " + offsetGap + ", but must be from 0 to " + OffsetGaps.SIZE_MAX);
            }
            try {
                untilMillis =
                        until == null ? Long.MAX_VALUE : Instant.parse(until).toEpochMilli();
            } catch (DateTimeException | ArithmeticException e) {
                throw usageError("invalid --until '" + until + "': expected a time such as 2026-11-21T08:30:00Z", e);
            }
        }

        @Override
        void transfer(MillraceClient client, TransferProgress progress) {
            var options = new RestoreRun.Options(
                    names.isEmpty(),
                    names.isEmpty() && !skipSecurity,
                    mergeUsers,
                    untilMillis,
                    replicationFactor,
                    applyRetention,
                    Optional.ofNullable(offsetGap));

            try (BackupDirectory directory = BackupDirectory.at(source.location)) {
                RestorePoint point = source.open(directory, console);
                if (until != null && point.transactional() && !allowPartialTransactions) {
                    throw new CliException("the cluster used transactions, and --until can restore a part of one;"
                            + " choose an earlier --point, or add --allow-partial-transactions");
                }
                List<SavedTopic> topics = names.isEmpty()
                        ? point.topics()
                        : names.stream().map(name -> find(point, name)).toList();
                String identity = List.of(
                                point.startedMillis(), point.state().sha256(), new TreeSet<>(names), untilMillis)
                        .toString();
                RestoreRun restore = new RestoreRun(
                        client, directory, console, progress, options, new RestoreJournal(client, identity));
                restore.check(topics, point.state());
                if (until != null) {
                    console.warn(List.of("--until can split transactions, and cut off the output of work that groups,"
                            + " routes and the scheduler have recorded as done"));
                }
                restore.run(topics, point, skipSchemas ? null : point.schemas());
                console.report("restored " + Text.count(topics.size(), "topic", "topics") + " with " + progress.total()
                        + "\n");
            } catch (IOException e) {
                throw unreadable(e);
            }
        }

        private static SavedTopic find(RestorePoint point, String name) {
            return point.topics().stream()
                    .filter(topic -> topic.name().equals(name))
                    .findFirst()
                    .orElseThrow(() -> new CliException("the restore point has no topic " + name
                            + "; if it was deleted, choose an earlier --point"));
        }
    }

    @Command(name = "list", mixinStandardHelpOptions = true, description = "List the restore points. Needs no cluster.")
    static final class ListPoints implements Runnable {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(names = "--from", required = true, paramLabel = "DIR|URL", description = LOCATION)
        private String location;

        private final Console console;

        ListPoints(Console console) {
            this.console = console;
        }

        @Override
        public void run() {
            try (BackupDirectory directory = BackupDirectory.at(location)) {
                Manifest manifest = directory.readManifest();
                for (int number = manifest.pruned() + 1; number <= manifest.latest(); number++) {
                    RestorePoint point = directory.readPoint(manifest.point(number));
                    console.print("restore point " + number + " at " + Instant.ofEpochMilli(point.startedMillis())
                            + ": " + Text.count(point.topics().size(), "topic", "topics") + "\n");
                }
                console.warn(manifest.unfinished() ? List.of("the latest run is incomplete") : List.of());
            } catch (IOException e) {
                throw unreadable(e);
            }
        }
    }

    @Command(
            name = "prune",
            mixinStandardHelpOptions = true,
            description = "Verify the restore points to keep, and delete older ones and unused files. Keeps the latest"
                    + " point. Needs no cluster.")
    static final class Prune implements Runnable {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(names = "--from", required = true, paramLabel = "DIR|URL", description = LOCATION)
        private String location;

        @Option(names = "--keep", paramLabel = "N", description = "Keep the N latest points, whatever their age.")
        private @Nullable Integer keep;

        @Option(
                names = "--older-than",
                converter = ConnectionOptions.DurationConverter.class,
                paramLabel = "TIME",
                description = "Delete only points that are older than this, such as 30d.")
        private @Nullable Duration age;

        @Option(names = "--dry-run", description = "Only report what would be deleted.")
        private boolean dryRun;

        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @CommandLine.Spec
        private CommandLine.Model.CommandSpec spec;

        private final Console console;

        Prune(Console console) {
            this.console = console;
        }

        @Override
        public void run() {
            if (keep == null ? age == null : keep < 1) {
                throw new CommandLine.ParameterException(
                        spec.commandLine(), "expected a positive --keep, --older-than, or both");
            } else if (age != null
                    && spec.findOption("--older-than")
                            .originalStringValues()
                            .get(0)
                            .matches("\\d+")) {
                // Other options read a plain number as seconds. Here, that mistake would delete backups.
                throw new CommandLine.ParameterException(spec.commandLine(), "--older-than needs a unit, such as 30d");
            }
            OptionalLong before =
                    age == null ? OptionalLong.empty() : OptionalLong.of(System.currentTimeMillis() - age.toMillis());
            try (BackupDirectory directory = BackupDirectory.at(location)) {
                directory.readManifest(); // Leaves no lock in a directory that is not a backup.
                ShutdownHooks.run(() -> abort(directory), () -> prune(directory, before));
            } catch (IOException e) {
                throw new CliException("cannot prune the backup: " + reason(e) + ". Fix the cause, and repeat it");
            }
        }

        private void prune(BackupDirectory directory, OptionalLong before) throws IOException {
            Closeable lock = dryRun ? () -> {} : directory.lock();
            try (lock) {
                PrunePlan plan = PrunePlan.of(directory, keep == null ? 1 : keep, before);
                if (!dryRun) {
                    plan.apply(directory);
                }
                console.report((dryRun ? "would delete " : "deleted ")
                        + Text.count(plan.points(), "restore point", "restore points")
                        + " and " + Text.count(plan.garbage().size(), "file", "files") + ", leaving "
                        + Text.count(plan.remaining().points().size(), "point", "points") + "\n");
            }
        }
    }

    private static CliException unreadable(IOException e) {
        return new CliException("cannot read the backup: " + reason(e));
    }

    /** The message of most subclasses is only a path. */
    private static String reason(IOException e) {
        return e.getClass() == IOException.class ? String.valueOf(e.getMessage()) : e.toString();
    }
}
