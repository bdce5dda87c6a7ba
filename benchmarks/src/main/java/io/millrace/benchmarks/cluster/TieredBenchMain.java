package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.Machine;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.benchmarks.servers.SeaweedStore;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.client.common.Transport;
import io.millrace.store.ObjectStores;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code bin/bench tiered}. A broker has one store, so the write case has a cluster of its own. */
@Command(
        name = "bin/bench tiered",
        mixinStandardHelpOptions = true,
        description = "Measures tiered storage on three brokers, with records of 1 KiB. The case 'write' uploads to a"
                + " directory. The other cases share one partition's history, on brokers with heaps of 512 MiB.")
final class TieredBenchMain implements Callable<Integer> {
    private enum Case {
        WRITE,
        READ,
        REBUILD,
        READERS
    }

    @Option(
            names = "--cases",
            split = ",",
            paramLabel = "CASE",
            description = "write, read, rebuild or readers. Default: all.")
    private Set<Case> cases = EnumSet.allOf(Case.class);

    @Option(names = "--runs", paramLabel = "N", description = "Interleaved runs, after the warm-up. Default: 3.")
    private int runs = 3;

    @Option(names = "--seconds", paramLabel = "N", description = "Duration of a producer's run. Default: 5.")
    private int seconds = 5;

    @Option(
            names = "--megabytes",
            paramLabel = "N",
            description = "Size of the history. A read takes 20%% of it, and 5%% stays local. Default: 5000.")
    private int megabytes = 5_000;

    @Option(
            names = "--directory-store",
            description = "Keep the history in a directory. Default: in SeaweedFS, if 'weed' is on the PATH.")
    private boolean directoryStore;

    @Option(names = "--base-port", paramLabel = "N", description = "The servers use ports N to N+27. Default: 9692.")
    private int basePort = 9_692;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--home", paramLabel = "DIR", required = true, hidden = true)
    private Path home;

    private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

    private TieredBenchMain() {}

    /** Runs {@code bin/bench tiered}. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new TieredBenchMain())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Runtime.getRuntime().addShutdownHook(new Thread(this::stop));
        if (cases.contains(Case.WRITE)) {
            TieredScenarios scenarios = start(false, "");
            scenarios.createWriteTopics();
            compare("write", 3, "tiered", "untiered", scenarios::write);
            stop();
        }
        if (cases.equals(Set.of(Case.WRITE))) {
            return 0;
        }
        TieredScenarios scenarios = start(!directoryStore && SeaweedStore.isInstalled(), "-Xmx512m");
        scenarios.loadHistory(megabytes * 1_000_000L);
        if (cases.contains(Case.READERS)) {
            compare("readers", 1, "beside " + TieredScenarios.READERS + " readers", "alone", scenarios::readers);
        }
        if (cases.contains(Case.READ)) { // after the readers, which warm up the same code
            compare("read", 1, "consumer", "download", scenarios::read);
        }
        if (cases.contains(Case.REBUILD)) {
            scenarios.loadTail();
            compare("rebuild", 1, "with history", "only the tail", scenarios::rebuild);
        }
        return 0;
    }

    private TieredScenarios start(boolean s3, String heap) throws Exception {
        Path directory = Files.createTempDirectory("millrace-bench-");
        resources.push(() -> BenchMain.delete(directory));
        Path objects = Files.createDirectory(directory.resolve("objects"));
        String url = s3
                ? SeaweedStore.start(closeLater(new ProcessGroup()), objects, basePort + ServerCluster.PORTS)
                : objects.toUri().toString();
        BenchMain.log("starting brokers with the store %s; the load average is %s", url, Machine.loadAverageNow());
        // Tiered topics delete segments every second, so the others must too. A throttle would hide a slow rebuild.
        StringBuilder options = new StringBuilder(heap + " -Dmillrace.remote-storage.url=" + url
                + " -Dmillrace.cleanup-interval=1s -Dmillrace.reassignment.throttle=0"
                + " -Dmillrace.leader-balance.enabled=off");
        SeaweedStore.CREDENTIALS.forEach((name, value) -> options.append(" -D" + name + "=" + value));
        MillraceCluster cluster = closeLater(new MillraceCluster(home, options.toString(), directory, basePort, false));
        cluster.start();
        return closeLater(new TieredScenarios(
                cluster,
                directory,
                closeLater(new MillraceLoadClient(cluster.bootstrap(), Transport.NATIVE, true)),
                closeLater(ObjectStores.open(url)),
                Duration.ofSeconds(seconds)));
    }

    /** One run of a case or of its baseline, which returns its figures by name. */
    private interface Run {
        Map<String, Double> measure(boolean baseline) throws Exception;
    }

    /** Runs pairs in alternating order, and prints a table. A ratio is computed within each pair. */
    private void compare(String name, int warmUps, String subject, String baseline, Run run) throws Exception {
        Map<String, List<Double>> subjects = new TreeMap<>();
        Map<String, List<Double>> baselines = new TreeMap<>();
        for (int pair = -warmUps; pair < runs; pair++) {
            for (boolean isBaseline : List.of(pair % 2 == 0, pair % 2 != 0)) {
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
                    figures.forEach((figure, value) -> (isBaseline ? baselines : subjects)
                            .computeIfAbsent(figure, key -> new ArrayList<>())
                            .add(value));
                }
            }
        }
        List<List<String>> rows = new ArrayList<>(List.of(List.of(name, subject, baseline, "ratio")));
        subjects.forEach((figure, values) -> {
            List<Double> divisors = baselines.getOrDefault(figure, List.of());
            List<Double> ratios = IntStream.range(0, divisors.size())
                    .mapToObj(i -> values.get(i) / divisors.get(i))
                    .toList();
            rows.add(List.of(figure, format(values), format(divisors), format(ratios)));
        });
        System.out.println("\n" + ResultsTable.markdown(rows));
    }

    private static String format(List<Double> values) {
        return Spread.of(values)
                .map(spread ->
                        String.format(Locale.ROOT, "%,.2f (%,.2f–%,.2f)", spread.median(), spread.min(), spread.max()))
                .orElse("–");
    }

    private <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    private synchronized void stop() {
        while (!resources.isEmpty()) {
            try {
                resources.pop().close();
            } catch (Exception e) {
                BenchMain.log("cannot stop a server or a client: %s", e);
            }
        }
    }
}
