package io.millrace.benchmarks.cluster;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.millrace.benchmarks.cluster.PeerSystem.ServersKind;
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
            "Starts three servers and one client process per system, runs the same workload on each system" + " in turn, and prints medians, ranges and ratios. Requires Linux, because it reads /proc." + " 'bin/bench micro' runs the microbenchmarks."
        },
        footer = {
            "",
            "Systems: millrace, millrace-unflushed (flush.policy=os), kafka (default flush), kafka-flushed" + " (flush.messages=1), nats (if nats-server is installed), nats-flushed (sync_interval: always;" + " requires nats-server 2.10 or later).",
            "Scenarios of 'writes': 1KiB-1p, 1KiB-12p, 100B-1p, 100B-12p (throughput), latency" + " (1,000 records/s), batch (single records compared with one batch).",
            "Scenarios of 'reads': read-1p, read-12p (a whole topic, warm and cold), fan-out (20 consumers)," + " delivery (end-to-end latency at 1,000 records/s), rebalance (members join and leave;" + " not for NATS).",
            "",
            "Examples:",
            "  bin/bench --quick",
            "  bin/bench --systems millrace,kafka --scenarios 1KiB-1p,latency --runs 5 --seconds 20",
            "  bin/bench reads --megabytes 200 --runs 2"
        })
final class BenchMain implements Callable<Integer> {
    private static final Duration READY = Duration.ofMinutes(3);
    /** Enough partitions for each server to lead some. */
    private static final int PARTITIONS_TO_WARM_UP = 12;
    /**
     * The duration of one warm-up round. Its data is deleted afterwards, because one minute of writes can take 30 GB on
     * three replicas.
     */
    private static final int WARM_UP_ROUND_SECONDS = 15;
    /**
     * Paced workloads need a longer warm-up. They send few records per second, and the JIT compiler needs about 100,000
     * on each leader to compile everything.
     */
    private static final int PACED_WARM_UP_FACTOR = 4;

    private static final Duration SETTLE = Duration.ofSeconds(5);

    @Parameters(
            arity = "0..1",
            paramLabel = "WORK",
            defaultValue = "writes",
            description = "'writes' or 'reads'. Default: writes.")
    private Cell.Work work = Cell.Work.WRITES;

    @Option(
            names = "--systems",
            split = ",",
            paramLabel = "NAME",
            description =
                    "The systems to measure. Ratios compare the first to each of the others. Default: all for" + " 'writes'; those with default flushing for 'reads'.")
    private List<PeerSystem> systems = List.of();

    @Option(
            names = "--scenarios",
            split = ",",
            paramLabel = "NAME",
            description = "The scenarios to run. Default: all of the chosen workload.")
    private List<Cell> cells = List.of();

    @Option(names = "--runs", paramLabel = "N", description = "Number of repetitions. Default: 3.")
    private int runs = 3;

    @Option(names = "--seconds", paramLabel = "N", description = "Duration of each measurement in seconds. Default: 15.")
    private int seconds = 15;

    @Option(names = "--warm-up", paramLabel = "N", description = "Warm-up before each measurement in seconds. Default: 5.")
    private int warmUpSeconds = 5;

    @Option(
            names = "--first-warm-up",
            paramLabel = "N",
            description =
                    "Initial warm-up in seconds for each system and record size, on all servers. It is four times" + " as long for scenarios at 1,000 records/s. Default: 60.")
    private int firstWarmUpSeconds = 60;

    @Option(
            names = "--megabytes",
            paramLabel = "N",
            description =
                    "Megabytes of values to write and then read. Each topic has three replicas. Default: 1000.")
    private int megabytes = 1_000;

    @Option(names = "--quick", description = "A smoke test: one run of 5 s per scenario with a short warm-up. The numbers are not meaningful.")
    private boolean quick;

    @Option(names = "--base-port", paramLabel = "N", description = "The servers use ports N to N+39. Default: 9692.")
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

    private final Map<ServersKind, Servers> servers = new EnumMap<>(ServersKind.class);
    private final Map<PeerSystem, DriverProcess> drivers = new EnumMap<>(PeerSystem.class);
    private final Results results = new Results();
    private final List<String> problems = new ArrayList<>();
    private @Nullable Path directory;
    private volatile boolean ending;
    private int topics;

    /** The system that is running. All others are paused. */
    private @Nullable PeerSystem awake;

    private BenchMain() {}

    /** Runs {@code bin/bench}. */
    public static void main(String[] arguments) {
        CommandLine command = new CommandLine(new BenchMain());
        command.registerConverter(PeerSystem.class, label -> named(PeerSystem.values(), label));
        command.registerConverter(Cell.class, label -> named(Cell.values(), label));
        command.registerConverter(Cell.Work.class, label -> named(Cell.Work.values(), label));
        command.setExecutionExceptionHandler((failure, unused, parsed) -> {
            if (!(failure instanceof IOException)) {
                throw failure;
            }
            say("%s", String.valueOf(failure.getMessage())); // for example, servers that failed to start
            return 1;
        });
        System.exit(command.execute(arguments));
    }

