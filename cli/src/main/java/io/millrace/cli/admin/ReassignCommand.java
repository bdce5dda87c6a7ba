package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.PartitionDestination;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.TopicReplication;
import java.util.List;
import java.util.Locale;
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
                "Move a partition to other brokers, change a topic's replication factor, or list the reassignments in"
                        + " progress. Producers and consumers keep running.")
final class ReassignCommand extends ClientCommand {
    private static final int VERIFY_ATTEMPTS = 6;

    @Parameters(
            arity = "0..1",
            paramLabel = "TOPIC[:PARTITION]",
            description = "The partition to move, for example orders:0, or the topic for --replication-factor."
                    + " Omit it to list the reassignments in progress.")
    private @Nullable String subject;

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
    protected void validate() {
        long actions = Stream.of(!to.isEmpty(), cancel, replicationFactor != null)
                .filter(present -> present)
                .count();
        if (actions != (subject == null ? 0 : 1)) {
            throw usageError(
                    "expected TOPIC:PARTITION with --to or --cancel, TOPIC with --replication-factor, or no arguments");
        }
    }

    @Override
    protected void run(MillraceClient client) {
        if (subject == null) {
            console.print(table(list(client)));
        } else if (replicationFactor != null) {
            changeReplicationFactor(client, subject, replicationFactor);
        } else {
            reassign(client, parsePartition(subject));
        }
    }

    private void changeReplicationFactor(MillraceClient client, String topic, int replicas) {
        var change = TopicReplication.newBuilder().setTopic(topic).setReplicationFactor(replicas);
        start(client, ReassignPartitionsRequest.newBuilder().setTopic(change));
        if (!dryRun
                && !noWait
                && awaitCompletion(client, partition -> partition.topic().equals(topic))) {
            requireDone(() -> client.admin().describeTopic(topic).partitions().stream()
                    .flatMap(partition -> problemWith(topic, partition, replicas).stream())
                    .findFirst());
            console.print("reassignment of " + topic + " is complete\n");
        }
    }

    private void reassign(MillraceClient client, TopicPartition moved) {
        var destination = PartitionDestination.newBuilder()
                .setTopic(moved.topic())
                .setPartition(moved.partition())
                .addAllBrokers(to);
        start(client, ReassignPartitionsRequest.newBuilder().addPartitions(destination));
        if (!dryRun && !noWait && awaitCompletion(client, moved::equals)) {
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

    private void start(MillraceClient client, ReassignPartitionsRequest.Builder request) {
        request.setDryRun(dryRun).setReplace(replace);
        ReassignmentPrinter.print(
                console, client.call(AdminServiceGrpc.getReassignPartitionsMethod(), request.build()), dryRun);
    }

    private static List<Reassignment> list(MillraceClient client) {
        return client.call(AdminServiceGrpc.getListReassignmentsMethod(), ListReassignmentsRequest.getDefaultInstance())
                .getReassignmentsList();
    }

    /** Verifies the result, because another operator may have cancelled or replaced the reassignment. */
    private static void requireDone(Supplier<Optional<String>> check) {
        Optional<String> problem = Optional.empty();
        for (int attempt = 0; attempt < VERIFY_ATTEMPTS; attempt++) {
            problem = check.get();
            if (problem.isEmpty()) {
                return;
            }
            pause("interrupted"); // the responding broker's metadata may be stale
        }
        throw new CliException(problem.orElseThrow());
    }

    static Optional<String> problemWith(TopicPartition moved, List<Integer> expected, List<Integer> replicas) {
        return replicas.equals(expected)
                ? Optional.empty()
                : Optional.of(moved + " is on brokers " + ReassignmentPrinter.ids(replicas) + " instead of "
                        + ReassignmentPrinter.ids(expected) + ": the reassignment was cancelled or replaced");
    }

    private static Optional<String> problemWith(
            String topic, TopicDescription.PartitionDescription partition, int replicas) {
        return partition.replicas().size() == replicas
                ? Optional.empty()
                : Optional.of(new TopicPartition(topic, partition.partition()) + " is on brokers "
                        + ReassignmentPrinter.ids(partition.replicas()) + ", but should have "
                        + Text.count(replicas, "replica", "replicas") + ": its reassignment was cancelled or replaced");
    }

    /**
     * Waits until the matching reassignments have finished. Returns false without waiting further if a cancellation is
     * blocked, as when the partition has no leader to apply it.
     */
    private boolean awaitCompletion(MillraceClient client, Predicate<TopicPartition> moved) {
        BlockedReasonFilter notice = new BlockedReasonFilter();
        while (true) {
            Optional<Reassignment> inProgress = list(client).stream()
                    .filter(it -> moved.test(new TopicPartition(it.getTopic(), it.getPartition())))
                    .findFirst();
            if (inProgress.isEmpty()) {
                return true;
            }
            Optional<String> newReason = notice.update(inProgress.get().getBlockedReason());
            newReason.ifPresent(
                    blockedReason -> console.err()
                            .println(
                                    "millrace: " + blockedReason
                                            + (cancel
                                                    ? "; not waiting for the cancellation to finish"
                                                    : "; run 'millrace cluster status' for details, or use --cancel to cancel the reassignment")));
            if (cancel && newReason.isPresent()) {
                return false;
            }
            pause("interrupted; the reassignment continues in the background");
        }
    }

    static String table(List<Reassignment> inProgress) {
        if (inProgress.isEmpty()) {
            return "no reassignments in progress\n";
        }
        Table table = new Table("PARTITION", "FROM", "TO", "CAUSE", "BLOCKED BY");
        inProgress.forEach(entry -> table.row(
                Text.partition(entry.getTopic(), entry.getPartition()),
                ReassignmentPrinter.ids(entry.getReplicasList()),
                ReassignmentPrinter.ids(entry.getTargetList()),
                entry.getCause().name().toLowerCase(Locale.ROOT),
                entry.getBlockedReason().isEmpty() ? "-" : entry.getBlockedReason()));
        return table.toString();
    }
}
