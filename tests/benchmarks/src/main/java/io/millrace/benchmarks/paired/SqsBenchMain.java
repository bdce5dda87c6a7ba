package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.machine.Machine;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.servers.JavaCommand;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.client.MillraceClient;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.testing.ElasticMqProcess;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code bin/bench sqs}. */
@Command(
        name = "bin/bench sqs",
        mixinStandardHelpOptions = true,
        description = "Measures the SQS listener of three brokers beside one ElasticMQ, with the AWS SDK for Java.")
final class SqsBenchMain extends PairedBench {
    private static final int WORKERS = 16;
    private static final Duration SETTLE_MAX = Duration.ofSeconds(2);

    @Option(
            names = "--warm-ups",
            paramLabel = "N",
            description = "Unmeasured runs of the first case. Later cases need fewer. Default: 8.")
    private int warmUps = 8;

    private final List<Long> serverPids = new ArrayList<>();

    private SqsBenchMain() {}

    /** Runs {@code bin/bench sqs}. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SqsBenchMain()).execute(arguments));
    }

    @Override
    void measure() throws Exception {
        samples().note(Machine.description());
        ElasticMqProcess peer = closeLater(ElasticMqProcess.start(JavaCommand.of(), newDirectory()));
        samples().note("ElasticMQ " + peer.version());
        MillraceCluster cluster = startCluster("-Dmillrace.leader-balance.enabled=off", newDirectory());
        serverPids.add(peer.pid());
        serverPids.addAll(cluster.pids());
        SqsLoad ours = closeLater(new SqsLoad(cluster.httpEndpoints(), cluster.pids()));
        SqsLoad theirs = closeLater(new SqsLoad(List.of(peer.endpoint()), List.of(peer.pid())));
        MillraceClient client = closeLater(
                MillraceClient.builder().bootstrap(cluster.bootstrap()).build());
        BenchMain.log("the load average is %s", Machine.loadAverageNow());

        Duration duration = Duration.ofSeconds(seconds);
        int laterWarmUps = warmUps / 4;
        compare("single", warmUps, "millrace", "elasticmq", isPeer -> run(isPeer ? theirs : ours, WORKERS, 1));
        compare("batches", laterWarmUps, "millrace", "elasticmq", isPeer -> run(isPeer ? theirs : ours, WORKERS, 10));
        compare("latency", laterWarmUps, "millrace", "elasticmq", isPeer -> run(isPeer ? theirs : ours, 1, 1));
        compare("idle", 0, "millrace", "elasticmq", isPeer -> {
            SqsLoad load = isPeer ? theirs : ours;
            return run(load, () -> load.deliverToIdle(load::longPoll, duration));
        });
        try (QueueConsumer consumer = client.queue(SqsLoad.QUEUE, SqsLoad.QUEUE)) {
            ours.warmUp(
                    handler -> receive(consumer, handler),
                    WORKERS,
                    duration.multipliedBy(warmUps).dividedBy(2));
        }
        compare("protocols", 0, "SQS", "gRPC", isGrpc -> {
            if (!isGrpc) {
                return run(ours, () -> ours.deliverToIdle(ours::longPoll, duration));
            }
            try (QueueConsumer consumer = client.queue(SqsLoad.QUEUE, SqsLoad.QUEUE)) {
                consumer.ready().join();
                return run(ours, () -> ours.deliverToIdle(handler -> receive(consumer, handler), duration));
            }
        });
    }

    private static void receive(QueueConsumer consumer, Runnable handler) {
        QueueMessage message = consumer.receive(1, Duration.ofSeconds(20)).get(0);
        handler.run();
        message.ack().join();
    }

    private Map<String, Double> run(SqsLoad load, int workers, int batchSize) throws Exception {
        return run(load, () -> load.cycle(workers, batchSize, Duration.ofSeconds(seconds)));
    }

    /** Adds the share of the JIT compilers, which shows whether the warm-up was long enough. */
    private Map<String, Double> run(SqsLoad load, Callable<Map<String, Double>> scenario) throws Exception {
        awaitIdleServers();
        double compilerBefore = ProcessUsage.compilerSeconds(load.pids());
        double totalBefore = load.serverCpuSeconds();
        Map<String, Double> figures = new HashMap<>(scenario.call());
        double compiler = ProcessUsage.compilerSeconds(load.pids()) - compilerBefore;
        figures.put(
                "JIT compiler's share of the CPU time, %", 100 * compiler / (load.serverCpuSeconds() - totalBefore));
        return figures;
    }

    /** Keeps the compilations and the cleanup after one system's run out of the other's. */
    private void awaitIdleServers() throws InterruptedException {
        long start = System.nanoTime();
        double cpuSeconds;
        do {
            double before = ProcessUsage.of(serverPids).cpuSeconds();
            Thread.sleep(200);
            cpuSeconds = ProcessUsage.of(serverPids).cpuSeconds() - before;
        } while (cpuSeconds > 0.04 && System.nanoTime() - start < SETTLE_MAX.toNanos());
    }
}