    /** Returns the constant whose {@code toString} matches the label. */
    private static <T> T named(T[] values, String label) {
        for (T value : values) {
            if (value.toString().equalsIgnoreCase(label)) {
                return value;
            }
        }
        throw new CommandLine.TypeConversionException("'" + label + "' is not one of " + String.join(", ", Stream.of(values).map(Object::toString).toList()));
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
        if (cells.isEmpty()) {
            cells = work.cells();
        }
        Files.createDirectories(out);
        directory = Files.createTempDirectory("millrace-bench-");
        Runtime.getRuntime().addShutdownHook(new Thread(this::end)); // also on Ctrl-C
        Machine machine = Machine.here(directory);
        List<PeerSystem> measured = start();
        if (measured.isEmpty()) {
            say("no system is available to measure");
            return 1;
        }
        warmUp(measured);
        measure(measured);
        if (ending) {
            return 1;
        }
        report(machine, measured);
        return problems.isEmpty() ? 0 : 1;
    }

    // Startup and shutdown.

    /** Starts the available systems, and reports the others as skipped. */
    private List<PeerSystem> start() throws Exception {
        List<PeerSystem> started = new ArrayList<>();
        for (PeerSystem system : systems) {
            Servers its = servers.computeIfAbsent(system.servers, this::make);
            Optional<String> problem = its.problem();
            if (problem.isPresent()) {
                servers.remove(system.servers);
                say("skipping %s: %s", system, problem.get());
            } else {
                started.add(system);
            }
        }
        for (Servers each : servers.values()) {
            say("starting %s", each.description());
            each.start();
        }
        for (PeerSystem system : started) {
            drivers.put(system, driver(system));
            awaitReady(system);
            say("%s is ready", system);
        }
        return started;
    }

    private Servers make(ServersKind kind) {
        Path its = created(directoryOf(kind));
        return switch (kind) {
            case MILLRACE -> new MillraceServers(home, its, basePort);
            case KAFKA -> new KafkaServers(kafkaVersion, home, its, basePort + Servers.PORTS);
            case NATS -> new NatsServers(false, its, basePort + 2 * Servers.PORTS);
            case NATS_FLUSHED -> new NatsServers(true, its, basePort + 3 * Servers.PORTS);
        };
    }

    private Path directoryOf(ServersKind kind) {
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
    private void awaitReady(PeerSystem system) throws Exception {
        long deadline = System.nanoTime() + READY.toNanos();
        while (!ending) {
            String problem = answer(task(system, Cell.BATCH, Cell.BATCH.partitions, 0, 0), system)
                    .problem();
            if (problem == null) {
                return;
            }
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException(system + " is not ready after " + READY.toSeconds() + " s: " + problem);
            }
        }
    }

    private DriverProcess driver(PeerSystem system) throws IOException {
        String bootstrap = Objects.requireNonNull(servers.get(system.servers)).bootstrap();
        return new DriverProcess(system, bootstrap, out.resolve("client-" + system + ".log"));
    }

    /** Stops all processes and deletes their data. */
    private synchronized void end() {
        ending = true;
        try {
            Processes.signal("CONT", everyPid());
        } catch (IOException e) {
            say("cannot resume the paused processes: %s", e);
        }
        List<AutoCloseable> started = new ArrayList<>(drivers.values());
        started.addAll(servers.values());
        for (AutoCloseable each : started) {
            try {
                each.close();
            } catch (Exception e) {
                say("cannot stop a process: %s", e);
            }
        }
        Path all = directory;
        if (all != null) {
            delete(all);
        }
    }

    private static void delete(Path all) {
        try (Stream<Path> files = Files.walk(all)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        } catch (IOException | java.io.UncheckedIOException e) {
            say("cannot delete %s: %s", all, e);
        }
    }

    // Measurement.

    /**
     * Warms up all systems. This includes the latency scenarios, because single records take different code paths than
     * large batches.
     */
    private void warmUp(List<PeerSystem> measured) throws Exception {
        for (Cell cell : List.of(Cell.KIB_12P, Cell.SMALL_12P, Cell.LATENCY, Cell.READ_12P, Cell.DELIVERY)) {
            for (PeerSystem system : measured) {
                if (cells.stream().noneMatch(cell::warmsUp)) {
                    continue;
                }
                int total = firstWarmUpSeconds * (cell.kind.isPaced() ? PACED_WARM_UP_FACTOR : 1);
                say("warming up %s: %s, %d s", system, cell, total);
                for (int left = total; left > 0 && !ending; left -= WARM_UP_ROUND_SECONDS) {
                    run(task(system, cell, PARTITIONS_TO_WARM_UP, Math.min(left, WARM_UP_ROUND_SECONDS), 1), system);
                }
            }
        }
    }

