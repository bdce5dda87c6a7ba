package io.millrace.broker.offline;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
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
            "Form a new cluster from the surviving brokers after a majority of the metadata voters is permanently lost.",
            "If only partitions have lost their majority, run 'millrace cluster recover' instead."
                    + " Stop all brokers, and read docs/guides/recovery.md first."
                    + " Without --confirm, the command only prints its plan."
        })
final class RecoverCommand implements Callable<Integer> {
    private final PrintStream out;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--data-dir", required = true, paramLabel = "DIR", description = "This survivor's data directory.")
    private Path dataDir;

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

    @Option(names = "--confirm", paramLabel = "CODE", description = "Apply the plan whose dry run printed this code.")
    private @Nullable String confirmation;

    RecoverCommand(PrintStream out) {
        this.out = out;
    }

    @Override
    public Integer call() throws IOException {
        try (DataDirectory directory = DataDirectory.openForRecovery(dataDir)) {
            if (Files.exists(directory.recoveryIntent())) {
                out.println("An interrupted recovery must be completed first. Its original reports apply.");
                recover(directory, read(directory.recoveryIntent(), RecoveryRequest.class), true);
            } else if (reportFile != null) {
                if (Files.exists(reportFile)) {
                    throw new ToolException(reportFile + " already exists; delete it or choose another name");
                }
                RecoveryExecutor.writePrivateFile(reportFile, SurvivorReport.of(directory));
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
        Set<SurvivorReport> survivors = new HashSet<>();
        for (Path report : reports) {
            survivors.add(read(report, SurvivorReport.class));
        }
        survivors.add(SurvivorReport.of(directory));
        return new RecoveryRequest(
                survivors.stream()
                        .sorted(Comparator.comparingInt(SurvivorReport::brokerId))
                        .toList(),
                false);
    }

    private void recover(DataDirectory directory, RecoveryRequest request, boolean resumed) throws IOException {
        RecoveryPlan plan = RecoveryPlan.of(request);
        String code = plan.code();
        if (confirmation == null) {
            print(plan);
            out.println(
                    "\nThis was a dry run. To apply it, repeat the command on every survivor with --confirm " + code);
            return;
        } else if (!confirmation.equals(code)) {
            throw new ToolException(
                    "the code " + confirmation + " does not match this plan, so nothing was changed. The data"
                            + " or the reports differ from the dry run; repeat it without --confirm");
        } else if (!resumed) {
            RecoveryExecutor.begin(directory, request);
        }
        RecoveryExecutor.apply(directory, plan);
        out.println("Broker " + directory.brokerId() + " now belongs to cluster "
                + plan.cluster().clusterId() + ".");
        out.println("When all of the survivors " + plan.survivors() + " are recovered, start them, and run"
                + " 'millrace cluster recover'.");
        out.println("Then start the lost brokers with empty data directories, and restart all clients.");
    }

    private void print(RecoveryPlan plan) {
        Set<Integer> lost = new TreeSet<>(plan.metadata().brokers().keySet());
        lost.removeAll(plan.survivors());
        SurvivorReport source = plan.source();
        out.println("Cluster:   " + plan.cluster().clusterId() + " replaces "
                + source.cluster().clusterId());
        out.println("Survivors: " + plan.survivors() + "; their metadata logs move to "
                + RecoveryExecutor.setAsideName(plan));
        out.println("Lost:      " + lost + "; their data directories can never join the new cluster");
        out.println("Metadata:  from broker " + source.brokerId()
                + "; changes to topics, settings, users and ACLs after entry "
                + source.last().index() + " are lost");
    }

    private static <T> T read(Path file, Class<T> type) throws IOException {
        try {
            return RecoveryRequest.JSON.readValue(Files.readAllBytes(file), type);
        } catch (JsonProcessingException e) {
            throw new ToolException(
                    file + " is damaged or was not written by 'millrace recover': " + e.getOriginalMessage());
        }
    }
}
