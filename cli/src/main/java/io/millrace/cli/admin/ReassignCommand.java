package io.millrace.cli.admin;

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

/** {@code millrace topic reassign}. */
@Command(
        name = "reassign",
        mixinStandardHelpOptions = true,
        description =
                "Move a partition to other brokers, give all partitions of a topic more or fewer replicas, or show what is"
                        + " under way. Producers and consumers go on.")
final class ReassignCommand extends ClientCommand {
    private static final int LOOKS_AT_END = 6;

    @Parameters(
            arity = "0..1",
            paramLabel = "TOPIC[:PARTITION]",
            description = "Such as orders:0; with --replication-factor a topic. None: show all that are under way.")
    private @Nullable String named;

    @Option(
            names = "--to",
            split = ",",
            paramLabel = "BROKER",
            description = "The brokers that shall hold it, separated by commas, the preferred leader first.")
    private List<Integer> to = List.of();

    @Option(
            names = "--replication-factor",
            paramLabel = "N",
            description =
                    "How many replicas each partition of the topic shall have, on brokers that the cluster chooses.")
    private @Nullable Integer replicationFactor;

    @Option(names = "--cancel", description = "Undo what is under way.")
    private boolean cancel;

    @Option(names = "--replace", description = "Also if it is under way to other brokers, which is given up then.")
    private boolean replace;

    @Option(names = "--dry-run", description = "Only show what would be moved.")
    private boolean dryRun;

    @Option(names = "--no-wait", description = "Do not wait until it is there.")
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
                    "either TOPIC:PARTITION with --to or --cancel, or TOPIC with --replication-factor, or nothing of that");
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
            console.print("the partitions of " + topic + " are where they shall be\n");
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
            console.print(moved + " is where it shall be\n");
        }
    }

    /** Somebody else may have cancelled or replaced the move. */
    private static void requireDone(Supplier<Optional<String>> look) {
        Optional<String> problem = Optional.empty();
        for (int looks = 0; looks < LOOKS_AT_END; looks++) {
            problem = look.get();
            if (problem.isEmpty()) {
                return;
            }
            pause("interrupted"); // who was asked may not know it yet
        }
        throw new CliException(problem.orElseThrow());
    }

    static Optional<String> problemWith(TopicPartition moved, List<Integer> wanted, List<Integer> replicas) {
        return replicas.equals(wanted)
                ? Optional.empty()
                : Optional.of(moved + " is on brokers " + MovePrinter.ids(replicas) + ", not on "
                        + MovePrinter.ids(wanted) + ": this move was cancelled or replaced by another");
    }

    private static Optional<String> problemWith(
            String topic, TopicDescription.PartitionDescription partition, int replicas) {
        return partition.replicas().size() == replicas
                ? Optional.empty()
                : Optional.of(new TopicPartition(topic, partition.partition()) + " is on brokers "
                        + MovePrinter.ids(partition.replicas()) + ", not on " + replicas
                        + ": its move was cancelled or replaced by another");
    }

    /** Waits until it is; unless it is only to be undone, and nobody leads it who could say so. */
    private boolean isOver(MillraceClient client, Predicate<TopicPartition> moved) {
        WaitingNotice notice = new WaitingNotice();
        while (true) {
            Optional<PartitionReassignment> open = client.admin().listReassignments().stream()
                    .filter(one -> moved.test(one.partition()))
                    .findFirst();
            if (open.isEmpty()) {
                return true;
            }
            Optional<String> news = notice.look(open.get().waitsFor());
            news.ifPresent(waitsFor -> console.err()
                    .println("millrace: " + waitsFor
                            + (cancel
                                    ? "; that the move is undone is not waited for"
                                    : "; 'millrace cluster status' says what is wrong, --cancel undoes the move")));
            if (cancel && news.isPresent()) {
                return false;
            }
            pause("interrupted; the move goes on");
        }
    }

    private TopicPartition parsed(String text) {
        int colon = text.lastIndexOf(':');
        try {
            return new TopicPartition(
                    text.substring(0, Math.max(0, colon)), Integer.parseInt(text.substring(colon + 1)));
        } catch (IllegalArgumentException e) {
            throw wrongUsage("'" + text + "' is not TOPIC:PARTITION, such as orders:0", e);
        }
    }

    static String table(List<PartitionReassignment> open) {
        if (open.isEmpty()) {
            return "nothing is under way\n";
        }
        Table table = new Table("PARTITION", "ON", "TO", "CAUSE", "WAITS FOR");
        open.forEach(move -> table.row(
                move.partition(),
                MovePrinter.ids(move.replicas()),
                MovePrinter.ids(move.target()),
                move.cause().name().toLowerCase(Locale.ROOT),
                move.waitsFor().isEmpty() ? "-" : move.waitsFor()));
        return table.toString();
    }
}
