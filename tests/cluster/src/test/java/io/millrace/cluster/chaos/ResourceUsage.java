package io.millrace.cluster.chaos;

import io.millrace.cluster.ProcessCluster;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Samples the resources of one broker process during a long run, to show whether they level off. Linux only. */
final class ResourceUsage implements AutoCloseable {
    private static final int SAMPLES = 12;
    private static final double MEBIBYTE = 1 << 20;

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private final List<String> rows = new CopyOnWriteArrayList<>();
    private final ProcessCluster cluster;
    private final int broker;
    private final Path directory;

    /** @param directory receives a class histogram for each sample */
    ResourceUsage(ProcessCluster cluster, int broker, Path directory) {
        this.cluster = cluster;
        this.broker = broker;
        this.directory = directory;
    }

    void start(long runMillis) {
        for (int i = 1; i <= SAMPLES; i++) {
            long seconds = runMillis / 1_000 * i / SAMPLES;
            var _ = timer.schedule(
                    () -> rows.add("%8d %s".formatted(seconds, sample(seconds))), seconds, TimeUnit.SECONDS);
        }
    }

    void print() {
        if (!rows.isEmpty()) {
            System.out.printf("%nresources of broker %d, which was never killed%n", broker);
            System.out.println("  second  live heap, MiB  threads  descriptors  internal topics, MiB");
            rows.forEach(System.out::println);
        }
    }

    private String sample(long seconds) throws InterruptedException {
        String pid = Long.toString(cluster.pid(broker));
        try {
            long internalBytes = children(
                            cluster.dataOf(broker).resolve("replicas").toFile())
                    .filter(replica -> replica.getName().startsWith("__"))
                    .flatMap(ResourceUsage::children)
                    .mapToLong(File::length)
                    .sum();
            return "%15.1f %8d %12d %21.1f"
                    .formatted(
                            liveHeapBytes(pid, directory.resolve("histogram-" + seconds + ".txt")) / MEBIBYTE,
                            children(new File("/proc/" + pid + "/task")).count(),
                            children(new File("/proc/" + pid + "/fd")).count(),
                            internalBytes / MEBIBYTE);
        } catch (IOException e) {
            return "no sample: " + e.getMessage();
        }
    }

    /** Causes a full collection. */
    private static long liveHeapBytes(String pid, Path histogram) throws IOException, InterruptedException {
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        // The timeout outlasts a pause of the broker.
        new ProcessBuilder(jcmd, "-J-Dsun.tools.attach.attachTimeout=60000", pid, "GC.class_histogram")
                .redirectErrorStream(true)
                .redirectOutput(histogram.toFile())
                .start()
                .waitFor();
        Matcher total = Pattern.compile("Total +\\d+ +(\\d+)").matcher(Files.readString(histogram));
        if (!total.find()) {
            throw new IOException("jcmd failed; see " + histogram);
        }
        return Long.parseLong(total.group(1));
    }

    private static Stream<File> children(File directory) {
        return Stream.ofNullable(directory.listFiles()).flatMap(Arrays::stream);
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}
