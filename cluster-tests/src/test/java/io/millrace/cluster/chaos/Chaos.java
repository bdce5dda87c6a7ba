package io.millrace.cluster.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.cluster.ProcessCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.DoubleStream;

/** A chaos run on a cluster of three brokers under load. */
final class Chaos implements AutoCloseable {
    /** The exit code of {@code -XX:+ExitOnOutOfMemoryError}. */
    private static final int EXIT_OUT_OF_MEMORY = 3;

    private static final int BROKERS = 3;
    /**
     * How long after a fault ends a gap is still attributed to it, to allow for elections and leader discovery by
     * clients.
     */
    private static final long GRACE_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final double NOTABLE_GAP_MILLIS = 3_000;
    private static final long RESTART_AFTER_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The start or end of a fault. */
    private record Step(long atMillis, Fault fault, boolean begins) {}

    private record CompletedFault(Fault fault, long beginNanos, long endNanos) {}

    private final Path directory;
    private final List<Fault> plan;
    private final int partitions;
    private final int consumers;
    private final GroupMembers members;
    private final KafkaClients kafkaClients;
    private final long seed;
    /** Present after the start of a run with transactions. */
    private volatile Optional<Transfers> transfers = Optional.empty();
    /** Present after the start of a run with queues. */
    private volatile Optional<QueueLoad> queueLoad = Optional.empty();

    private final NetworkProxy network;
    private final ProcessCluster cluster;
    /** Present in a secure run. */
    private final Optional<Path> caFile;
    /** The four ports on which each broker listens, without the proxy. */
    private final List<List<Integer>> boundPorts = new ArrayList<>();

    /** The number of active faults that keep each broker killed or paused. */
    private final int[] kills = new int[BROKERS + 1];

    private final int[] pauses = new int[BROKERS + 1];
    private final long[] exitedNanos = new long[BROKERS + 1];
    private final Map<Fault, Long> beginNanos = new java.util.HashMap<>();
    private final List<CompletedFault> completed = new ArrayList<>();
    /** The number of unexpected broker exits, by exit code. */
    private final Map<Integer, Integer> exits = new TreeMap<>();

