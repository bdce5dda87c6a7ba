package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.LoadClient;
import io.millrace.benchmarks.cluster.MillraceLoadClient;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.cli.load.LoadGenerator;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The cost of distance between brokers. The baseline passes through the same {@link DelayProxy}, without a delay. */
@Command(
        name = "bin/bench delay",
        mixinStandardHelpOptions = true,
        description = "Measures writes of 1 KiB with 5 ms of one-way delay between three brokers, and without it."
                + " The producer has no delay. Linux only.")
final class NetworkDelayBenchMain extends PairedBench {
    private static final Duration DELAY = Duration.ofMillis(5);
    private static final int RECORD_BYTES = 1_024;

    /** The brokers advertise this address to each other, but listen on 127.0.0.1. */
    private static final String PROXY_HOST = "127.0.0.2";

    /** A producer's load. A rate of 0 is unlimited. */
    private record Workload(String name, int partitions, int recordsPerSecond, int warmUps) {}

    private static final List<Workload> WORKLOADS = List.of(
            new Workload("throughput-12", 12, 0, 3),
            new Workload("throughput-1", 1, 0, 0),
            new Workload("latency-1000", 1, 1_000, 2),
            new Workload("latency-50", 1, 50, 0));

    private NetworkDelayBenchMain() {}

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new NetworkDelayBenchMain()).execute(arguments));
    }

    @Override
    void measure() throws Exception {
        DelayProxy proxy = closeLater(new DelayProxy());
        for (int port = basePort; port < basePort + ServerCluster.PORTS; port++) {
            proxy.forward(
                    new InetSocketAddress(PROXY_HOST, port),
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        }
        MillraceCluster cluster = startCluster(
                "-Dmillrace.cleanup-interval=1s -Dmillrace.leader-balance.enabled=off -Dmillrace.cluster.host="
                        + PROXY_HOST + " -Dmillrace.cluster.bind-host=127.0.0.1",
                newDirectory());
        MillraceLoadClient load = closeLater(new MillraceLoadClient(cluster.bootstrap()));
        for (Workload workload : WORKLOADS) {
            var settings = Map.of("retention.bytes", Integer.toString(64 << 20));
            load.client().admin().createTopic(workload.name(), workload.partitions(), ServerCluster.COUNT, settings);
            compare(workload.name(), workload.warmUps(), "5 ms", "no delay", baseline -> {
                proxy.setDelay(baseline ? Duration.ZERO : DELAY);
                return write(load, workload);
            });
        }
    }

    private Map<String, Double> write(LoadClient load, Workload workload) throws Exception {
        boolean unlimited = workload.recordsPerSecond() == 0;
        byte[] value = new byte[RECORD_BYTES];
        new Random(1).nextBytes(value);
        LoadGenerator generator =
                new LoadGenerator(workload.recordsPerSecond(), Duration.ofMillis(300), Duration.ofSeconds(seconds));
        try (LoadClient.Sender sender =
                load.sender(workload.name(), workload.partitions(), List.of(value), unlimited)) {
            LoadGenerator.Result result = generator.run(sender);
            if (result.failed() > 0) {
                throw new IllegalStateException(result.failed() + " records failed", generator.firstFailure());
            }
            return unlimited
                    ? Map.of("MB/s", result.recordsPerSecond() * RECORD_BYTES / 1e6)
                    : Map.of("p50 ms", result.latencyMillis(50), "p99 ms", result.latencyMillis(99));
        }
    }
}
