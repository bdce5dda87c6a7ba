package io.millrace.broker.recovery;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.millrace.broker.recovery.RecoveryPlan.Action;
import io.millrace.broker.recovery.RecoveryPlan.PartitionPlan;
import io.millrace.controller.metadata.TieringRules;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.partition.producer.OpenTransaction;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.tiering.ObjectKeys;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code millrace recover}. */
@Command(
        name = "recover",
        sortOptions = false,
        description = {
            "Form a new cluster from the surviving brokers after a majority of replicas is permanently lost.",
            "This can lose acknowledged records. Stop all brokers, and read docs/guides/recovery.md first."
                    + " Without --confirm, the command only prints its plan."
        })
final class RecoverCommand implements Callable<Integer> {
    private final PrintStream out;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--data-dir", required = true, paramLabel = "DIR", description = "This survivor's data directory.")
    private Path dataDir;

    @Option(names = "--all", description = "Recover every partition that has lost its majority.")
    private boolean all;

    @Option(
            names = "--partition",
            split = ",",
            paramLabel = "TOPIC[:N]",
            description = "Recover these topics or partitions, even if they seem to have a majority.")
    private List<String> partitions = new ArrayList<>();

    @Option(
            names = "--write-report",
            paramLabel = "FILE",
            description = "Only describe this directory in a new file, for the other survivors.")
    private @Nullable Path reportFile;

    @Option(
            names = "--reports",
            arity = "1..*",
            paramLabel = "FILE",
            description = "The reports of all survivors. Every other broker counts as lost.")
    private List<Path> reports = new ArrayList<>();

    @Option(
            names = "--offset-gap",
            paramLabel = "N",
            defaultValue = "1000000000",
            description = "Offsets to skip, so that new records do not reuse those of lost records."
                    + " Default: ${DEFAULT-VALUE}.")
    private int offsetGap;

    @Option(names = "--allow-empty", description = "Accept that partitions without an intact replica become empty.")
    private boolean allowEmpty;

    @Option(names = "--confirm", paramLabel = "CODE", description = "Apply the plan whose dry run printed this code.")
    private @Nullable String confirmation;

    RecoverCommand(PrintStream out) {
        this.out = out;
    }

    @Override
    public Integer call() throws IOException {
        try (DataDirectory directory = DataDirectory.openForRecovery(dataDir)) {
            if (Files.exists(directory.recoveryIntent())) {
                out.println("An interrupted recovery must be completed first. Its original options apply.");
                recover(directory, read(directory.recoveryIntent(), RecoveryRequest.class), true);
            } else if (reportFile != null) {
                write(reportFile, SurvivorReport.of(directory));
                out.println("Wrote " + reportFile + ". Keep it private: it contains the users' password hashes.");
            } else if (isAlreadyApplied(directory)) {
                out.println("This directory is already recovered.");
            } else {
                recover(directory, newRequest(directory), false);
            }
        }
        return 0;
    }

    private boolean isAlreadyApplied(DataDirectory directory) {
        return directory
                .cluster()
                .map(ClusterRecord::identity)
                .filter(cluster -> !cluster.replacedClusterIds().isEmpty()
                        && RecoveryRequest.codeOf(cluster.clusterId()).equals(confirmation))
                .isPresent();
    }

    private RecoveryRequest newRequest(DataDirectory directory) throws IOException {
        if (!all && partitions.isEmpty()) {
            throw new ToolException("choose what to recover with --all or --partition");
        } else if (offsetGap < 0) {
            throw new ToolException("--offset-gap is " + offsetGap + "; it must not be negative");
        }
        Set<SurvivorReport> survivors = new HashSet<>();
        for (Path report : reports) {
            survivors.add(read(report, SurvivorReport.class));
        }
        survivors.add(SurvivorReport.of(directory));
        return new RecoveryRequest(
                survivors.stream()
                        .sorted(Comparator.comparingInt(SurvivorReport::brokerId))
                        .toList(),
                all,
                new TreeSet<>(partitions),
                offsetGap);
    }

    private void recover(DataDirectory directory, RecoveryRequest request, boolean resumed) throws IOException {
        RecoveryPlan plan = RecoveryPlanner.plan(request);
        String code = RecoveryRequest.codeOf(plan.cluster().clusterId());
        long empty = plan.count(Action.EMPTY);
        if (confirmation == null) {
            print(request, plan);
            out.println("\nThis was a dry run. To apply it, repeat the command on every survivor with"
                    + (empty > 0 ? " --allow-empty" : "") + " --confirm " + code);
            return;
        } else if (!confirmation.equals(code)) {
            throw new ToolException(
                    "the code " + confirmation + " does not match this plan, so nothing was changed. The data,"
                            + " the reports or the options differ from the dry run; repeat it without --confirm");
        } else if (!resumed) {
            if (empty > 0 && !allowEmpty) {
                throw new ToolException(empty + " partitions have no intact replica and would lose all records. Add the"
                        + " --reports of other survivors, choose others with --partition,"
                        + " or accept it with --allow-empty");
            }
            Path temporary = dataDir.resolve("recovery.tmp");
            Files.deleteIfExists(temporary);
            write(temporary, request);
            Files.move(temporary, directory.recoveryIntent(), StandardCopyOption.ATOMIC_MOVE);
        }
        FileStorage.in(dataDir).syncDirectory();
        new RecoveryExecutor(directory, plan).apply();
        printTransactions(plan);
        out.println("Broker " + directory.brokerId() + " now belongs to cluster "
                + plan.cluster().clusterId() + ".");
        out.println("When all of the survivors " + plan.setAside().keySet() + " are recovered, start them.");
        out.println("Then start the lost brokers with empty data directories, and restart all clients.");
    }