    private long startNanos;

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
        int[] ports = ProcessCluster.freePorts(2 * BROKERS);
        int[] bindPorts = Arrays.copyOfRange(ports, 0, BROKERS);
        int[] bindReplicationPorts = Arrays.copyOfRange(ports, BROKERS, ports.length);
        this.network = new NetworkProxy(bindPorts);
        int[] replicationPorts = new int[BROKERS];
        for (int id = 1; id <= BROKERS; id++) {
            replicationPorts[id - 1] = network.open(id, bindReplicationPorts[id - 1]);
        }
        IntFunction<String> settings = id ->
                """
                millrace.cluster { port = %d, bind-port = %d, replication-port = %d, bind-replication-port = %d }
                millrace.security.tls.reload-interval = 1 s
                akka.remote.artery.advanced.tcp.outbound-client-hostname = "%s"
                """
                        .formatted(
                                network.portOf(id),
                                bindPorts[id - 1],
                                replicationPorts[id - 1],
                                bindReplicationPorts[id - 1],
                                NetworkProxy.hostOf(id));
        this.cluster = secure
                ? ProcessCluster.secure(directory, BROKERS, settings)
                : new ProcessCluster(directory, BROKERS, settings);
        // Fast TLS needs C2. In a short run at a low rate, as in CI, compiling costs more than it saves.
        if (secure && !System.getenv().getOrDefault("MILLRACE_JAVA_OPTS", "").contains("TieredStopAtLevel")) {
            cluster.useOptimizingCompiler();
        }
        this.caFile = secure ? Optional.of(cluster.security().caFile()) : Optional.empty();
        for (int id = 1; id <= BROKERS; id++) {
            boundPorts.add(List.of(
                    cluster.clientPort(id), cluster.httpPort(id), bindPorts[id - 1], bindReplicationPorts[id - 1]));
        }
        this.members = new GroupMembers(directory, cluster.addresses(), caFile, seed);
        this.kafkaClients = new KafkaClients(directory, cluster.addresses(), caFile);
    }

    /**
     * Runs the fault plan and returns whether all checks passed.
     *
     * @param kafka whether Kafka's clients also produce and consume
     * @param transactions whether transactional clients also run
     * @param queues whether a share group, delayed messages and a route also run
     */
    boolean run(int recordsPerSecond, long millis, boolean kafka, boolean transactions, boolean queues)
            throws Exception {
        log("starting " + BROKERS + " brokers, with data and logs in " + directory);
        cluster.startAll();
        if (caFile.isPresent()) {
            LoadUser.create(cluster);
        }
        try (Load load = new Load(cluster.addresses(), caFile, partitions, BROKERS)) {
            if (queues) {
                queueLoad = Optional.of(new QueueLoad(cluster.addresses(), caFile));
                queueLoad.get().create(BROKERS);
            }
            if (transactions) {
                transfers = Optional.of(new Transfers(directory, cluster.addresses(), caFile, seed, kafka));
                transfers.get().start(BROKERS);
            }
            if (consumers > 0) {
                members.start(consumers, partitions);
            }
            if (kafka) {
                kafkaClients.start(BROKERS);
            }
            queueLoad.ifPresent(QueueLoad::start);
            transfers.ifPresent(Transfers::startInput); // last, so that it does not slow the start of the clients
            queueLoad.ifPresent(QueueLoad::awaitRunning);
            startNanos = System.nanoTime();
            load.start(recordsPerSecond);
            if (caFile.isPresent()) {
                // Before the first fault, because a broker that restarts would read the new files without a reload.
                load.awaitAcknowledged(1);
                CertificateRotation.run(cluster, boundPorts);
                log("rotated the certificates of all brokers; new handshakes on all ports show the new serial numbers");
                startNanos = System.nanoTime(); // the fault plan starts now
            }
            for (Step step : steps()) {
                superviseUntil(step.atMillis());
                if (step.begins()) {
                    begin(step.fault());
                } else {
                    end(step.fault());
                }
            }
            superviseUntil(millis);
            long faultsOverNanos = System.nanoTime();
            log("faults have ended; waiting for all brokers and partitions to recover");
            members.supervise(elapsedMillis(), false).forEach(this::log);
            if (transactions) {
                transfers.get().stopFaultsAndInput();
            }
            queueLoad.ifPresent(QueueLoad::stopInput);
            awaitRecovery(load); // this also ends every gap that a fault caused
            load.stop();
            awaitAgreement();
            if (consumers > 0) {
                members.awaitAll(load.sentByPartition());
            }
            List<String> problems = new ArrayList<>();
            if (kafka) {
                kafkaClients.finish().forEach(problem -> problems.add("KAFKA CLIENTS: " + problem));
            }
            if (transactions) {
                transfers.get().finish().forEach(problem -> problems.add("TRANSACTIONS: " + problem));
            }
            if (queues) {
                queueLoad.get().finish().forEach(problem -> problems.add("QUEUES: " + problem));
            }
            return report(load, faultsOverNanos, problems);
        }
    }

    private List<Step> steps() {
        List<Step> steps = new ArrayList<>();
        for (Fault fault : plan) {
            steps.add(new Step(fault.beginMillis(), fault, true));
            steps.add(new Step(fault.endMillis(), fault, false));
        }
        steps.sort(Comparator.comparingLong(Step::atMillis));
        return steps;
    }

    private long elapsedMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    }

    private void log(String what) {
        System.out.printf("%8.1f s  %s%n", startNanos == 0 ? 0 : elapsedMillis() / 1e3, what);
    }

    // Faults

    private void begin(Fault fault) throws IOException, InterruptedException {
        log(fault.toString());
        beginNanos.put(fault, System.nanoTime());
        int broker = fault.broker();
        switch (fault.kind()) {
            case KILL -> {
                if (kills[broker]++ == 0 && cluster.process(broker).isPresent()) {
                    cluster.kill(broker);
                }
            }
            case PAUSE -> {
                pauses[broker]++;
                cluster.pause(broker);
            }
            case PARTITION, ONE_WAY -> forLinks(fault, network::cut);
        }
    }

    private void end(Fault fault) throws IOException, InterruptedException {
        int broker = fault.broker();
        switch (fault.kind()) {
            case KILL -> {
                if (--kills[broker] == 0) {
                    cluster.start(broker);
                }
            }
            case PAUSE -> {
                if (--pauses[broker] == 0) {
                    cluster.resume(broker); // no effect if the broker was killed in the meantime
                }
            }
            case PARTITION, ONE_WAY -> forLinks(fault, (from, to) -> network.heal(from, to, fault.breaksConnections()));
        }
        completed.add(new CompletedFault(
                fault, Optional.ofNullable(beginNanos.get(fault)).orElseThrow(), System.nanoTime()));
        log("over: " + fault.kind() + " broker " + broker);
    }

    private interface LinkChange {
        void of(int from, int to);
    }

    private static void forLinks(Fault fault, LinkChange change) {
        for (int inside : fault.brokers()) {
            for (int outside = 1; outside <= BROKERS; outside++) {
                if (!fault.brokers().contains(outside)) {
                    change.of(inside, outside);
                    if (fault.kind() == Fault.Kind.PARTITION) {
                        change.of(outside, inside);
                    }
                }
            }
        }
    }

    // Supervision

    private void superviseUntil(long millis) throws IOException, InterruptedException {
        while (elapsedMillis() < millis) {
            supervise();
            if (consumers > 0) {
                members.supervise(elapsedMillis(), true).forEach(this::log);
            }
            if (transfers.isPresent()) {
                transfers.get().supervise(elapsedMillis(), true).forEach(this::log);
            }
            Thread.sleep(Math.max(1, Math.min(100, millis - elapsedMillis())));
        }
    }

    /** Restarts any broker that has exited on its own, as a process supervisor would. */
    private void supervise() throws IOException {
        for (int broker = 1; broker <= BROKERS; broker++) {
            Optional<Process> process = cluster.process(broker);
            if (kills[broker] > 0 || process.isEmpty() || process.get().isAlive()) {
                exitedNanos[broker] = 0;
            } else if (exitedNanos[broker] == 0) {
                exitedNanos[broker] = System.nanoTime();
                int exit = process.get().exitValue();
                exits.merge(exit, 1, Integer::sum);
                log("broker " + broker + " exited unexpectedly with exit code " + exit);
            } else if (System.nanoTime() - exitedNanos[broker] > RESTART_AFTER_NANOS) {
                exitedNanos[broker] = 0;
                cluster.start(broker);
            }
        }
    }

    private void awaitRecovery(Load load) throws IOException {
        for (int broker = 1; broker <= BROKERS; broker++) {
            int awaited = broker;
            ProcessCluster.await("broker " + broker + " is ready", () -> {
                try {
                    supervise();
                } catch (IOException e) {
                    throw new java.io.UncheckedIOException(e);
                }
                return cluster.get(awaited, "/ready")
                        .map(response -> response.statusCode() == 200)
                        .orElse(false);
            });
        }
        List<Integer> before = load.acknowledgedByPartition();
        for (int partition = 0; partition < partitions; partition++) {
            int awaited = partition;
            ProcessCluster.await(
                    "partition " + partition + " acknowledges records again",
                    () -> load.acknowledgedByPartition().get(awaited) > before.get(awaited));
        }
    }

    /** Waits until every replica has its leader's whole log on disk. */
    private void awaitAgreement() {
        for (int partition = 0; partition < partitions; partition++) {
            int awaited = partition;
            ProcessCluster.await("the replicas of partition " + partition + " agree", () -> cluster.partition(
                            1, Load.topic(), awaited)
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
            boolean same = replica.path("state").asText().equals("RUNNING")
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
        load.gapsAtLeast(NOTABLE_GAP_MILLIS, startNanos, faultsOverNanos)
                .forEach((partition, gaps) -> gaps.forEach(gap -> System.out.printf(
                        "%8.1f s  partition %d acknowledged nothing for %.0f ms%n",
                        (gap.fromNanos() - startNanos) / 1e9, partition, gap.millis())));
        System.out.println();
        System.out.printf("%-10s %6s %18s %18s%n", "fault", "count", "gap p50, ms", "gap max, ms");
        Map<Fault.Kind, List<Double>> gaps = new EnumMap<>(Fault.Kind.class);
        for (CompletedFault each : completed) {
            gaps.computeIfAbsent(each.fault().kind(), kind -> new ArrayList<>())
                    .add(load.longestGapMillis(each.beginNanos(), each.endNanos() + GRACE_PERIOD_NANOS));
        }
        gaps.forEach((kind, all) -> System.out.printf(
                "%-10s %6d %18.0f %18.0f%n", kind, all.size(), percentile(all, 0.5), percentile(all, 1)));
        System.out.println(
                "(a gap is the longest time in which some partition acknowledged nothing, during or shortly after"
                        + " the fault; overlapping faults share it)");
        System.out.printf(
                "longest gap overall            %10.0f ms%n", load.longestGapMillis(startNanos, faultsOverNanos));
        System.out.printf("restarts after removal         %10d%n", countRestartsAfterRemoval());
        System.out.printf("unexpected exits               %10s%n", exits.isEmpty() ? "none" : exits);
        System.out.printf("sent                           %10d%n", load.sent());
        System.out.printf("acknowledged                   %10d%n", load.acknowledged());
        System.out.printf(
                "failed sends                   %10s%n", load.failures().isEmpty() ? "none" : load.failures());
        System.out.printf("read back                      %10d%n", records);
        System.out.printf("read but not acknowledged      %10d%n", unacknowledged);
        System.out.printf("duplicates                     %10d%n", duplicates);
        boolean group = consumers == 0 || members.report(load.sentByPartition());
        if (problems > 0 || !group) {
            System.out.println("VERDICT: BROKEN, in " + problems + " partitions" + (group ? "" : ", and in the group"));
        } else if (!clientProblems.isEmpty()) {
            System.out.println("VERDICT: BROKEN, " + clientProblems.size()
                    + " problems with Kafka's clients, transactions or queues");
            return false;
        } else if (exits.containsKey(EXIT_OUT_OF_MEMORY)) {
            System.out.println("VERDICT: BROKEN, a broker ran out of memory");
            return false;
        } else {
            System.out.println("VERDICT: nothing acknowledged was lost, changed or reordered"
                    + (consumers > 0 ? "; all records were handled, and none again after its commit" : "")
                    + (transfers.isPresent() ? "; every transfer was applied exactly once" : "")
                    + (queueLoad.isPresent() ? "; the queue, the delays and the route kept their guarantees" : ""));
        }
        return problems == 0 && group;
    }

    static double percentile(List<Double> values, double share) {
        double[] sorted =
                values.stream().flatMapToDouble(DoubleStream::of).sorted().toArray();
        return sorted[(int) Math.ceil(share * sorted.length) - 1];
    }

    /** Returns how many times a broker restarted because the cluster had removed it. */
    private long countRestartsAfterRemoval() throws IOException {
        long count = 0;
        for (int broker = 1; broker <= BROKERS; broker++) {
            try (var lines = Files.lines(cluster.outputOf(broker))) {
                count += lines.filter(line -> line.contains("; restarting in ")).count();
            }
        }
        return count;
    }

    @Override
    public void close() throws IOException {
        members.close();
        kafkaClients.close();
        transfers.ifPresent(Transfers::close);
        queueLoad.ifPresent(QueueLoad::close);
        cluster.close();
        network.close();
    }
}
