package io.millrace.cluster.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.chaos.audit.Audit;
import io.millrace.cluster.chaos.audit.Availability;
import io.millrace.cluster.chaos.audit.Availability.Outage;
import io.millrace.cluster.chaos.audit.Gaps.Gap;
import io.millrace.cluster.proxy.NetworkProxy;
import io.millrace.cluster.proxy.ProxiedCluster;
import io.millrace.cluster.workload.GroupMembers;
import io.millrace.cluster.workload.KafkaClients;
import io.millrace.cluster.workload.Load;
import io.millrace.cluster.workload.LoadUser;
import io.millrace.cluster.workload.QueueLoad;
import io.millrace.cluster.workload.TieredLoad;
import io.millrace.cluster.workload.Transfers;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/** A chaos run on a cluster of three brokers under load. */
final class Chaos implements AutoCloseable {
    /** An outage of this length must show in some broker's health. */
    private static final double UNREPORTED_MILLIS_MAX = 15_000;

    private static final int BROKERS = 3;

    /** The broker whose resources are sampled. A restart would hide a leak. */
    static final int SAMPLED_BROKER = 1;

    /**
     * How long after a fault ends a gap is still attributed to it, to allow for elections and leader discovery by
     * clients.
     */
    private static final long GRACE_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A gap counts as unavailability if it exceeds a producer's send interval by this much. */
    private static final double GAP_MILLIS_MIN = 250;

    private static final int OUTAGES_LISTED = 5;
    /** How long before an outage a fault may have ended to be listed with it. */
    private static final long LOOKBACK_NANOS = TimeUnit.SECONDS.toNanos(15);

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
    /** Present in a run with tiered storage. */
    private volatile Optional<TieredLoad> tiered = Optional.empty();

    private volatile Optional<ResourceUsage> resources = Optional.empty();
    /** Present in a run with faults of disks and clocks. */
    private volatile Optional<Machines> machines = Optional.empty();

    private final OperatorLoad operator;
    /** The brokers whose data disk hangs, fails or is full, with that fault. */
    private final Map<Integer, Fault.Kind> diskFaults = new TreeMap<>();
    /** The problems of the brokers themselves. */
    private final List<String> brokerProblems = new ArrayList<>();

    private final ProxiedCluster proxied;
    private final NetworkProxy network;
    private final ProcessCluster cluster;
    /** Present in a secure run. */
    private final Optional<Path> caFile;

    private final Availability availability = new Availability(BROKERS);
    /** The brokers that have opened their HTTP port since they were last killed. A broker's own restart is ignored. */
    private final Set<Integer> started = new HashSet<>();
    /** The brokers whose current process is paused. */
    private final Set<Integer> paused = new HashSet<>();

    /** The number of active faults that keep each broker killed or paused. */
    private final int[] kills = new int[BROKERS + 1];

    private final int[] pauses = new int[BROKERS + 1];
    private final long[] exitedNanos = new long[BROKERS + 1];
    private final Map<Fault, Long> beginNanos = new java.util.HashMap<>();
    private final List<CompletedFault> completed = new ArrayList<>();
    /** The number of unexpected broker exits, by exit code. */
    private final Map<Integer, Integer> exits = new TreeMap<>();

