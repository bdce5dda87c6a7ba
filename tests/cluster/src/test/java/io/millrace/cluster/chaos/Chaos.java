package io.millrace.cluster.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.chaos.audit.Audit;
import io.millrace.cluster.chaos.audit.Availability;
import io.millrace.cluster.workload.GroupMembers;
import io.millrace.cluster.workload.Load;
import io.millrace.cluster.workload.LoadUser;
import io.millrace.cluster.workload.Transfers;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** A chaos run with a high rate of writes, and with clients in processes of their own that are killed and paused. */
final class Chaos implements AutoCloseable {
    private static final int BROKERS = FaultyCluster.BROKERS;

    private final Path directory;
    private final List<Fault> plan;
    private final int partitions;
    private final int consumers;
    private final GroupMembers members;
    private final FaultyCluster faults;
    private final ProcessCluster cluster;
    private final long seed;
    /** Present after the start of a run with transactions. */
    private volatile Optional<Transfers> transfers = Optional.empty();

    /** Present in a secure run. */
    private final Optional<Path> caFile;

    private int spacing = 1;
    private boolean hasMachines;

    /**
     * Prepares a run.
     *
     * @param partitions the number of partitions of the topic
     * @param consumers the number of consumers in one group, which are also killed and stopped; may be 0
     * @param seed determines the faults of consumers and workers
     * @param secure whether the brokers use security, and get new certificates before the first fault
     */
    Chaos(Path directory, List<Fault> plan, int partitions, int consumers, long seed, boolean secure)
            throws IOException {
        this.directory = directory;
        this.plan = plan;
        this.partitions = partitions;
        this.consumers = consumers;
        this.seed = seed;
        this.faults = new FaultyCluster(directory, BROKERS, secure, "millrace.security.tls.reload-interval = 1 s");
        this.cluster = faults.brokers();
        // Fast TLS needs C2. In a short run at a low rate, as in CI, compiling costs more than it saves.
        if (secure && !System.getenv().getOrDefault("MILLRACE_JAVA_OPTS", "").contains("TieredStopAtLevel")) {
            cluster.useOptimizingCompiler();
        }
        this.caFile = secure ? Optional.of(cluster.security().caFile()) : Optional.empty();

        this.members = new GroupMembers(directory, cluster.addresses(), caFile, seed);
    }

    /** Gives each broker its own disks and clock. Call this before {@link #run} if the plan has such faults. */
    void useMachines() throws IOException {
        faults.useMachines();
        hasMachines = true;
    }

    /** Multiplies the intervals of the clients' faults and bursts. Restarting JVMs takes most of a small machine. */
    void setSpacing(int spacing) {
        this.spacing = spacing;
    }

    /**
     * Runs the fault plan and returns whether all checks passed.
     *
     * @param gapMillisMax the longest allowed outage; see {@link Availability}
     * @param kafka whether the transactional clients include Kafka's
     * @param transactions whether transactional clients also run
     *
     */
    boolean run(int recordsPerSecond, long millis, long gapMillisMax, boolean kafka, boolean transactions)
            throws Exception {
        log("starting " + BROKERS + " brokers, with data and logs in " + directory);
        cluster.startAll();
        if (caFile.isPresent()) {
            LoadUser.create(cluster);
        }
        try (Load load = new Load(cluster.addresses(), caFile, partitions, BROKERS)) {

            if (transactions) {
                transfers = Optional.of(new Transfers(directory, cluster.addresses(), caFile, seed, kafka));
                transfers.get().setInterval(Duration.ofNanos(spacing * Transfers.INTERVAL_NANOS));
                transfers.get().setFaultSpacing(spacing);
                transfers.get().start(BROKERS);
            }
            if (consumers > 0) {
                members.setFaultSpacing(spacing);
                members.start(consumers, partitions);
            }

            transfers.ifPresent(Transfers::startInput); // last, so that it does not slow the start of the clients
            faults.startClock();
            load.start(recordsPerSecond);
            if (caFile.isPresent()) {
                // Before the first fault, because a broker that restarts would read the new files without a reload.
                load.awaitAcknowledged(1);
                CertificateRotation.run(
                        cluster,
                        IntStream.rangeClosed(1, BROKERS)
                                .mapToObj(faults.proxied::boundPorts)
                                .toList());
                log("rotated the certificates of all brokers; new handshakes on all ports show the new serial numbers");
                faults.startClock(); // the fault plan starts now
            }
            if (hasMachines) {
                faults.operator.startRequests(caFile.isPresent());
            }
            faults.inject(plan, millis, this::superviseClients);
            long faultsOverNanos = System.nanoTime();

            members.supervise(faults.elapsedMillis(), false).forEach(this::log);
            if (transactions) {
                transfers.get().stopFaultsAndInput();
            }

            double outageMillis;
            try {
                faults.awaitRecovery(load); // this also ends every gap that a fault caused
            } finally {
                outageMillis = faults.reportAvailability(load, recordsPerSecond);
            }
            load.stop();
            awaitAgreement();

            if (consumers > 0) {
                members.awaitAll(load.sentByPartition());
            }
            List<String> problems = new ArrayList<>(faults.problems());
            faults.operator.finish().forEach(problem -> problems.add("OPERATOR: " + problem));

            if (transactions) {
                transfers.get().finish().forEach(problem -> problems.add("TRANSACTIONS: " + problem));
            }
            boolean passed = report(load, faultsOverNanos, problems);
            if (outageMillis > gapMillisMax) {
                System.out.printf(
                        "VERDICT: BROKEN, unavailable for %.1f s with a connected majority; --max-gap is %d s%n",
                        outageMillis / 1e3, gapMillisMax / 1_000);
                return false;
            }
            return passed;
        }
    }