    private void print(RecoveryRequest request, RecoveryPlan plan) {
        Set<Integer> lost = new TreeSet<>(plan.metadata().brokers().keySet());
        lost.removeAll(plan.setAside().keySet());
        SurvivorReport source = plan.metadataSource();
        out.println("Cluster:   " + plan.cluster().clusterId() + " replaces "
                + source.cluster().clusterId());
        out.println("Survivors: " + plan.setAside().keySet());
        out.println("Lost:      " + lost + "; their data directories can never join the new cluster");
        out.println("Metadata:  from broker " + source.brokerId()
                + "; changes to topics, settings, users and ACLs after entry "
                + source.log(SurvivorReport.METADATA).last().index() + " are lost\n");
        out.println("KEEP       " + plan.count(Action.KEEP) + " partitions that still have a majority");
        Map<String, TopicMetadata> tiered = new TreeMap<>();
        for (PartitionPlan partition : plan.partitions()) {
            plan.metadata()
                    .topic(partition.source().topic())
                    .filter(topic -> partition.isForced() && TieringRules.isTiered(topic))
                    .ifPresent(topic -> tiered.put(topic.name(), topic));
            if (partition.action() != Action.KEEP) {
                out.printf(
                        "%-10s %s:%s %s%n",
                        partition.action(),
                        partition.source().topic(),
                        partition.source().partition(),
                        describe(
                                partition, tiered.containsKey(partition.source().topic())));
            }
        }
        printTransactions(plan);
        tiered.forEach((name, topic) -> out.printf(
                "TIERED     %s keeps its uploaded records in the store. To attach them after the recovery:%n"
                        + "           millrace topic restore --as %s-restored --from REMOTE_STORAGE_URL/%s%n",
                name, name, ObjectKeys.topicDirectory(source.cluster().clusterId(), name, topic.id(), topic.uuid())));
        for (SurvivorReport survivor : request.survivors()) {
            String where = " on broker " + survivor.brokerId();
            survivor.damaged()
                    .forEach(group ->
                            out.println("DAMAGED    " + group + where + " is not used; see 'millrace log verify'"));
            plan.setAside()
                    .getOrDefault(survivor.brokerId(), Set.of())
                    .forEach(group -> out.println(
                            "SET ASIDE  " + group + where + " moves to " + RecoveryExecutor.setAsideName(plan)));
        }
        out.println(
                """

                The survivors cannot know how much the lost brokers had acknowledged. In addition:
                - Records that were never acknowledged may become visible, in place of acknowledged ones.
                - Recent transactions may not be atomic: those with an uncertain outcome are aborted.
                - Groups, queues, routes and the scheduler may repeat recent work.""");
    }

    private void printTransactions(RecoveryPlan plan) {
        for (PartitionPlan partition : plan.partitions()) {
            for (OpenTransaction open : partition.log().open()) {
                TransactionOutcomes.Outcome outcome = plan.transactions().of(partition, open);
                String reason =
                        switch (outcome) {
                            case COMMIT -> "was committed";
                            case ABORT -> "has an uncertain outcome, and may be committed in other partitions";
                            case OPEN -> "is left to its coordinator, or aborted after the start if that is RESET";
                        };
                out.printf(
                        "%-10s %s:%s offsets %s to %s: the transaction of producer %s %s%n",
                        outcome,
                        partition.source().topic(),
                        partition.source().partition(),
                        open.firstOffset(),
                        open.lastOffset(),
                        open.producerId(),
                        reason);
            }
        }
    }

    private static String describe(PartitionPlan partition, boolean isTiered) {
        if (!partition.isForced()) {
            return "has no majority and was not chosen, so it remains without a leader";
        } else if (partition.action() == Action.RESET) {
            return "forgets its transactional ids; restarted producers get new producer ids";
        }
        OfflineLog.Summary log = partition.log();
        String lost = isTiered ? "are lost unless they were uploaded" : "are lost";
        String loss = partition.action() == Action.EMPTY
                ? "has no intact replica: ALL records " + lost + ", and its groups, queues and routes must be reset"
                : "from broker " + partition.source().brokerId() + ": any records from offset " + log.endOffset()
                        + " on " + lost
                        + (log.newestMillis() > 0
                                ? " (newest kept: " + Instant.ofEpochMilli(log.newestMillis()) + ")"
                                : "");
        return loss + "; continues at offset " + (log.endOffset() + partition.offsetGap());
    }

    private static <T> T read(Path file, Class<T> type) throws IOException {
        try {
            return RecoveryRequest.JSON.readValue(Files.readAllBytes(file), type);
        } catch (JsonProcessingException e) {
            throw new ToolException(
                    file + " is damaged or was not written by 'millrace recover': " + e.getOriginalMessage());
        }
    }

    private static void write(Path file, Object value) throws IOException {
        if (Files.exists(file)) {
            throw new ToolException(file + " already exists; delete it or choose another name");
        }
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.write(
                file, RecoveryRequest.JSON.writeValueAsBytes(value), StandardOpenOption.WRITE, StandardOpenOption.SYNC);
    }
}