    private void measure(List<PeerSystem> measured) throws Exception {
        int count = 0;
        long total = runs
                * cells.stream()
                        .mapToLong(cell ->
                                measured.stream().filter(cell.kind::isFor).count())
                        .sum();
        List<PeerSystem> order = new ArrayList<>(measured);
        for (int repetition = 0; repetition < runs; repetition++) {
            for (Cell cell : cells) {
                for (PeerSystem system : order) {
                    if (ending) {
                        return;
                    }
                    if (!cell.kind.isFor(system)) {
                        continue;
                    }
                    TaskResult result = run(task(system, cell, cell.partitions, warmUpSeconds, seconds), system);
                    results.add(new Measurement(repetition, cell, system, result));
                    say(
                            "%d/%d  run %d  %-9s %-18s %s",
                            ++count, total, repetition + 1, cell, system, brief(cell, result));
                }
            }
            Collections.rotate(order, 1);
        }
    }

    private static String brief(Cell cell, TaskResult result) {
        if (result.problem() != null) {
            return "FAILED: " + result.problem();
        }
        List<String> parts = new ArrayList<>();
        for (Metric metric : cell.kind.metrics().subList(0, 2)) {
            parts.add(metric.format(Objects.requireNonNull(result.metrics().get(metric))) + " " + metric.label);
        }
        return String.join(", ", parts);
    }

    private TaskResult run(Task task, PeerSystem system) throws Exception {
        giveTurnTo(system);
        new ProcessBuilder("sync").start().waitFor();
        TaskResult result = answer(task, system);
        if (result.problem() != null && !ending) {
            problems.add(system + ", " + task.kind() + ": " + result.problem());
        }
        return result;
    }

    /**
     * Pauses all other systems. On two cores, the background work of idle servers doubles another system's p99 latency.
     * The resumed system gets time to elect leaders and renew sessions.
     */
    private void giveTurnTo(PeerSystem system) throws Exception {
        if (system != awake) {
            wakeOnly(system);
            awaitReady(system);
            Thread.sleep(SETTLE.toMillis());
        }
    }

    private synchronized void wakeOnly(PeerSystem system) throws IOException {
        if (ending) {
            return; // a paused process could not be stopped
        }
        List<Long> its = pidsOf(system);
        Processes.signal(
                "STOP", everyPid().stream().filter(pid -> !its.contains(pid)).toList());
        Processes.signal("CONT", its);
        awake = system;
    }

    private List<Long> everyPid() {
        return drivers.keySet().stream()
                .flatMap(system -> pidsOf(system).stream())
                .distinct()
                .toList();
    }

    private List<Long> pidsOf(PeerSystem system) {
        List<Long> pids = new ArrayList<>(
                Objects.requireNonNull(servers.get(system.servers)).pids());
        pids.add(Objects.requireNonNull(drivers.get(system)).pid());
        return pids;
    }

    /** Runs a task in the system's client process. If that process has died, it is replaced by a cold one. */
    private TaskResult answer(Task task, PeerSystem system) throws Exception {
        try {
            return Objects.requireNonNull(drivers.get(system)).run(task);
        } catch (IOException e) {
            if (!ending) {
                drivers.put(system, driver(system));
            }
            return TaskResult.failed(e.toString());
        }
    }

    private Task task(PeerSystem system, Cell cell, int partitions, int warmUp, int measure) {
        return new Task(
                "bench" + topics++,
                cell.kind,
                cell.recordBytes,
                partitions,
                warmUp,
                measure,
                megabytes,
                Objects.requireNonNull(servers.get(system.servers)).pids(),
                directoryOf(system.servers).toString());
    }

    // Reporting.

    private void report(Machine machine, List<PeerSystem> measured) throws IOException {
        StringBuilder text = new StringBuilder();
        text.append(String.format(
                Locale.ROOT,
                "%s: %d processors, %s, %s, Java %s; load average %s before, %s after;" + " disk fsync throughput %d MB/s before, %d after%n",
                machine.date(),
                machine.processors(),
                machine.memory(),
                machine.kernel(),
                machine.java(),
                machine.loadAverage(),
                Machine.loadAverageNow(),
                machine.diskMegabytesPerSecond(),
                DiskProbe.megabytesPerSecond(Objects.requireNonNull(directory))));
        text.append(String.format(
                Locale.ROOT,
                "RF 3, %d runs of %d s, each after %d s of warm-up; medians and (ranges); ratios are per run%n",
                runs,
                seconds,
                warmUpSeconds));
        for (PeerSystem system : measured) {
            String what = Objects.requireNonNull(servers.get(system.servers)).description();
            text.append(String.format(Locale.ROOT, "- %s: %s; %s%n", system, what, system.durability));
        }
        text.append('\n').append(Table.of(results, cells, measured));
        problems.forEach(problem -> text.append("FAILED: ").append(problem).append('\n'));
        System.out.print("\n" + text);
        Files.writeString(out.resolve("table.md"), text);
        ObjectMapper json = new ObjectMapper().enable(SerializationFeature.INDENT_OUTPUT);
        json.writeValue(
                out.resolve("results.json").toFile(),
                Map.of("machine", machine, "seconds", seconds, "measurements", results.all(), "problems", problems));
        LatencyPicture.write(results, Cell.LATENCY, measured, out.resolve("latency.png"));
        say("written to %s: table.md, results.json, latency.png", out);
    }

    private static void say(String format, Object... arguments) {
        System.err.printf(Locale.ROOT, format + "%n", arguments);
    }
}
