package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.cluster.LoadClient;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.copy.standby.StandbyClient;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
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
                "Measures checkpoints, 'promote' and 'failover' of two clusters with three brokers each. The copier has"
                        + " 20 ms of one-way delay to the primary. Linux only.")
final class StandbyBenchMain extends PairedBench {
    private static final Duration DELAY = Duration.ofMillis(20);
    private static final String TOPIC = "orders";
    private static final int PARTITIONS = 100;
    private static final int RECORDS_PER_SECOND = 1_000;
    private static final int RECORD_BYTES = 1_024;
    private static final int WARM_UP_RUNS = 4;
    private static final int TRANSACTIONS_PER_SECOND = 10;
    private static final int TRANSACTIONAL_PRODUCERS = 4;
    private static final int RECORDS_PER_TRANSACTION = 5;
    private static final Map<String, String> WITHOUT_CHECKPOINTS =
            Map.of("JDK_JAVA_OPTIONS", "-Dmillrace.standby.checkpoint-interval-ms=3600000");
    private static final int QUEUE_BACKLOG = 30_000;
    private static final int JOBS_PER_SECOND = 2;
    private static final Map<String, Map<String, String>> QUEUE_SETTINGS = new TreeMap<>(Map.of(
            "plain",
            Map.of("ordering", "none"),
            "key-ordered",
            Map.of("ordering", "key"),
            "fair",
            Map.of("fairness.key", "key")));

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
            measureAge(east, west, run == 1 ? WARM_UP_RUNS * seconds : 2);
        }
        measureIdleCopier(copier);
        for (var kind : QUEUE_SETTINGS.entrySet()) {
            measureQueue(east, copier, kind.getKey(), kind.getValue());
        }
        copier.destroy();
        measureTransactions(east, west);
        for (run = 1; run <= runs; run++) {
            copier = startCopier(east, west);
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
        try (Producer producer = primary.client().newProducer()) {
            for (long number = 0; number < megabytes * 1_000_000L / RECORD_BYTES; number++) {
                var _ = producer.send(keyedRecord(number)).whenComplete((written, failure) -> {
                    if (failure != null) {
                        outcome.completeExceptionally(failure);
                    }
                });
            }
            producer.flush();
        }
        outcome.getNow(null);
    }

    /** Returns once the new copier has reported that it has caught up. */
    private Process startCopier(Region primary, Region standby) throws Exception {
        var admin = new StandbyClient(standby.client());
        long version = Await.untilReturned(admin::describe).getRole().getVersion();
        Process copier = standby.standby("start", primary.asSource());
        Await.until(
                "the standby has caught up",
                () -> {
                    requireNoFailure(copier);
                    var progress = admin.status().getProgress();
                    return progress.getRoleVersion() > version && progress.getCaughtUp();
                },
                caughtUp -> caughtUp,
                COPY_TIMEOUT);
        return copier;
    }

    /** Samples the age of the newest complete checkpoint, while all records are written in transactions. */
    private void measureAge(Region primary, Region standby, int warmUpSeconds) throws InterruptedException {
        Histogram ageMillis = new Histogram(3);
        int records = RECORDS_PER_SECOND / TRANSACTIONS_PER_SECOND;
        try (var load = new TransactionLoad(primary, records, TRANSACTIONS_PER_SECOND)) {
            Thread.sleep(warmUpSeconds * 1_000L);
            long before = load.committed();
            for (long start = System.nanoTime(); secondsSince(start) < seconds; Thread.sleep(PROBE_INTERVAL_MILLIS)) {
                var status = new StandbyClient(standby.client()).status();
                if (!status.hasProgress()) {
                    throw new IllegalStateException("the broker has no report of the copier");
                }
                ageMillis.recordValue(status.getProgress().getStateAgeMillis());
            }
            record("checkpoint age", "records/s", (double) (load.committed() - before) * records / seconds);
        }
        record("checkpoint age", "p50, ms", (double) ageMillis.getValueAtPercentile(50));
        record("checkpoint age", "p99, ms", (double) ageMillis.getValueAtPercentile(99));
    }

    /** The requests of an idle copier are a part of the figures of {@link #measureQueue}. */
    private void measureIdleCopier(Process copier) throws Exception {
        for (run = 1; run <= runs; run++) {
            long before = writtenBytes(copier);
            Thread.sleep(1_000L * seconds);
            record("idle", "copier writes, kB/s", (writtenBytes(copier) - before) / 1e3 / seconds);
        }
    }

    /** Measures what the copier sends to both clusters, while a consumer slowly works on a large backlog. */
    private void measureQueue(Region primary, Process copier, String kind, Map<String, String> settings)
            throws Exception {
        MillraceClient client = primary.client();
        String name = "jobs-" + kind;
        primary.load().createTopic(name, 1);
        client.queueAdmin().alterGroup(name, settings);
        try (Producer producer = client.newProducer()) {
            IntStream.range(0, QUEUE_BACKLOG)
                    .mapToObj(i ->
                            producer.send(ProducerRecord.of(name, Bytes.utf8("tenant-" + i % 100), Bytes.utf8("job"))))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        try (QueueConsumer queue = client.queue(name, name)) {
            finishJobs(queue); // The first copy of the records and of the group is not measured.
            for (run = 1; run <= runs; run++) {
                long start = System.nanoTime();
                long before = writtenBytes(copier);
                finishJobs(queue);
                record(
                        "queue with a backlog, " + kind,
                        "copier writes, kB/s",
                        (writtenBytes(copier) - before) / 1e3 / secondsSince(start));
            }
        }
        Await.untilAsserted(() -> client.queueAdmin().deleteGroup(name));
    }

    private void finishJobs(QueueConsumer queue) throws InterruptedException {
        for (int i = 0; i < seconds * JOBS_PER_SECOND; i++) {
            queue.receive(1, Await.TIMEOUT).forEach(job -> job.ack().join());
            Thread.sleep(1_000 / JOBS_PER_SECOND);
        }
    }

    /** Returns the bytes that a process has passed to write calls, which include those to sockets. */
    private static long writtenBytes(Process process) throws IOException {
        return Files.readAllLines(Path.of("/proc", Long.toString(process.pid()), "io")).stream()
                .filter(line -> line.startsWith("wchar: "))
                .mapToLong(line -> Long.parseLong(line.substring("wchar: ".length())))
                .sum();
    }

    /** Both kinds of copier start under the same load, and get the same warm-up. */
    private void measureTransactions(Region primary, Region standby) throws Exception {
        try (var load = new TransactionLoad(primary, RECORDS_PER_TRANSACTION, Double.POSITIVE_INFINITY)) {
            for (run = 1; run <= runs; run++) {
                for (boolean takesCheckpoints : List.of(run % 2 == 1, run % 2 == 0)) {
                    Process copier = standby.standby(
                            takesCheckpoints ? Map.of() : WITHOUT_CHECKPOINTS, "start", primary.asSource());
                    Thread.sleep(2_000L * seconds);
                    long before = load.committed();
                    Thread.sleep(1_000L * seconds);
                    record(
                            "transactions/s",
                            takesCheckpoints ? "with checkpoints" : "without checkpoints",
                            (double) (load.committed() - before) / seconds);
                    requireNoFailure(copier);
                    copier.destroy();
                }
            }
        }
    }

    /** Producers that commit keyed records, at most at a total rate of transactions. */
    private static final class TransactionLoad implements AutoCloseable {
        private final AtomicLong committed = new AtomicLong();
        private final AtomicLong keys = new AtomicLong();
        private final List<CompletableFuture<Void>> threads = new ArrayList<>();
        private volatile boolean isClosed;

        TransactionLoad(Region primary, int records, double perSecond) {
            long intervalNanos = (long) (1e9 * TRANSACTIONAL_PRODUCERS / perSecond);
            for (int i = 0; i < TRANSACTIONAL_PRODUCERS; i++) {
                var producer = primary.client().transactionalProducer("bench-" + i);
                long firstNanos = System.nanoTime() + i * intervalNanos / TRANSACTIONAL_PRODUCERS;
                threads.add(CompletableFuture.runAsync(
                        () -> commitUntilClosed(producer, records, firstNanos, intervalNanos),
                        task -> new Thread(task).start()));
            }
        }

        private void commitUntilClosed(
                TransactionalProducer producer, int records, long firstNanos, long intervalNanos) {
            try (producer) {
                for (long dueNanos = firstNanos;
                        !isClosed;
                        dueNanos = Math.max(dueNanos + intervalNanos, System.nanoTime())) {
                    LockSupport.parkNanos(dueNanos - System.nanoTime());
                    producer.inTransaction(transaction -> {
                        for (int i = 0; i < records; i++) {
                            var _ = transaction.send(keyedRecord(keys.incrementAndGet()));
                        }
                    });
                    committed.incrementAndGet();
                }
            }
        }

        long committed() {
            return committed.get();
        }

        @Override
        public void close() {
            isClosed = true;
            threads.forEach(CompletableFuture::join);
        }
    }

    private static ProducerRecord keyedRecord(long number) {
        byte[] value = new byte[RECORD_BYTES];
        ThreadLocalRandom.current().nextBytes(value);
        return ProducerRecord.of(TOPIC, Bytes.utf8("key-" + number), Bytes.wrap(value));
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
        measureUntilWritable(
                "failover",
                standby,
                standby.standby("failover", "--export=" + newDirectory().resolve("discarded")),
                start);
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
