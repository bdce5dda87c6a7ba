package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.cluster.MillraceLoadClient;
import io.millrace.benchmarks.machine.Machine;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.benchmarks.servers.SeaweedStore;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.objectstore.ObjectStores;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code bin/bench tiered}. A broker has one store, so the write case has a cluster of its own. */
@Command(
        name = "bin/bench tiered",
        mixinStandardHelpOptions = true,
        description = "Measures tiered storage on three brokers, with records of 1 KiB. The case 'write' uploads to a"
                + " directory. The other cases share one partition's history, on brokers with heaps of 512 MiB.")
final class TieredBenchMain extends PairedBench {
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

    @Option(
            names = "--megabytes",
            paramLabel = "N",
            description = "Size of the history. A read takes 20%% of it, and 5%% stays local. Default: 5000.")
    private int megabytes = 5_000;

    @Option(
            names = "--directory-store",
            description = "Keep the history in a directory. Default: in SeaweedFS, if 'weed' is on the PATH.")
    private boolean directoryStore;

    private TieredBenchMain() {}

    /** Runs {@code bin/bench tiered}. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new TieredBenchMain())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    void measure() throws Exception {
        if (cases.contains(Case.WRITE)) {
            TieredScenarios scenarios = start(false, "");
            scenarios.createWriteTopics();
            compare("write", 3, "tiered", "untiered", scenarios::write);
            stop();
        }
        if (cases.equals(Set.of(Case.WRITE))) {
            return;
        }
        boolean s3 = !directoryStore && SeaweedStore.isInstalled();
        samples().note("The tiered history has " + megabytes + " MB, in " + (s3 ? "SeaweedFS" : "a directory"));
        TieredScenarios scenarios = start(s3, "-Xmx512m");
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
    }

    private TieredScenarios start(boolean s3, String heap) throws Exception {
        Path directory = newDirectory();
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
        MillraceCluster cluster = startCluster(options.toString(), directory);
        return closeLater(new TieredScenarios(
                cluster,
                directory,
                closeLater(new MillraceLoadClient(cluster.bootstrap())),
                closeLater(ObjectStores.open(url)),
                Duration.ofSeconds(seconds)));
    }
}
