package io.millrace.cli.admin;

import io.millrace.cli.support.Text;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.PartitionReassignment;
import io.millrace.client.admin.TopicDescription;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace topic reassign} command. */
@Command(
        name = "reassign",
        mixinStandardHelpOptions = true,
        description =
                "Move a partition to other brokers, change a topic's replication factor, or list the reassignments in" + " progress. Producers and consumers keep running.")
final class ReassignCommand extends ClientCommand {
    private static final int LOOKS_AT_END = 6;

    @Parameters(
            arity = "0..1",
            paramLabel = "TOPIC[:PARTITION]",
            description = "The partition to move, for example orders:0, or the topic for --replication-factor." + " Omit it to list the reassignments in progress.")
    private @Nullable String named;

    @Option(
            names = "--to",
            split = ",",
            paramLabel = "BROKER",
            description = "Comma-separated ids of the target brokers, preferred leader first.")
    private List<Integer> to = List.of();

    @Option(
            names = "--replication-factor",
            paramLabel = "N",
            description =
                    "New number of replicas for every partition of the topic. The brokers are chosen automatically.")
    private @Nullable Integer replicationFactor;

    @Option(names = "--cancel", description = "Cancel the partition's reassignment in progress.")
    private boolean cancel;

    @Option(names = "--replace", description = "Replace a reassignment that is already in progress.")
    private boolean replace;

    @Option(names = "--dry-run", description = "Show the planned reassignments without starting them.")
    private boolean dryRun;

    @Option(names = "--no-wait", description = "Return immediately instead of waiting for the reassignment to finish.")
    private boolean noWait;

    ReassignCommand(Console console) {
        super(console);
    }

    @Override
    protected void check() {
        long wishes = Stream.of(!to.isEmpty(), cancel, replicationFactor != null)
                .filter(given -> given)
                .count();
        if (wishes != (named == null ? 0 : 1)) {
            throw wrongUsage(
                    "expected TOPIC:PARTITION with --to or --cancel, TOPIC with --replication-factor, or no arguments");
        }
    }

    @Override
    protected void run(MillraceClient client) {
        if (named == null) {
            console.print(table(client.admin().listReassignments()));
        } else if (replicationFactor != null) {
            resize(client, named, replicationFactor);
        } else {
            reassign(client, parsed(named));
        }
    }

    private void resize(MillraceClient client, String topic, int replicas) {
        MovePrinter.print(console, client.admin().setReplicationFactor(topic, replicas, dryRun, replace), dryRun);
        if (!dryRun && !noWait && isOver(client, partition -> partition.topic().equals(topic))) {
            requireDone(() -> client.admin().describeTopic(topic).partitions().stream()
                    .flatMap(partition -> problemWith(topic, partition, replicas).stream())
                    .findFirst());
            console.print("reassignment of " + topic + " is complete\n");
        }
    }

    private void reassign(MillraceClient client, TopicPartition moved) {
        MovePrinter.print(console, client.admin().reassignPartitions(Map.of(moved, to), dryRun, replace), dryRun);
        if (!dryRun && !noWait && isOver(client, moved::equals)) {
            if (!cancel) {
                requireDone(() -> problemWith(
                        moved,
                        to,
                        client.admin()
                                .describeTopic(moved.topic())
                                .partitions()
                                .get(moved.partition())
                                .replicas()));
            }
            console.print("reassignment of " + moved + (cancel ? " is cancelled\n" : " is complete\n"));
        }
    }

    /** Verifies the result, because another operator may have cancelled or replaced the reassignment. */
    private static void requireDone(Supplier<Optional<String>> look) {
        Optional<String> problem = Optional.empty();
        for (int looks = 0; looks < LOOKS_AT_END; looks++) {
            problem = look.get();
            if (problem.isEmpty()) {
                return;
            }
            pause("interrupted"); // the responding broker's metadata may be stale
        }
        throw new CliException(problem.orElseThrow());
    }

    static Optional<String> problemWith(TopicPartition moved, List<Integer> wanted, List<Integer> replicas) {
        return replicas.equals(wanted)
                ? Optional.empty()
                : Optional.of(moved + " is on brokers " + MovePrinter.ids(replicas) + " instead of " + MovePrinter.ids(wanted) + ": the reassignment was cancelled or replaced");
    }

    private static Optional<String> problemWith(
            String topic, TopicDescription.PartitionDescription partition, int replicas) {
        return partition.replicas().size() == replicas
                ? Optional.empty()
                : Optional.of(new TopicPartition(topic, partition.partition()) + " is on brokers " + MovePrinter.ids(partition.replicas()) + ", but should have " + Text.count(replicas, "replica", "replicas") + ": its reassignment was cancelled or replaced");
    }

    /**
     * Waits until the matching reassignments have finished. Returns false without waiting further if a cancellation is
     * blocked, as when the partition has no leader to apply it.
     */
    private boolean isOver(MillraceClient client, Predicate<TopicPartition> moved) {
        WaitingNotice notice = new WaitingNotice();
        while (true) {
            Optional<PartitionReassignment> open = client.admin().listReassignments().stream()
                    .filter(one -> moved.test(one.partition()))
                    .findFirst();
            if (open.isEmpty()) {
                return true;
            }
            Optional<String> news = notice.look(open.get().blockedReason());
            news.ifPresent(blockedReason -> console.err()
                    .println("millrace: " + blockedReason
                            + (cancel
                                    ? "; not waiting for the cancellation to finish"
                                    : "; run 'millrace cluster status' for details, or use --cancel to cancel the reassignment")));
            if (cancel && news.isPresent()) {
                return false;
            }
            pause("interrupted; the reassignment continues in the background");
        }
    }

    private TopicPartition parsed(String text) {
        int colon = text.lastIndexOf(':');
        try {
            return new TopicPartition(
                    text.substring(0, Math.max(0, colon)), Integer.parseInt(text.substring(colon + 1)));
        } catch (IllegalArgumentException e) {
            throw wrongUsage("invalid partition '" + text + "': expected TOPIC:PARTITION, for example orders:0", e);
        }
    }

    static String table(List<PartitionReassignment> open) {
        if (open.isEmpty()) {
            return "no reassignments in progress\n";
        }
        Table table = new Table("PARTITION", "ON", "TO", "CAUSE", "BLOCKED BY");
        open.forEach(move -> table.row(
                move.partition(),
                MovePrinter.ids(move.replicas()),
                MovePrinter.ids(move.target()),
                move.cause().name().toLowerCase(Locale.ROOT),
                move.blockedReason().isEmpty() ? "-" : move.blockedReason()));
        return table.toString();
    }
}
