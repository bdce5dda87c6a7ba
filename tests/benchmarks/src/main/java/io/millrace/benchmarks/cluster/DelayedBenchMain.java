package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.report.SampleLog;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.cli.load.Payloads;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.Scheduler;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.HdrHistogram.Histogram;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * The command {@code bin/bench delayed}. Lateness is the time from a message's delivery time until a consumer receives
 * it. The exit code is 1 if a message that became due was early, lost or duplicated.
 */
@Command(
        name = "bin/bench delayed",
        mixinStandardHelpOptions = true,
        description = "Fills three brokers with delayed messages of 1 KiB. Then measures their memory, the lateness of"
                + " 1,000 further messages per second, and the lateness after a broker is killed.")
final class DelayedBenchMain implements Callable<Integer> {
    private static final String TOPIC = "delayed";
    private static final int PARTITIONS = 3;
    private static final int FILL_BATCH = 500;
    private static final int FILL_IN_FLIGHT = 8;
    private static final int TICK_MILLIS = 10;
    private static final int MESSAGES_PER_TICK = 10;
    private static final int FAILOVER_SECONDS = 3;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Pattern HEAP_USED = Pattern.compile("total \\d+K, used (\\d+)K");

    @Option(names = "--messages", paramLabel = "N", description = "Number of pending messages. Default: 250000.")
    private int messages = 250_000;

