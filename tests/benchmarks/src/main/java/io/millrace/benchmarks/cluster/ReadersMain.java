package io.millrace.benchmarks.cluster;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Several consumers, each with connections of its own, that read a whole topic at the same time: for {@code bin/bench
 * scenarios readers}.
 */
@Command(name = "readers", mixinStandardHelpOptions = true)
public final class ReadersMain implements Callable<Integer> {
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(60);

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--bootstrap-server", required = true, description = "Bootstrap brokers: host:port,host:port")
    private String bootstrap;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(names = "--topic", required = true)
    private String topic;

    @Option(names = "--consumers", description = "Number of consumers. Default: 6.")
    private int consumers = 6;

    @Option(names = "--records", required = true, description = "Number of records that each consumer reads.")
    private long records;

    @Option(names = "--follower-read", description = "Read from followers instead of the leaders.")
    private boolean anyReplica;

    private ReadersMain() {}

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ReadersMain()).execute(arguments));
    }

    /** Prints the number of seconds until all consumers have read all records. */
    @Override
    public Integer call() throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(consumers);
        long startNanos = System.nanoTime();
        List<Future<?>> reading = new ArrayList<>();
        for (int i = 0; i < consumers; i++) {
            reading.add(threads.submit(this::readAll));
        }
        for (Future<?> one : reading) {
            one.get();
        }
        System.out.printf("%.1f%n", (System.nanoTime() - startNanos) / (double) TimeUnit.SECONDS.toNanos(1));
        threads.shutdown();
        return 0;
    }

    private void readAll() {
        try (MillraceClient client =
                        MillraceClient.builder().bootstrap(bootstrap).build();
                Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withFollowerRead(anyReplica))) {
            consumer.assign(consumer.partitionsOf(topic));
            long read = 0;
            while (read < records) {
                int polled = consumer.poll(POLL_TIMEOUT).size();
                if (polled == 0) {
                    throw new IllegalStateException(
                            "no records arrived for " + POLL_TIMEOUT.toSeconds() + " s after " + read + " records");
                }
                read += polled;
            }
        }
    }
}
