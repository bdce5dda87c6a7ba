package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.report.SampleLog;
import io.millrace.benchmarks.servers.MillraceCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import picocli.CommandLine.Option;

/** A command that compares cases with their baselines, and stops its servers when the process exits. */
abstract class PairedBench implements Callable<Integer> {
    @Option(names = "--runs", paramLabel = "N", description = "Interleaved runs, after the warm-up. Default: 3.")
    int runs = 3;

    @Option(names = "--seconds", paramLabel = "N", description = "Duration of a producer's run. Default: 5.")
    int seconds = 5;

    @Option(names = "--base-port", paramLabel = "N", description = "The servers use ports N to N+27. Default: 9692.")
    int basePort = 9_692;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--home", paramLabel = "DIR", required = true, hidden = true)
    Path home;

    @Option(names = "--out", required = true, hidden = true)
    private Path out = Path.of("");

    private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

    abstract void measure() throws Exception;

    @Override
    public final Integer call() throws Exception {
        Runtime.getRuntime().addShutdownHook(new Thread(this::stop));
        measure();
        samples().print();
        return 0;
    }

    SampleLog samples() {
        return new SampleLog(out);
    }

    Path newDirectory() throws IOException {
        Path directory = Files.createTempDirectory("millrace-bench-");
        resources.push(() -> BenchMain.delete(directory));
        return directory;
    }

    MillraceCluster startCluster(String javaOptions, Path directory) throws Exception {
        return startCluster(javaOptions, directory, false);
    }

    MillraceCluster startCluster(String javaOptions, Path directory, boolean secure) throws Exception {
        MillraceCluster cluster = closeLater(new MillraceCluster(home, javaOptions, directory, basePort, secure));
        cluster.start();
        return cluster;
    }

    /** One run of a case or of its baseline, which returns its figures by name. */
    interface Run {
        Map<String, Double> measure(boolean baseline) throws Exception;
    }

    /** Runs pairs in alternating order, and records their figures. A ratio is computed within each pair. */
    void compare(String name, int warmUps, String subject, String baseline, Run run) throws Exception {

        for (int pair = -warmUps; pair < runs; pair++) {
            for (boolean isBaseline : List.of(pair % 2 != 0, pair % 2 == 0)) {
                Map<String, Double> figures = new TreeMap<>(run.measure(isBaseline));
                BenchMain.log(
                        "%s, %s%s: %s",
                        name,
                        isBaseline ? baseline : subject,
                        pair < 0 ? " (warm-up)" : "",
                        figures.values().stream()
                                .map(value -> String.format(Locale.ROOT, "%.2f", value))
                                .toList());
                if (pair >= 0) {
                    for (var figure : figures.entrySet()) {
                        samples()
                                .add(
                                        name,
                                        figure.getKey(),
                                        isBaseline ? baseline : subject,
                                        pair + 1,
                                        figure.getValue());
                    }
                }
            }
        }
    }

    <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    synchronized void stop() {
        while (!resources.isEmpty()) {
            try {
                resources.pop().close();
            } catch (Exception e) {
                BenchMain.log("cannot stop a server or a client: %s", e);
            }
        }
    }
}
