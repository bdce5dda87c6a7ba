package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.cluster.SystemUnderTest.ClusterKind;
import io.millrace.benchmarks.machine.DiskProbe;
import io.millrace.benchmarks.machine.Machine;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.report.SampleLog;
import io.millrace.benchmarks.servers.KafkaCluster;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.NatsCluster;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.benchmarks.servers.ServerCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command line and main sequence of {@code bin/bench}. The exit code is 1 if any measurement failed. */
@Command(
        name = "bin/bench",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = {
            "Benchmarks Millrace, Kafka and NATS side by side on this machine.",
            "",
            "Starts three servers and one client process per system, runs the same workload on each system"
                    + " in turn, and prints medians, ranges and ratios. Requires Linux, because it reads /proc."
        },
        footer = {
            "",
            "Systems: millrace (the Java client), millrace-generated (a generated Akka gRPC client),"
                    + " millrace-kafka (Kafka's client), millrace-secure (TLS, password, ACLs),"
                    + " millrace-baseline, millrace-baseline-kafka and millrace-baseline-secure (the brokers of"
                    + " --baseline; only if named),"
                    + " kafka (default flush), kafka-flushed (flush.messages=1), nats (if nats-server is installed),"
                    + " nats-flushed (sync_interval: always).",
            "Scenarios of 'writes': 1KiB-1p, 1KiB-12p (throughput), latency (1,000 records/s).",
            "Scenarios of 'delivery': consumer-N and queue-N, for N = 10, 100, 1000 and 10000 messages/s and for max."
                    + " Also queue-200, and queue-one-key. The queue of millrace is its event bus.",
            "Scenario of 'reads': read-12p (a whole topic, warm and cold).",
            "Scenarios of 'keyed', with Kafka's client at its default settings: keyed-12p, keyed-100p,"
                    + " keyed-1000p (throughput),"
                    + " keyed-delivery (end-to-end latency at 2,000 records/s over 100 partitions).",
            "Scenarios of 'queues': queues, queues-lz4 and queues-unbatched."
                    + " 16 consumers share a backlog in 8 partitions, and acknowledge each message."
                    + " Without options, 'bin/bench fairness' runs first.",
            "Scenario of 'transactions': 8 producers commit 10 records over 3 partitions at a time, with Kafka's"
                    + " client (millrace-kafka, kafka and kafka-flushed).",
            "",
            "Examples:",
            "  bin/bench --quick",
            "  bin/bench --systems millrace,kafka --scenarios 1KiB-1p,latency --runs 5 --seconds 20",
            "  bin/bench reads --megabytes 200 --runs 2"
        })
public final class BenchMain implements Callable<Integer> {
    private static final Duration READY_TIMEOUT = Duration.ofMinutes(3);
    /** The duration of one warm-up round. Its data is deleted afterwards, because a minute of writes can take 30 GB. */
    private static final int WARM_UP_ROUND_SECONDS = 10;

    /** The JIT compiler's share of the CPU time of the servers and the client, below which they count as warm. */
    private static final double WARM_COMPILER_PERCENT = 3;

    private static final String COMPILER_SHARE = "JIT compiler's share of the CPU time, %";

    @Parameters(
            arity = "0..1",
            paramLabel = "WORK",
            defaultValue = "writes",
            description = "'writes', 'reads', 'delivery', 'keyed', 'queues' or 'transactions'. Default: writes.")
    private Scenario.Workload work = Scenario.Workload.WRITES;

    @Option(
            names = "--systems",
            split = ",",
            paramLabel = "NAME",
            description = "The systems to measure. Ratios compare the first to each of the others. Default: all for"
                    + " 'writes'; those with default flushing for 'reads'.")
    private List<SystemUnderTest> systems = List.of();

    @Option(
            names = "--scenarios",
            split = ",",
            paramLabel = "NAME",
            description = "The scenarios to run. Default: all of the chosen workload.")
    private List<Scenario> scenarios = List.of();