    private long startNanos;
    private int spacing = 1;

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
        this.proxied =
                new ProxiedCluster(directory, BROKERS, secure, id -> "millrace.security.tls.reload-interval = 1 s");
        this.network = proxied.network();
        this.cluster = proxied.brokers();
        // Fast TLS needs C2. In a short run at a low rate, as in CI, compiling costs more than it saves.
        if (secure && !System.getenv().getOrDefault("MILLRACE_JAVA_OPTS", "").contains("TieredStopAtLevel")) {
            cluster.useOptimizingCompiler();
        }
        this.caFile = secure ? Optional.of(cluster.security().caFile()) : Optional.empty();
        this.operator = new OperatorLoad(cluster, BROKERS);
        this.members = new GroupMembers(directory, cluster.addresses(), caFile, seed);
        this.kafkaClients = new KafkaClients(directory, cluster.addresses(), caFile);
    }

    /** Starts an object store for all topics. Call this before {@link #run} if the plan has store outages. */
    void useTieredStorage() throws IOException {
        log("starting SeaweedFS");
        tiered = Optional.of(new TieredLoad(directory, cluster, seed));
    }

    /** Gives each broker its own disks and clock. Call this before {@link #run} if the plan has such faults. */
    void useMachines() throws IOException {
        machines = Optional.of(new Machines(directory, cluster, BROKERS));
    }

    /** Multiplies the intervals of the clients' faults and bursts. Restarting JVMs takes most of a small machine. */
    void setSpacing(int spacing) {
        this.spacing = spacing;
    }

    void sampleResources() {
        // With the defaults, these would take days to fill, and their growth would hide a leak.
        cluster.addEnvironment(Map.of(
                "MILLRACE_SEGMENT_SIZE",
                "128 KiB",
                "MILLRACE_PARTITION_CACHE_SIZE",
                "64 KiB",
                "MILLRACE_REMOTE_STORAGE_CACHE_SIZE",
                "16 MiB"));
        resources = Optional.of(new ResourceUsage(cluster, SAMPLED_BROKER, directory));
    }

    /**
     * Runs the fault plan and returns whether all checks passed.
     *
     * @param gapMillisMax the longest allowed outage; see {@link Availability}
     * @param kafka whether Kafka's clients also produce and consume
     * @param transactions whether transactional clients also run
     * @param queues whether a share group, delayed messages and a route also run
     */
    boolean run(
            int recordsPerSecond, long millis, long gapMillisMax, boolean kafka, boolean transactions, boolean queues)
            throws Exception {
        log("starting " + BROKERS + " brokers, with data and logs in " + directory);
        cluster.startAll();
        if (caFile.isPresent()) {
            LoadUser.create(cluster);
        }
        try (Load load = new Load(cluster.addresses(), caFile, partitions, BROKERS)) {
            if (queues) {
                queueLoad = Optional.of(new QueueLoad(cluster.addresses(), caFile));
                queueLoad.get().setInterval(QueueLoad.INTERVAL.multipliedBy(spacing));
                queueLoad.get().create(BROKERS);
                queueLoad.get().prioritize();
            }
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
            if (kafka) {
                kafkaClients.start(BROKERS);
            }
            queueLoad.ifPresent(QueueLoad::start);
            transfers.ifPresent(Transfers::startInput); // last, so that it does not slow the start of the clients
            queueLoad.ifPresent(QueueLoad::awaitRunning);
            tiered.ifPresent(TieredLoad::start);
            startNanos = System.nanoTime();
            load.start(recordsPerSecond);
            if (caFile.isPresent()) {
                // Before the first fault, because a broker that restarts would read the new files without a reload.
                load.awaitAcknowledged(1);
                CertificateRotation.run(
                        cluster,
                        IntStream.rangeClosed(1, BROKERS)
                                .mapToObj(proxied::boundPorts)
                                .toList());
                log("rotated the certificates of all brokers; new handshakes on all ports show the new serial numbers");
                startNanos = System.nanoTime(); // the fault plan starts now
            }
            resources.ifPresent(usage -> usage.start(millis));
            operator.watchHealth();
            machines.ifPresent(any -> operator.startRequests(caFile.isPresent()));
            for (Step step : steps()) {
                superviseUntil(step.atMillis());
                if (step.begins()) {
                    begin(step.fault());
                } else {
                    end(step.fault());
                }
                observe();
            }
            superviseUntil(millis);
            long faultsOverNanos = System.nanoTime();
            log("faults have ended; waiting for all brokers and partitions to recover");
            members.supervise(elapsedMillis(), false).forEach(this::log);
            if (transactions) {
                transfers.get().stopFaultsAndInput();
            }
            queueLoad.ifPresent(QueueLoad::stopInput);
            double outageMillis;
            try {
                awaitRecovery(load); // this also ends every gap that a fault caused
            } finally {
                outageMillis = reportAvailability(load, GAP_MILLIS_MIN + 1e3 * partitions / recordsPerSecond);
            }
            load.stop();
            awaitAgreement();
            resources.ifPresent(ResourceUsage::print);
            if (tiered.isPresent()) {
                tiered.get().awaitUploads();
            }
            if (consumers > 0) {
                members.awaitAll(load.sentByPartition());
            }
            List<String> problems = new ArrayList<>(brokerProblems);
            operator.finish().forEach(problem -> problems.add("OPERATOR: " + problem));
            if (kafka) {
                kafkaClients.finish().forEach(problem -> problems.add("KAFKA CLIENTS: " + problem));
            }
            if (transactions) {
                transfers.get().finish().forEach(problem -> problems.add("TRANSACTIONS: " + problem));
            }
            if (queues) {
                queueLoad.get().finish().forEach(problem -> problems.add("QUEUES: " + problem));
            }
            tiered.ifPresent(each -> each.finish().forEach(problem -> problems.add("TIERED STORAGE: " + problem)));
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
        switch (fault.kind()) {
            case KILL -> kill(fault.broker());
            case PAUSE -> {
                int broker = fault.broker();
                pauses[broker]++;
                cluster.pause(broker);
                paused.add(broker);
            }
            case PARTITION, ONE_WAY, LINK, LINK_ONE_WAY -> forLinks(fault, network::cut);
            case STORE_DOWN, STORE_HANGS, STORE_DENIES ->
                tiered.orElseThrow().proxy().begin(fault.kind());
            case DISK_HANGS, LOG_HANGS, DISK_FAILS, DISK_FULL, POWER_LOSS, CLOCK_STEP -> {
                for (int broker : fault.brokers()) {
                    machines.orElseThrow().begin(fault, broker);
                    if (fault.kind() != Fault.Kind.LOG_HANGS && fault.kind() != Fault.Kind.CLOCK_STEP) {
                        diskFaults.put(broker, fault.kind());
                    }
                }
                for (int broker : fault.kind() == Fault.Kind.POWER_LOSS ? fault.brokers() : List.<Integer>of()) {
                    kill(broker);
                }
            }
        }
    }

    private void end(Fault fault) throws IOException, InterruptedException {
        switch (fault.kind()) {
            case KILL -> restart(fault.broker());
            case PAUSE -> {
                int broker = fault.broker();
                if (--pauses[broker] == 0) {
                    cluster.resume(broker); // no effect if the broker was killed in the meantime
                    paused.remove(broker);
                }
            }
            case PARTITION, ONE_WAY, LINK, LINK_ONE_WAY ->
                forLinks(fault, (from, to) -> network.heal(from, to, fault.breaksConnections()));
            case STORE_DOWN, STORE_HANGS, STORE_DENIES ->
                tiered.orElseThrow().proxy().heal();
            case DISK_HANGS, LOG_HANGS, DISK_FAILS, DISK_FULL, POWER_LOSS, CLOCK_STEP -> {
                for (int broker : fault.brokers()) {
                    if (fault.kind() == Fault.Kind.DISK_FAILS) {
                        kill(broker);
                    }
                    machines.orElseThrow().end(fault, broker);
                    diskFaults.remove(broker);
                    if (fault.kind() == Fault.Kind.DISK_FAILS || fault.kind() == Fault.Kind.POWER_LOSS) {
                        restart(broker);
                    }
                }
            }
        }
        completed.add(new CompletedFault(
                fault, Optional.ofNullable(beginNanos.get(fault)).orElseThrow(), System.nanoTime()));
        log("over: " + fault);
    }

    private void kill(int broker) throws InterruptedException {
        if (kills[broker]++ == 0 && cluster.process(broker).isPresent()) {
            cluster.kill(broker);
            started.remove(broker);
        }
    }

    private void restart(int broker) throws IOException {
        if (--kills[broker] == 0) {
            cluster.start(broker);
            paused.remove(broker);
        }
    }

    private interface LinkChange {
        void of(int from, int to);
    }

    private static void forLinks(Fault fault, LinkChange change) {
        for (int from = 1; from <= BROKERS; from++) {
            for (int to = 1; to <= BROKERS; to++) {
                if (from != to && fault.cuts(from, to)) {
                    change.of(from, to);
                }
            }
        }
    }

    // Supervision

    /** Records which brokers are running and connected. Readiness is ignored, because it would hide a stalled join. */
    private void observe() {
        for (int broker = 1; broker <= BROKERS; broker++) {
            if (kills[broker] == 0 && !started.contains(broker)) {
                try (Socket probe = new Socket()) {
                    probe.connect(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), cluster.httpPort(broker)), 100);
                    started.add(broker);
                } catch (IOException e) {
                    // The port is not open yet.
                }
            }
        }
        Set<Integer> running = new HashSet<>(started);
        running.removeAll(paused);
        running.removeAll(diskFaults.keySet());
        availability.observe(System.nanoTime(), running, network::isCut);
    }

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
        observe();
        for (int broker = 1; broker <= BROKERS; broker++) {
            Optional<Process> process = cluster.process(broker);
            boolean mayStop = diskFaults.get(broker) == Fault.Kind.DISK_FAILS; // if it cannot write the metadata
            if (kills[broker] > 0
                    || mayStop
                    || process.isEmpty()
                    || process.get().isAlive()) {
                exitedNanos[broker] = 0;
            } else if (exitedNanos[broker] == 0) {
                exitedNanos[broker] = System.nanoTime();
                int exit = process.get().exitValue();
                exits.merge(exit, 1, Integer::sum);
                log("broker " + broker + " exited unexpectedly with exit code " + exit);
                brokerProblems.add("broker " + broker + " exited:\n" + ProcessCluster.tail(cluster.outputOf(broker)));
            } else if (System.nanoTime() - exitedNanos[broker] > RESTART_AFTER_NANOS) {
                exitedNanos[broker] = 0;
                cluster.start(broker);
                paused.remove(broker);
            }
        }
    }

    private void awaitRecovery(Load load) throws IOException {
        for (int broker = 1; broker <= BROKERS; broker++) {
            int awaited = broker;
            Await.until("broker " + broker + " is ready", () -> {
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
            Await.until(
                    "partition " + partition + " acknowledges records again",
                    () -> load.acknowledgedByPartition().get(awaited) > before.get(awaited));
        }
    }

    /** Waits until every replica has its leader's whole log on disk. */
    private void awaitAgreement() {
        for (int partition = 0; partition < partitions; partition++) {
            int awaited = partition;
            Await.until("the replicas of partition " + partition + " agree", () -> cluster.partition(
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
        System.out.println();
        System.out.printf("%-12s %6s %18s %18s%n", "fault", "count", "gap p50, ms", "gap max, ms");
        Map<Fault.Kind, List<Double>> gaps = new EnumMap<>(Fault.Kind.class);
        for (CompletedFault each : completed) {
            gaps.computeIfAbsent(each.fault().kind(), kind -> new ArrayList<>())
                    .add(load.longestGapMillis(each.beginNanos(), each.endNanos() + GRACE_PERIOD_NANOS));
        }
        gaps.forEach((kind, all) -> System.out.printf(
                "%-12s %6d %18.0f %18.0f%n", kind, all.size(), percentile(all, 0.5), percentile(all, 1)));
        System.out.println(
                "(a gap is the longest time in which some partition acknowledged nothing, during or shortly after"
                        + " the fault; overlapping faults share it)");
        System.out.printf(
                "longest gap overall            %10.0f ms%n", load.longestGapMillis(startNanos, faultsOverNanos));
        System.out.printf("unexpected exits               %10s%n", exits.isEmpty() ? "none" : exits);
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
            System.out.println("VERDICT: BROKEN, " + clientProblems.size()
                    + " problems with brokers, Kafka's clients, transactions, queues or tiered storage");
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

    /** Prints the outages and the restarts, and returns the length of the longest outage in ms. */
    private double reportAvailability(Load load, double gapMillisMin) {
        Gap run = new Gap(startNanos, System.nanoTime());
        List<Outage> outages = availability.outages(load.gapsAtLeast(gapMillisMin, startNanos, run.untilNanos()));
        double longest = outages.isEmpty() ? 0 : outages.get(0).gap().millis();
        double majorityMillis =
                availability.withMajority(run).stream().mapToDouble(Gap::millis).sum();
        System.out.printf(
                "%nunavailable while a majority was running and connected: %.1f s of %.1f s, longest gap %.1f s%n",
                Availability.totalMillis(outages) / 1e3, majorityMillis / 1e3, longest / 1e3);
        System.out.printf("(some partition acknowledged nothing; gaps under %.0f ms are ignored)%n", gapMillisMin);
        List<Outage> remaining = new ArrayList<>(outages);
        for (int i = 0; i < OUTAGES_LISTED && !remaining.isEmpty(); i++) {
            Gap gap = remaining.get(0).gap();
            List<Outage> concurrent = remaining.stream()
                    .filter(other -> other.gap().overlaps(gap.fromNanos(), gap.untilNanos()))
                    .toList();
            remaining.removeAll(concurrent);
            System.out.printf(
                    "  %s  %.1f s, partitions %s (longest first)%n",
                    wallClock(gap.fromNanos(), gap.untilNanos()),
                    gap.millis() / 1e3,
                    concurrent.stream().map(Outage::partition).distinct().toList());
            for (CompletedFault each : completed) {
                if (gap.overlaps(each.beginNanos(), each.endNanos() + LOOKBACK_NANOS)) {
                    System.out.println("      " + wallClock(each.beginNanos(), each.endNanos()) + "  " + each.fault());
                }
            }
        }
        for (int broker = 1; broker <= BROKERS; broker++) {
            List<String> restarts = cluster.log(broker)
                    .lines()
                    .filter(line -> line.contains("; restarting in "))
                    .toList();
            System.out.printf("self-restarts of broker %d      %10d%n", broker, restarts.size());
            // A broker that was downed during a fault transfers its leaderships and rejoins once all is well.
            restarts.stream().filter(line -> !line.contains("can rejoin")).forEach(brokerProblems::add);
        }
        outages.stream()
                .map(Outage::gap)
                .filter(gap ->
                        gap.millis() > UNREPORTED_MILLIS_MAX && !operator.sawProblem(gap.fromNanos(), gap.untilNanos()))
                .findFirst()
                .ifPresent(gap -> brokerProblems.add(
                        "health was OK during the outage from " + wallClock(gap.fromNanos(), gap.untilNanos())));
        return longest;
    }

    /** Formats a period with times as in the brokers' logs. */
    private static String wallClock(long fromNanos, long untilNanos) {
        LocalTime origin = LocalTime.now(ZoneId.systemDefault()).minusNanos(System.nanoTime());
        return "%1$tT.%1$tL to %2$tT.%2$tL".formatted(origin.plusNanos(fromNanos), origin.plusNanos(untilNanos));
    }

    @Override
    public void close() throws IOException {
        resources.ifPresent(ResourceUsage::close);
        operator.close();
        members.close();
        kafkaClients.close();
        transfers.ifPresent(Transfers::close);
        queueLoad.ifPresent(QueueLoad::close);
        proxied.close();
        machines.ifPresent(Machines::close);
        if (tiered.isPresent()) {
            tiered.get().close();
        }
    }
}
