package io.millrace.cluster.soak;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** One run of the soak test. Brokers 1 and 2 run from start to end, and broker 3 restarts now and then. */
final class Soak implements AutoCloseable {
    private static final List<Integer> STEADY_BROKERS = List.of(1, 2);
    private static final int RESTARTING_BROKER = 3;
    private static final int RESTARTS = 24;
    private static final Duration RESTART_INTERVAL_MIN = Duration.ofMinutes(2);
    private static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(20);
    private static final int SAMPLES_PER_REPORT = 15;

    private static final double MEBIBYTE = 1 << 20;
    private static final int HEAP_MEBIBYTES = 512;

    /** The whole heap is resident from the start, so the rest of the resident memory is native. */
    private static final String JAVA_OPTIONS = "-Xms%1$dm -Xmx%1$dm -XX:+AlwaysPreTouch".formatted(HEAP_MEBIBYTES);

    /** Ages of minutes instead of days, and sizes that fill during the warm-up. */
    private static final String SETTINGS = """
            millrace {
              retention-time = 3 minutes
              cleanup-interval = 15 s
              groups.offsets-retention = 2 minutes
              transactions.id-expiration = 2 minutes
              partition.producer-expiry = 2 minutes
              passivation.idle-time = 10 s
              segment-size = 64 KiB
              partition.cache-size = 16 KiB
              cluster.metadata-log-size = 128 KiB
              scheduler.cleanup-interval = 15 s
            }
            """;

    private final Path directory;
    private final Duration length;
    private final boolean plantsLeak;
    private final ProcessCluster cluster;
    private final Measurements measurements = new Measurements();
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile long startNanos = System.nanoTime();

    /** Prepares a run, with the brokers' data and logs and the class histograms in the given directory. */
    Soak(Path directory, Duration length, boolean plantsLeak) throws IOException {
        this.directory = directory;
        this.length = length;
        this.plantsLeak = plantsLeak;
        this.cluster = ProcessCluster.secure(directory, 3, _ -> SETTINGS);
        cluster.useOptimizingCompiler();
        cluster.addJavaOptions(JAVA_OPTIONS);
    }

    Measurements measurements() {
        return measurements;
    }

    /** Runs the cluster and its load, and returns the failures other than growth. */
    List<String> run() throws IOException, InterruptedException, ExecutionException {
        log("starting 3 brokers, with data and logs in " + directory);
        cluster.startAll();
        List<String> failures = new ArrayList<>();
        try (Tenants tenants = new Tenants(cluster, plantsLeak, this::log)) {
            tenants.start();
            startNanos = System.nanoTime();
            FutureTask<Void> restarts = new FutureTask<>(this::restartNowAndThen);
            Thread.ofPlatform().name("restarts").daemon().start(restarts);
            for (int sample = 1; progress() < 1 && !restarts.isDone(); sample++) {
                TimeUnit.NANOSECONDS.sleep(startNanos + sample * SAMPLE_INTERVAL.toNanos() - System.nanoTime());
                sample(tenants);
                if (sample % SAMPLES_PER_REPORT == 0) {
                    log(tenants.totals());
                }
            }
            ended.countDown();
            restarts.get();
            failures.addAll(tenants.finish());
            log(tenants.totals());
        }
        failures.addAll(brokerErrors());
        return failures;
    }

    private double progress() {
        return (double) (System.nanoTime() - startNanos) / length.toNanos();
    }

    /** Alternates between a graceful stop and a kill. */
    private Void restartNowAndThen() throws IOException, InterruptedException {
        long intervalMillis = Math.max(RESTART_INTERVAL_MIN.toMillis(), length.toMillis() / RESTARTS);
        for (boolean kills = false; !ended.await(intervalMillis, TimeUnit.MILLISECONDS); kills = !kills) {
            checkRunning(RESTARTING_BROKER);
            log((kills ? "killing" : "stopping") + " broker " + RESTARTING_BROKER);
            if (kills) {
                cluster.kill(RESTARTING_BROKER);
            } else if (cluster.stop(RESTARTING_BROKER) != 0) {
                throw new AssertionError("the graceful stop of broker " + RESTARTING_BROKER + " has failed");
            }
            long startedNanos = System.nanoTime();
            // Compiling with C2 again after each restart would take a quarter of a machine with two cores.
            cluster.start(RESTARTING_BROKER, ProcessCluster.FAST_STARTUP_OPTIONS);
            Await.until(
                    "broker " + RESTARTING_BROKER + " has caught up",
                    () -> cluster.page(RESTARTING_BROKER, "/ready").isPresent());
            double seconds = (System.nanoTime() - startedNanos) / 1e9;
            measurements.add(Quantity.RESTART, "broker " + RESTARTING_BROKER, progress(), seconds);
            log("broker %d is ready after %.1f s".formatted(RESTARTING_BROKER, seconds));
        }
        checkRunning(RESTARTING_BROKER);
        return null;
    }

