package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.cluster.LoadClient;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.HdrHistogram.Histogram;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The lag of a standby and the duration of its switches. Each run switches there and back, with the same history. */
@Command(
        name = "bin/bench standby",
        mixinStandardHelpOptions = true,
        description =
                "Measures the lag, 'promote' and 'failover' of two clusters with three brokers each. The copier has"
                        + " 20 ms of one-way delay to the primary. Linux only.")
final class StandbyBenchMain extends PairedBench {
    private static final Duration DELAY = Duration.ofMillis(20);
    private static final String TOPIC = "orders";
    private static final int PARTITIONS = 100;
    private static final int RECORDS_PER_SECOND = 2_000;
    private static final int RECORD_BYTES = 1_024;
    private static final int WARM_UP_RUNS = 8;
    private static final Duration COPY_TIMEOUT = Duration.ofMinutes(10);
    private static final long PROBE_INTERVAL_MILLIS = 20;

    @Option(names = "--megabytes", paramLabel = "N", description = "The size of the history. Default: 2000.")
    private int megabytes = 2_000;

    private final DelayProxy proxy = closeLater(new DelayProxy());
    private int run = 1;

    private StandbyBenchMain() {}

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new StandbyBenchMain()).execute(arguments));
    }

    @Override
    void measure() throws Exception {
        proxy.setDelay(DELAY);
        Region east = startRegion("127.0.0.1");
        Region west = startRegion("127.0.0.2");
        writeHistory(east);
        long start = System.nanoTime();
        Process copier = startCopier(east, west);
        record("first copy", "MB/s", megabytes / secondsSince(start));
        // These runs share one copier, because a new one spends its first minute in the JIT compiler.
        for (run = 1; run <= runs; run++) {
            measureLag(east, west, run == 1 ? WARM_UP_RUNS * seconds : 2);
        }
        for (run = 1; run <= runs; run++) {
            if (run > 1) {
                copier = startCopier(east, west);
            }
            measurePromote(east, west);
            copier.destroy();
            requireSuccess(east.standby("failback", west.asSource()));

            copier = startCopier(west, east);
            measureFailover(east);
            copier.destroy();
            requireSuccess(west.standby(
                    "failback", east.asSource(), "--export=" + newDirectory().resolve("export")));
        }
    }

    private Region startRegion(String host) throws Exception {
        var data = newDirectory();
        Region region = closeLater(new Region(home, host, basePort, samples().directory()));
        region.start(data, proxy);
        return region;
    }

    private void writeHistory(Region primary) {
        Await.untilAsserted(() -> primary.load().createTopic(TOPIC, PARTITIONS));
        CompletableFuture<Void> outcome = new CompletableFuture<>();
        try (LoadClient.Sender sender = sender(primary)) {
            for (long number = 0; number < megabytes * 1_000_000L / RECORD_BYTES; number++) {
                sender.send(number, failure -> {
                    if (failure != null) {
                        outcome.completeExceptionally(failure);
                    }
                });
            }
            sender.flush();
        }
        outcome.getNow(null);
    }

    /** Returns once the new copier has reported that it has caught up. */
    private Process startCopier(Region primary, Region standby) throws Exception {
        var admin = standby.client().standby();
        long version = Await.untilReturned(admin::describe).role().version();
        Process copier = standby.standby("start", primary.asSource());
        Await.until(
                "the standby has caught up",
                () -> {
                    requireNoFailure(copier);
                    return admin.status()
                            .copier()
                            .filter(report -> report.roleVersion() > version && report.caughtUp())
                            .isPresent();
                },
                caughtUp -> caughtUp,
                COPY_TIMEOUT);
        return copier;
    }

    /** The lag runs from the producer's call to a consumer of the standby. */
    private void measureLag(Region primary, Region standby, int warmUpSeconds) {
        var generator =
                new LoadGenerator(RECORDS_PER_SECOND, Duration.ofSeconds(warmUpSeconds), Duration.ofSeconds(seconds));
        Histogram lagMillis = new Histogram(3);
        try (LoadClient.Sender sender = sender(primary);
                Consumer consumer = standby.client().newConsumer(ConsumerSettings.DEFAULT)) {
            var partitions = consumer.partitionsOf(TOPIC);
            consumer.assign(partitions);
            partitions.forEach(consumer::seekToEnd);
            Await.until(
                    "the consumer is at the end",
                    () -> consumer.poll(DELAY).isEmpty()
                            && partitions.stream().allMatch(partition -> consumer.position(partition)
                                    .isPresent()));
            var load = CompletableFuture.supplyAsync(() -> generator.run(sender));
            for (int read = 0; read < (warmUpSeconds + seconds) * RECORDS_PER_SECOND; ) {
                for (var copy : Await.until(
                        "a record is copied",
                        () -> consumer.poll(Duration.ofSeconds(1)),
                        copies -> !copies.isEmpty())) {
                    if (read++ >= warmUpSeconds * RECORDS_PER_SECOND) {
                        lagMillis.recordValue(System.currentTimeMillis() - copy.timestampMillis());
                    }
                }
            }
            record("lag", "primary's acknowledgement, p99, ms", load.join().latencyMillis(99));
        }
        record("lag", "p50, ms", (double) lagMillis.getValueAtPercentile(50));
        record("lag", "p99, ms", (double) lagMillis.getValueAtPercentile(99));
    }

    /** The pause starts at the last acknowledgement before the primary's first refusal. */
    private void measurePromote(Region primary, Region standby) throws Exception {
        AtomicLong lastAckNanos = new AtomicLong();
        AtomicBoolean refused = new AtomicBoolean();
        try (LoadClient.Sender sender = sender(primary)) {
            long start = System.nanoTime();
            Process promote = standby.standby("promote");
            for (long number = 0; !refused.get() && promote.isAlive(); number++) {
                LockSupport.parkNanos(start + number * 1_000_000_000 / RECORDS_PER_SECOND - System.nanoTime());
                sender.send(number, failure -> {
                    if (failure != null) {
                        refused.set(true);
                    } else if (!refused.get()) {
                        lastAckNanos.set(System.nanoTime());
                    }
                });
            }
            measureUntilWritable("promote", standby, promote, lastAckNanos.get());
        }
    }

    private void measureFailover(Region standby) throws Exception {
        proxy.setDelay(Duration.ofDays(1)); // A lost region does not respond at all.
        long start = System.nanoTime();
        standby.standby("status").waitFor();
        record("failover", "'standby status', s", secondsSince(start));
        start = System.nanoTime();
        measureUntilWritable("failover", standby, standby.standby("failover"), start);
        proxy.setDelay(DELAY);
    }

    private void measureUntilWritable(String name, Region region, Process command, long sinceNanos) throws Exception {
        ProducerRecord probe = ProducerRecord.of(TOPIC, null);
        try (Producer producer = region.client().newProducer(ProducerSettings.DEFAULT)) {
            List<ProducerRecord> all = IntStream.range(0, PARTITIONS)
                    .mapToObj(probe::withPartition)
                    .toList();
            writeUntilAccepted(producer, List.of(probe), command);
            record(name, "until the first write, s", secondsSince(sinceNanos));
            writeUntilAccepted(producer, all, command);
            record(name, "until a write to each partition, s", secondsSince(sinceNanos));
        }
        requireSuccess(command);
    }

    private void writeUntilAccepted(Producer producer, List<ProducerRecord> records, Process command) throws Exception {
        while (true) {
            boolean finished = !command.isAlive();
            try {
                records.stream().map(producer::send).toList().forEach(CompletableFuture::join);
                return;
            } catch (CompletionException e) {
                if (finished) {
                    requireNoFailure(command);
                    throw e;
                }
                Thread.sleep(PROBE_INTERVAL_MILLIS);
            }
        }
    }

    /** The records have no keys, so the producer fills a batch for one partition at a time. */
    private static LoadClient.Sender sender(Region region) {
        byte[] value = new byte[RECORD_BYTES];
        new Random(1).nextBytes(value);
        return region.load().sender(TOPIC, PARTITIONS, List.of(value), true);
    }

    private void requireSuccess(Process command) throws InterruptedException {
        ProcessGroup.awaitExit(command, Await.TIMEOUT.toSeconds());
        command.waitFor();
        requireNoFailure(command);
    }

    private void requireNoFailure(Process command) {
        if (!command.isAlive() && command.exitValue() != 0) {
            throw new IllegalStateException(
                    "a command failed; see the logs in " + samples().directory());
        }
    }

    private void record(String scenario, String metric, double value) {
        BenchMain.log("%s, %s: %.2f", scenario, metric, value);
        samples().add(scenario, metric, "millrace", run, value);
    }

    private static double secondsSince(long nanos) {
        return (System.nanoTime() - nanos) / 1e9;
    }
}
