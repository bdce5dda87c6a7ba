package io.millrace.cli.records;

import io.millrace.cli.load.LoadGenerator;
import io.millrace.cli.load.Payloads;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.TopicArgument;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code millrace bench} command, which produces generated records and measures their acknowledgements. */
@Command(
        name = "bench",
        mixinStandardHelpOptions = true,
        description = {
            "Measure produce throughput and latency with generated records, or read throughput with --read.",
            "",
            "By default, records are sent as fast as the cluster accepts them. With --rate, they are sent at a fixed"
                    + " rate, and latency is measured from each record's scheduled send time, so that stalls are included."
                    + " The --warm-up period is not measured."
        },
        footer = {
            "",
            "Examples:",
            "  millrace bench load --record-size 1024 --duration 20s",
            "  millrace bench load --rate 1000 --duration 60s --json",
            "  millrace bench load --read"
        })
public final class BenchCommand implements Callable<Integer> {
    private final Console console;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    @Mixin
    private final ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private final TopicArgument topic = new TopicArgument();

    @Mixin
    private final CompressionOption compression = new CompressionOption();

    @Option(
            names = {"-s", "--record-size"},
            paramLabel = "BYTES",
            defaultValue = "1024",
            description = "Size of each record value. Default: 1024.")
    private int recordSize;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = {"-d", "--duration"},
            paramLabel = "TIME",
            defaultValue = "30s",
            converter = ConnectionOptions.DurationConverter.class,
            description = "Length of the measurement. Default: 30s.")
    private Duration duration;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = {"-w", "--warm-up"},
            paramLabel = "TIME",
            defaultValue = "10s",
            converter = ConnectionOptions.DurationOrZeroConverter.class,
            description = "How long to produce before the measurement starts; 0 skips the warm-up. Default: 10s.")
    private Duration warmUp;

    @Option(
            names = {"-r", "--rate"},
            paramLabel = "N",
            defaultValue = "0",
            description = "Records per second. Default: unlimited.")
    private int rate;

    @Option(
            names = "--batch-size",
            paramLabel = "BYTES",
            defaultValue = "262144",
            description = "Maximum size of a batch. Default: 262144.")
    private int batchSize;

    @Option(
            names = "--read",
            description = "Measure reading instead: read all existing records of the topic once, as fast as possible.")
    private boolean read;

    @Option(names = "--follower-read", description = "With --read, allow reading from followers.")
    private boolean followerRead;

    @Option(names = "--json", description = "Print the result as JSON.")
    private boolean json;

    public BenchCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() {
        checkArguments();
        ProducerSettings settings = settings();
        if (read) {
            try (MillraceClient client = connection.client(console)) {
                new ReadBench(console, topic.name(), followerRead, json).run(client);
                return ExitStatus.OK;
            }
        }
        try (MillraceClient client = connection.client(console);
                Producer producer = client.newProducer(settings)) {
            client.partitions(topic.name()); // an unknown topic fails here, with one clear error
            LoadGenerator.Result result = new LoadGenerator(rate, warmUp, duration).run(target(producer));
            report(result);
            return result.failed() == 0 ? ExitStatus.OK : ExitStatus.FAILED;
        }
    }

    private ProducerSettings settings() {
        try {
            return compression
                    .applyTo(ProducerSettings.DEFAULT)
                    .withBatchBytesMax(batchSize)
                    .withDeliveryTimeout(connection.timeout());
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()));
        }
    }

    private void checkArguments() {
        if (recordSize < 0 || rate < 0) {
            throw new ParameterException(spec.commandLine(), "--record-size and --rate must not be negative");
        }
    }

    private LoadGenerator.Target target(Producer producer) {
        List<Bytes> values =
                Payloads.random(recordSize).stream().map(Bytes::wrap).toList();
        return new LoadGenerator.Target() {
            @Override
            public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
                Bytes value = values.get((int) (number % values.size()));
                producer.send(
                        ProducerRecord.of(topic.name(), value),
                        (metadata, failure) -> acknowledgement.completed(failure));
            }

            @Override
            public void flush() {
                producer.flush();
            }
        };
    }

    private void report(LoadGenerator.Result result) {
        double seconds = result.duration().toNanos() / 1e9;
        double perSecond = result.recordsPerSecond();
        double megabytesPerSecond = perSecond * recordSize / 1e6;
        double gapMillis = result.longestGap().toNanos() / 1e6;
        double maxMillis = result.latencyMicros().getMaxValue() / 1e3;
        if (json) {
            console.print(Json.line(out -> {
                out.writeStartObject();
                out.writeStringField("topic", topic.name());
                out.writeNumberField("recordBytes", recordSize);
                out.writeNumberField("seconds", seconds);
                out.writeNumberField("recordsAcknowledged", result.acknowledged());
                out.writeNumberField("recordsFailed", result.failed());
                out.writeNumberField("recordsPerSecond", Math.round(perSecond));
                out.writeNumberField("ackP50Millis", result.latencyMillis(50));
                out.writeNumberField("ackP99Millis", result.latencyMillis(99));
                out.writeNumberField("ackP999Millis", result.latencyMillis(99.9));
                out.writeNumberField("ackMaxMillis", maxMillis);
                out.writeNumberField("longestGapMillis", gapMillis);
                out.writeEndObject();
            }));
        } else {
            console.print(String.format(
                    Locale.ROOT,
                    "%,d records acknowledged in %.1f s: %,.0f/s, %.1f MB/s%n"
                            + "latency: p50 %.2f ms, p99 %.2f ms, p99.9 %.2f ms, max %.2f ms%n"
                            + "longest time without an acknowledgement: %.0f ms%n" + "failed: %,d%n",
                    result.acknowledged(),
                    seconds,
                    perSecond,
                    megabytesPerSecond,
                    result.latencyMillis(50),
                    result.latencyMillis(99),
                    result.latencyMillis(99.9),
                    maxMillis,
                    gapMillis,
                    result.failed()));
        }
    }
}