    private void checkRunning(int broker) {
        if (!cluster.process(broker).orElseThrow().isAlive()) {
            throw new AssertionError("broker " + broker + " has exited by itself");
        }
    }

    private void sample(Tenants tenants) throws IOException, InterruptedException {
        double progress = progress();
        tenants.sampleLatencies(measurements, progress);
        for (int broker : STEADY_BROKERS) {
            sampleProcess(broker, progress);
            sampleDisk(broker, progress);
        }
        sampleDisk(RESTARTING_BROKER, progress);

        // The operator's client and the permanent tenants' clients also run from start to end.
        Map<String, Long> objects = new ProcessProbe(ProcessHandle.current().pid())
                .liveHeap(histogramOf("clients", progress))
                .objects();
        objects.keySet().removeIf(type -> !type.startsWith("io.millrace.client.") && !type.startsWith("io.grpc."));
        measurements.addObjects("clients", progress, objects);
    }

    private void sampleProcess(int broker, double progress) throws IOException, InterruptedException {
        checkRunning(broker);
        // A real cluster is monitored, and monitoring has state too.
        Await.until(
                "broker " + broker + " returns its metrics",
                () -> cluster.get(broker, "/metrics")
                        .filter(page -> page.statusCode() == 200)
                        .isPresent());

        String source = "broker " + broker;
        ProcessProbe process = new ProcessProbe(cluster.pid(broker));
        measurements.add(
                Quantity.NATIVE_MEMORY, source, progress, process.anonymousBytes() / MEBIBYTE - HEAP_MEBIBYTES);
        measurements.add(Quantity.THREADS, source, progress, (double) process.threads());
        measurements.add(Quantity.OPEN_FILES, source, progress, (double) process.openFiles());
        ProcessProbe.LiveHeap heap = process.liveHeap(histogramOf("broker-" + broker, progress));
        measurements.add(Quantity.LIVE_HEAP, source, progress, heap.bytes() / MEBIBYTE);
        measurements.addObjects(source, progress, heap.objects());
    }

    /** Each quarter keeps its last histogram. */
    private Path histogramOf(String process, double progress) {
        return directory.resolve(process + "-quarter-" + Series.quarterOf(progress) + ".histogram");
    }

    private void sampleDisk(int broker, double progress) {
        File data = cluster.dataOf(broker).toFile();
        long bytes = ProcessProbe.children(data)
                .filter(file -> !file.getName().equals("ballast")) // It is large, and has a fixed size.
                .mapToLong(ProcessProbe::diskBytes)
                .sum();
        long metadataBytes = ProcessProbe.children(new File(data, "replicas"))
                .filter(replica -> replica.getName().startsWith("__metadata"))
                .mapToLong(ProcessProbe::diskBytes)
                .sum();
        measurements.add(Quantity.DISK, "broker " + broker, progress, bytes / MEBIBYTE);
        measurements.add(Quantity.METADATA, "broker " + broker, progress, metadataBytes / 1_024.0);
    }

    /** Returns the logged errors, and the restarts within a process, which would hide a leak. */
    private List<String> brokerErrors() throws IOException {
        List<String> errors = new ArrayList<>();
        for (int broker = 1; broker <= RESTARTING_BROKER; broker++) {
            for (String line : Files.readAllLines(cluster.outputOf(broker))) {
                if (line.contains(" ERROR ") || line.contains("; restarting in ")) {
                    errors.add("broker " + broker + " has logged: " + line);
                }
            }
        }
        return errors;
    }

    private void log(String text) {
        System.out.printf(
                "%tT  %5.1f min  %s%n",
                LocalTime.now(ZoneId.systemDefault()), (System.nanoTime() - startNanos) / 60e9, text);
    }

    @Override
    public void close() {
        ended.countDown();
        cluster.close();
    }
}