    private void superviseClients() throws IOException, InterruptedException {
        if (consumers > 0) {
            members.supervise(faults.elapsedMillis(), true).forEach(this::log);
        }
        if (transfers.isPresent()) {
            transfers.get().supervise(faults.elapsedMillis(), true).forEach(this::log);
        }
    }

    private void log(String what) {
        faults.log(what);
    }

    /** Waits until every replica has its leader's whole log on disk. */
    private void awaitAgreement() {
        for (int partition = 0; partition < partitions; partition++) {
            int awaited = partition;
            Await.until(
                    "the replicas of partition " + partition + " agree",
                    () -> cluster.partition(1, Load.topic(), awaited)
                            .map(Chaos::agree)
                            .orElse(false));
        }
    }

    private static boolean agree(JsonNode page) {
        JsonNode leader = page.path("replicas").path(page.path("leader").asText());
        if (leader.isMissingNode()) {
            return false;
        }
        int agreeing = 0;
        for (JsonNode replica : page.path("replicas")) {
            boolean same = replica.path("state").asText().matches("RUNNING|PASSIVE")
                    && replica.path("durableIndex").asLong()
                            == leader.path("lastIndex").asLong()
                    && replica.path("highWatermark").asLong()
                            == leader.path("highWatermark").asLong();
            agreeing += same ? 1 : 0;
        }
        return agreeing == BROKERS;
    }

    // Report

    private boolean report(Load load, long faultsOverNanos, List<String> clientProblems) throws IOException {
        clientProblems.stream().limit(20).forEach(this::log);
        int problems = 0;
        int records = 0;
        int duplicates = 0;
        int unacknowledged = 0;
        for (int partition = 0; partition < partitions; partition++) {
            Audit.Findings found = load.audit(partition);
            records += found.records();
            duplicates += found.duplicates();
            unacknowledged += found.unacknowledged();
            if (!found.isOk()) {
                problems++;
                log("PARTITION " + partition + ": " + found.lost() + " lost, " + found.changed() + " changed, "
                        + found.reordered() + " reordered, " + found.duplicates() + " duplicated");
                found.problems().forEach(problem -> log("  " + problem));
            }
        }
        faults.reportGaps(load, faultsOverNanos);
        System.out.printf("sent                           %10d%n", load.sent());
        System.out.printf("acknowledged                   %10d%n", load.acknowledged());
        System.out.printf(
                "failed sends, by error code    %10s%n", load.failures().isEmpty() ? "none" : load.failures());
        System.out.printf("read back                      %10d%n", records);
        System.out.printf("read but not acknowledged      %10d%n", unacknowledged);
        System.out.printf("duplicates                     %10d%n", duplicates);
        boolean group = consumers == 0 || members.report(load.sentByPartition());
        if (problems > 0 || !group) {
            System.out.println("VERDICT: BROKEN, in " + problems + " partitions" + (group ? "" : ", and in the group"));
        } else if (!clientProblems.isEmpty()) {
            System.out.println("VERDICT: BROKEN, " + clientProblems.size() + " problems with brokers or transactions");
            for (int broker = 1; broker <= BROKERS; broker++) { // CI keeps only what a run prints.
                cluster.log(broker)
                        .lines()
                        .filter(line ->
                                line.contains(" ERROR ") || line.matches("[a-z.]+\\.\\w+(Exception|Error)\\b.*"))
                        .limit(10)
                        .forEach(System.out::println);
            }
            return false;
        } else {
            System.out.println("VERDICT: nothing acknowledged was lost, changed or reordered"
                    + (consumers > 0 ? "; all records were handled, and none again after its commit" : "")
                    + (transfers.isPresent() ? "; every transfer was applied exactly once" : ""));
        }
        return problems == 0 && group;
    }

    @Override
    public void close() throws IOException {
        members.close();
        transfers.ifPresent(Transfers::close);
        faults.close();
    }
}