    @Option(names = "--runs", paramLabel = "N", description = "Repetitions, each on a new cluster. Default: 3.")
    private int runs = 3;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            description = "Duration of the lateness measurement, and of its warm-up, in seconds. Default: 30.")
    private int seconds = 30;

    @Option(names = "--base-port", paramLabel = "N", description = "The brokers use ports N to N+19. Default: 9692.")
    private int basePort = 9_692;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--home", paramLabel = "DIR", required = true, hidden = true)
    private Path home;

    @Option(names = "--out", required = true, hidden = true)
    private Path out = Path.of("");

    private final List<byte[]> values = Payloads.random(1_024);
    private int nextKey;
    private int run;

    private DelayedBenchMain() {}

    /** Runs {@code bin/bench delayed}. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DelayedBenchMain()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        for (run = 1; run <= runs; run++) {
            Path directory = Files.createTempDirectory("millrace-bench-");
            MillraceCluster cluster = new MillraceCluster(home, "", directory, basePort, false);
            Thread cleanup = new Thread(() -> stop(cluster, directory));
            Runtime.getRuntime().addShutdownHook(cleanup);
            cluster.start();
            measurePhases(cluster);
            stop(cluster, directory);
            Runtime.getRuntime().removeShutdownHook(cleanup);
        }
        new SampleLog(out).print();
        return 0;
    }

    private void measurePhases(MillraceCluster cluster) throws IOException {
        try (MillraceClient client = MillraceClient.builder()
                        .bootstrap(cluster.bootstrap())
                        .timeout(TIMEOUT)
                        .build();
                Consumer consumer = client.newConsumer()) {
            client.admin().createTopic(TOPIC, PARTITIONS, ServerCluster.COUNT);
            consumer.assign(IntStream.range(0, PARTITIONS)
                    .mapToObj(partition -> new TopicPartition(TOPIC, partition))
                    .toList());
            consumer.assignment().forEach(partition -> consumer.seek(partition, 0));
            Scheduler scheduler = client.scheduler();
            List<Long> pids = new ArrayList<>(cluster.pids());

            recordMemory("empty", pids);
            fill(scheduler);
            recordMemory("filled", pids);
            measure("warm-up", scheduler, consumer, seconds, Duration.ofSeconds(1), () -> {});
            measure("steady", scheduler, consumer, seconds, Duration.ofSeconds(1), () -> {});

            // The broker is killed as the first message becomes due, so the maximum lateness is the failover time.
            long victim = pids.remove(busiestCoordinator(client) - 1);
            measure(
                    "failover",
                    scheduler,
                    consumer,
                    FAILOVER_SECONDS,
                    Duration.ofSeconds(FAILOVER_SECONDS),
                    () -> ProcessHandle.of(victim).orElseThrow().destroyForcibly());
            recordMemory("failover", pids);
        }
    }

    private void fill(Scheduler scheduler) {
        long startNanos = System.nanoTime();
        Deque<CompletableFuture<?>> inFlight = new ArrayDeque<>();
        for (int sent = 0; sent < messages; sent += FILL_BATCH) {
            inFlight.add(scheduler.schedule(records(Math.min(FILL_BATCH, messages - sent)), Duration.ofDays(1)));
            if (inFlight.size() == FILL_IN_FLIGHT) {
                inFlight.remove().join();
            }
        }
        inFlight.forEach(CompletableFuture::join);
        record("filled", "time to schedule, s", (System.nanoTime() - startNanos) / 1e9);
    }

    /** Schedules messages at a constant rate, runs the action once they are stored, and prints their lateness. */
    private void measure(
            String phase, Scheduler scheduler, Consumer consumer, int phaseSeconds, Duration delay, Runnable action) {
        int ticks = phaseSeconds * 1_000 / TICK_MILLIS;
        int firstKey = nextKey;
        long startMillis = System.currentTimeMillis();
        CompletableFuture<Void> sender = CompletableFuture.runAsync(() -> {
            List<CompletableFuture<?>> receipts = new ArrayList<>();
            for (long tick = 0; tick < ticks; tick++) {
                Instant sendAt = Instant.ofEpochMilli(startMillis + tick * TICK_MILLIS);
                LockSupport.parkNanos(
                        TimeUnit.MILLISECONDS.toNanos(sendAt.toEpochMilli() - System.currentTimeMillis()));
                receipts.add(scheduler.schedule(records(MESSAGES_PER_TICK), sendAt.plus(delay)));
            }
            receipts.forEach(CompletableFuture::join);
            action.run();
        });

        Histogram lateMillis = new Histogram(3);
        BitSet missing = new BitSet();
        missing.set(firstKey, firstKey + ticks * MESSAGES_PER_TICK);
        long deadlineMillis = startMillis + TIMEOUT.plusSeconds(phaseSeconds).toMillis();
        while (!missing.isEmpty() && !sender.isCompletedExceptionally()) {
            if (System.currentTimeMillis() > deadlineMillis) {
                throw new IllegalStateException(phase + ": " + missing.cardinality() + " messages were not delivered");
            }
            for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
                int key = Integer.parseInt(Objects.requireNonNull(record.key()).toUtf8());
                long tick = ((long) key - firstKey) / MESSAGES_PER_TICK;
                long late = System.currentTimeMillis() - (startMillis + tick * TICK_MILLIS + delay.toMillis());
                if (late < 0 || !missing.get(key)) {
                    throw new IllegalStateException(phase + ": message " + key + " is early or duplicated");
                }
                missing.clear(key);
                lateMillis.recordValue(late);
            }
        }
        sender.join();
        record(phase, "lateness, p50, ms", (double) lateMillis.getValueAtPercentile(50));
        record(phase, "lateness, p99, ms", (double) lateMillis.getValueAtPercentile(99));
        record(phase, "lateness, maximum, ms", (double) lateMillis.getMaxValue());
    }

    private List<ProducerRecord> records(int count) {
        nextKey += count;
        return IntStream.range(nextKey - count, nextKey)
                .mapToObj(key -> ProducerRecord.of(
                        TOPIC, Bytes.utf8(Integer.toString(key)), Bytes.wrap(values.get(key % values.size()))))
                .toList();
    }

    /** Returns the id of the broker that leads the largest part of the scheduler's index. */
    private static int busiestCoordinator(MillraceClient client) {
        Map<Integer, Long> records = new HashMap<>();
        for (var partition : client.admin().describeTopic("__scheduler").partitions()) {
            records.merge(
                    partition.leader().orElseThrow(), partition.highWatermark().orElse(0), Long::sum);
        }
        return Collections.max(records.entrySet(), Map.Entry.comparingByValue()).getKey();
    }

    private void recordMemory(String phase, List<Long> pids) throws IOException {
        List<Long> heap = new ArrayList<>();
        List<Long> resident = new ArrayList<>();
        for (long pid : pids) {
            resident.add(ProcessUsage.of(List.of(pid)).rssBytes() >> 20);
            var _ = jcmd(pid, "GC.run");
            heap.add(HEAP_USED
                    .matcher(jcmd(pid, "GC.heap_info"))
                    .results()
                    .map(used -> Long.parseLong(used.group(1)) >> 10)
                    .reduce(Long::sum)
                    .orElseThrow(() -> new IOException("jcmd did not report the heap of process " + pid)));
        }
        record(phase, "largest live heap, MiB", Collections.max(heap).doubleValue());
        record(phase, "largest RSS, MiB", Collections.max(resident).doubleValue());
    }

    private static String jcmd(long pid, String command) throws IOException {
        Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        try (InputStream output = new ProcessBuilder(jcmd.toString(), Long.toString(pid), command)
                .redirectErrorStream(true)
                .start()
                .getInputStream()) {
            return new String(output.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static void stop(MillraceCluster cluster, Path directory) {
        try {
            cluster.close();
        } catch (IOException e) {
            BenchMain.log("Cannot stop the brokers: %s", e);
        }
        BenchMain.delete(directory);
    }

    private void record(String phase, String metric, double value) {
        BenchMain.log("run %d, %s, %s: %,.0f", run, phase, metric, value);
        new SampleLog(out).add(phase, metric, "millrace", run, value);
    }
}