    @Option(names = "--only", paramLabel = "SCENARIO=NAME,...", description = "Limits a scenario to these systems.")
    private Map<Scenario, String> only = new EnumMap<>(Scenario.class);

    @Option(names = "--runs", paramLabel = "N", description = "Number of repetitions. Default: 3.")
    private int runs = 3;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            description = "Duration of each measurement in seconds; at least 10 for repeated 'queues'. Default: 15.")
    private int seconds = 15;

    @Option(
            names = "--warm-up",
            paramLabel = "N",
            description = "Warm-up before each measurement in seconds. Default: 5.")
    private int warmUpSeconds = 5;

    @Option(
            names = "--first-warm-up",
            paramLabel = "N",
            description = "Each system repeats each scenario until its JIT compilers take under 3%% of its CPU time,"
                    + " but for at most this many seconds. Default: 240.")
    private int firstWarmUpSeconds = 240;

    @Option(
            names = "--megabytes",
            paramLabel = "N",
            description = "Megabytes of values to write and then read. Each topic has three replicas. Default: 1000.")
    private int megabytes = 1_000;

    @Option(
            names = "--quick",
            description =
                    "A smoke test: one run of 5 s per scenario with a short warm-up. The numbers are not meaningful.")
    private boolean quick;

    @Option(
            names = "--baseline",
            paramLabel = "DIR",
            description = "The built checkout whose brokers millrace-baseline runs. Default: this one.")
    private @Nullable Path baseline;

    @Option(
            names = "--baseline-java-options",
            paramLabel = "OPTIONS",
            description = "Extra JVM options for the brokers of millrace-baseline, separated by spaces.")
    private String baselineJavaOptions = "";

    @Option(
            names = "--server-heap",
            paramLabel = "SIZE",
            description = "The heap of the brokers of Millrace and Kafka, for example 256m. Default: 1g.")
    private String serverHeap = "1g";

    @Option(names = "--base-port", paramLabel = "N", description = "The servers use ports N to N+159. Default: 9692.")
    private int basePort = 9_692;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--out", paramLabel = "DIR", required = true, hidden = true)
    private Path out;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--home", paramLabel = "DIR", required = true, hidden = true)
    private Path home;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--kafka-version", paramLabel = "V", required = true, hidden = true)
    private String kafkaVersion;

    private final Map<ClusterKind, ServerCluster> servers = new EnumMap<>(ClusterKind.class);
    private final Map<SystemUnderTest, DriverProcess> drivers = new EnumMap<>(SystemUnderTest.class);

    private final List<String> problems = new ArrayList<>();
    private @Nullable Path directory;
    private volatile boolean stopping;
    private int topics;

    /** The system that is running. All others except NATS are paused. */
    private @Nullable SystemUnderTest activeSystem;

    private BenchMain() {}

    /** Runs {@code bin/bench}. */
    public static void main(String[] arguments) {
        // The options of 'bin/bench compare' come last, and replace its defaults.
        CommandLine command = new CommandLine(new BenchMain()).setOverwrittenOptionsAllowed(true);
        command.registerConverter(SystemUnderTest.class, label -> named(SystemUnderTest.values(), label));
        command.registerConverter(Scenario.class, label -> named(Scenario.values(), label));
        command.registerConverter(Scenario.Workload.class, label -> named(Scenario.Workload.values(), label));
        command.setExecutionExceptionHandler((failure, _, parsed) -> {
            if (!(failure instanceof IOException)) {
                throw failure;
            }
            log("%s", String.valueOf(failure.getMessage())); // for example, servers that failed to start
            return 1;
        });
        System.exit(command.execute(arguments));
    }

    /** Returns the constant whose {@code toString} matches the label. */
    public static <T> T named(T[] values, String label) {
        for (T value : values) {
            if (value.toString().equalsIgnoreCase(label)) {
                return value;
            }
        }
        throw new CommandLine.TypeConversionException("'" + label + "' is not one of "
                + String.join(", ", Stream.of(values).map(Object::toString).toList()));
    }

    @Override
    public Integer call() throws Exception {
        if (quick) {
            runs = 1;
            seconds = 5;
            warmUpSeconds = 2;
            firstWarmUpSeconds = 5;
            megabytes = 100;
        }
        if (systems.isEmpty()) {
            systems = work.systems();
        }
        if (scenarios.isEmpty()) {
            scenarios = work.scenarios();
        }
        Files.createDirectories(out);
        directory = Files.createTempDirectory("millrace-bench-");
        Runtime.getRuntime().addShutdownHook(new Thread(this::stop)); // also on Ctrl-C
        SampleLog samples = new SampleLog(out);
        long diskBefore = DiskProbe.megabytesPerSecond(directory);
        List<SystemUnderTest> measured = start();
        if (measured.isEmpty()) {
            log("no system is available to measure");
            return 1;
        }
        describe(measured, samples);
        measure(measured, samples);
        if (stopping) {
            return 1;
        }
        samples.note("Disk writes with fsync: " + diskBefore + " MB/s before a comparison, and "
                + DiskProbe.megabytesPerSecond(directory) + " MB/s after it");
        samples.print();
        problems.forEach(problem -> log("FAILED: %s", problem));
        return problems.isEmpty() ? 0 : 1;
    }

    // Startup and shutdown.

    /** Starts the available systems, and reports the others as skipped. */
    private List<SystemUnderTest> start() throws Exception {
        List<SystemUnderTest> started = new ArrayList<>();
        for (SystemUnderTest system : systems) {
            ServerCluster own = servers.computeIfAbsent(system.servers, this::createCluster);
            Optional<String> problem = own.unavailableReason();
            if (problem.isPresent()) {
                servers.remove(system.servers);
                log("skipping %s: %s", system, problem.get());
                new SampleLog(out).note("`" + system + "` was not available");
            } else {
                started.add(system);
            }
        }
        for (ServerCluster each : servers.values()) {
            log("starting %s", each.description());
            each.start();
        }
        for (SystemUnderTest system : started) {
            drivers.put(system, driver(system));
            awaitReady(system);
            log("%s is ready", system);
        }
        return started;
    }

    private ServerCluster createCluster(ClusterKind kind) {
        Path own = created(directoryOf(kind));
        int port = basePort + servers.size() * ServerCluster.PORTS;
        String heap = "-Xmx" + serverHeap;
        return switch (kind) {
            case MILLRACE -> new MillraceCluster(home, heap, own, port, false);
            case MILLRACE_SECURE -> new MillraceCluster(home, heap, own, port, true);
            case MILLRACE_BASELINE, MILLRACE_BASELINE_SECURE ->
                new MillraceCluster(
                        Objects.requireNonNullElse(baseline, home),
                        heap + " " + baselineJavaOptions,
                        own,
                        port,
                        kind == ClusterKind.MILLRACE_BASELINE_SECURE);
            case KAFKA, KAFKA_FLUSHED -> new KafkaCluster(kafkaVersion, home, own, port).withJavaOption(heap);
            case NATS, NATS_FLUSHED -> new NatsCluster(own, port, kind == ClusterKind.NATS_FLUSHED);
        };
    }

    private Path directoryOf(ClusterKind kind) {
        return Objects.requireNonNull(directory).resolve(kind.name().toLowerCase(Locale.ROOT));
    }

    private static Path created(Path directory) {
        try {
            return Files.createDirectories(directory);
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    /** Waits until the system accepts records. */
    private void awaitReady(SystemUnderTest system) throws Exception {
        long deadline = System.nanoTime() + READY_TIMEOUT.toNanos();
        while (!stopping) {
            Task probe = new Task("ready" + topics++, false, Scenario.Kind.READY, 0, 0, 0, 0, 0, 0, List.of(), "");
            String problem = execute(probe, system).problem();
            if (problem == null) {
                return;
            }
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException(
                        system + " is not ready after " + READY_TIMEOUT.toSeconds() + " s: " + problem);
            }
        }
    }

    private DriverProcess driver(SystemUnderTest system) throws IOException {
        String bootstrap = Objects.requireNonNull(servers.get(system.servers)).bootstrap();
        return new DriverProcess(
                system, bootstrap, directoryOf(system.servers), out.resolve("client-" + system + ".log"));
    }

    /** Stops all processes and deletes their data. */
    private synchronized void stop() {
        stopping = true;
        try {
            ProcessGroup.signal("KILL", allPids()); // A clean stop is slow, and the data is not needed.
        } catch (IOException e) {
            log("cannot kill the processes: %s", e);
        }
        List<AutoCloseable> started = new ArrayList<>(drivers.values());
        started.addAll(servers.values());
        for (AutoCloseable each : started) {
            try {
                each.close();
            } catch (Exception e) {
                log("cannot stop a process: %s", e);
            }
        }
        Path all = directory;
        if (all != null) {
            delete(all);
        }
    }

    public static void delete(Path all) {
        try (Stream<Path> files = Files.walk(all)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        } catch (IOException | java.io.UncheckedIOException e) {
            log("cannot delete %s: %s", all, e);
        }
    }

    // Measurement.

    /** Repeats a scenario until the JIT compilers are nearly idle. */
    private void warmUp(SystemUnderTest system, Scenario scenario) throws Exception {
        long deadline =
                System.nanoTime() + Duration.ofSeconds(firstWarmUpSeconds).toNanos();
        for (double percent = 100; percent >= WARM_COMPILER_PERCENT && System.nanoTime() < deadline && !stopping; ) {
            int round = Math.min(firstWarmUpSeconds, WARM_UP_ROUND_SECONDS);
            Run run = run(task(system, scenario, 0, round), system);
            percent = run.result().problem() == null ? run.compilerPercent() : 0;
            log("%s, warm-up, %-18s %s; compiler %.1f%%", scenario, system, summary(scenario, run.result()), percent);
        }
    }

    private boolean includes(Scenario scenario, SystemUnderTest system) {
        String names = only.getOrDefault(scenario, system.label);
        return scenario.kind.supports(system) && List.of(names.split(",", -1)).contains(system.label);
    }

    private void measure(List<SystemUnderTest> measured, SampleLog samples) throws Exception {
        for (Scenario scenario : scenarios) {
            List<SystemUnderTest> order = new ArrayList<>(measured);
            order.removeIf(system -> !includes(scenario, system));
            int duration = scenario.kind.work == Scenario.Workload.QUEUES && runs > 1
                    ? Math.max(seconds, QueueScenario.SECONDS_MIN)
                    : seconds;
            for (SystemUnderTest system : order) {
                warmUp(system, scenario);
            }
            for (int run = 1; run <= runs; run++) {
                for (SystemUnderTest system : order) {
                    if (stopping) {
                        return;
                    }
                    Run done = run(task(system, scenario, warmUpSeconds, duration), system);
                    TaskResult result = done.result();
                    samples.add(scenario.label, COMPILER_SHARE, system.label, run, done.compilerPercent());
                    for (Metric metric : scenario.kind.metrics()) {
                        double value = result.metrics().getOrDefault(metric, Double.NaN);
                        samples.add(scenario.label, metric.label, system.label, run, value);
                    }
                    log(
                            "%s, run %d of %d, %-18s %s; compiler %.1f%%",
                            scenario, run, runs, system, summary(scenario, result), done.compilerPercent());
                }
                // Servers are slower after a pause. With a rotation, the same one of their clients would always run
                // then.
                Collections.reverse(order);
            }
        }
    }

    private static String summary(Scenario scenario, TaskResult result) {
        Metric first = scenario.kind.metrics().get(0);
        return result.problem() != null
                ? "FAILED: " + result.problem()
                : String.format(Locale.ROOT, "%,.1f %s", result.metrics().get(first), first.label);
    }

    /** @param compilerPercent covers the whole task, including its own warm-up */
    private record Run(TaskResult result, double compilerPercent) {}

    private Run run(Task task, SystemUnderTest system) throws Exception {
        switchTo(system);
        List<Long> pids = pidsOf(system);
        double compilerBefore = ProcessUsage.compilerSeconds(pids);
        double totalBefore = ProcessUsage.of(pids).cpuSeconds();
        TaskResult result = execute(task, system);
        if (result.problem() != null && !stopping) {
            problems.add(system + ", " + task.kind() + ": " + result.problem());
        }
        return new Run(
                result,
                result.problem() != null
                        ? Double.NaN
                        : 100
                                * (ProcessUsage.compilerSeconds(pids) - compilerBefore)
                                / (ProcessUsage.of(pids).cpuSeconds() - totalBefore));
    }

    /**
     * Pauses the other JVMs. On two cores, the background work of idle servers doubles another system's p99 latency.
     * The driver waits until the resumed system is idle.
     */
    private void switchTo(SystemUnderTest system) throws Exception {
        if (system != activeSystem) {
            resumeOnly(system);
            awaitReady(system);
        }
    }

    private synchronized void resumeOnly(SystemUnderTest system) throws IOException {
        if (stopping) {
            return;
        }
        List<Long> own = new ArrayList<>(pidsOf(system));
        // NATS would elect new leaders after each pause, and drop requests meanwhile.
        drivers.keySet().stream().filter(SystemUnderTest::isNats).forEach(nats -> own.addAll(pidsOf(nats)));
        ProcessGroup.signal(
                "STOP", allPids().stream().filter(pid -> !own.contains(pid)).toList());
        ProcessGroup.signal("CONT", own);
        activeSystem = system;
    }

    private List<Long> allPids() {
        return drivers.keySet().stream()
                .flatMap(system -> pidsOf(system).stream())
                .distinct()
                .toList();
    }

    private DriverProcess driverOf(SystemUnderTest system) {
        return Objects.requireNonNull(drivers.get(system));
    }

    private List<Long> pidsOf(SystemUnderTest system) {
        List<Long> pids = new ArrayList<>(
                Objects.requireNonNull(servers.get(system.servers)).pids());
        pids.add(driverOf(system).pid());
        return pids;
    }

    /** Runs a task in the system's client process. If that process has died, it is replaced by a cold one. */
    private TaskResult execute(Task task, SystemUnderTest system) throws Exception {
        try {
            return driverOf(system).run(task);
        } catch (IOException e) {
            if (!stopping) {
                drivers.put(system, driver(system));
            }
            return TaskResult.failed(e.toString());
        }
    }

    private Task task(SystemUnderTest system, Scenario scenario, int warmUp, int measure) {
        int partitions = scenario.partitions;
        boolean keepTopic = scenario.kind.keepsTopic();
        return new Task(
                keepTopic ? system + "_" + partitions + "p" + driverOf(system).pid() : "bench" + topics++,
                keepTopic,
                scenario.kind,
                scenario.recordBytes,
                partitions,
                scenario.rate,
                warmUp,
                measure,
                megabytes,
                Objects.requireNonNull(servers.get(system.servers)).pids(),
                directoryOf(system.servers).toString());
    }

    // Reporting.

    private void describe(List<SystemUnderTest> measured, SampleLog samples) {
        samples.note(Machine.description());
        log("the load average is %s", Machine.loadAverageNow());
        measured.forEach(system -> log("%s: %s", system, system.durability));
        servers.values().stream()
                .filter(cluster -> !(cluster instanceof MillraceCluster))
                .forEach(cluster -> samples.note(cluster.description()));
    }

    public static void log(String format, Object... arguments) {
        System.err.printf(Locale.ROOT, format + "%n", arguments);
    }
}
