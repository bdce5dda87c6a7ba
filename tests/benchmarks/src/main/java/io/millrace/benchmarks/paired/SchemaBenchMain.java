package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.cluster.LoadClient;
import io.millrace.benchmarks.cluster.MillraceLoadClient;
import io.millrace.benchmarks.machine.Machine;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.schema.Schemas;
import io.millrace.schema.WireFormat;
import io.millrace.schema.format.ParsedSchema;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The command {@code bin/bench schemas}. Each level of validation has a topic with its name. */
@Command(
        name = "bin/bench schemas",
        mixinStandardHelpOptions = true,
        description = "Measures schema validation on three brokers, with Avro records of 1 KiB and 20 fields.")
final class SchemaBenchMain extends PairedBench {
    private static final int PARTITIONS = 3;
    private static final int FIELDS = 20;
    private static final List<String> TYPES = List.of("\"long\"", "\"double\"", "\"string\"", "[\"null\",\"string\"]");

    /** Ten such strings bring a record to 1 KiB. */
    private static final int STRING_LENGTH = 92;

    private static final String SCHEMA = "{\"type\":\"record\",\"name\":\"Event\",\"fields\":["
            + fields(i -> "{\"name\":\"f" + i + "\",\"type\":" + TYPES.get(i % TYPES.size()) + "}") + "]}";

    private SchemaBenchMain() {}

    /** Runs {@code bin/bench schemas}. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SchemaBenchMain()).execute(arguments));
    }

    @Override
    void measure() throws Exception {
        MillraceCluster cluster =
                startCluster("-Dmillrace.cleanup-interval=1s -Dmillrace.leader-balance.enabled=off", newDirectory());
        MillraceLoadClient load = closeLater(new MillraceLoadClient(cluster.bootstrap()));
        int id = 0;
        for (String level : List.of("none", "id", "payload")) {
            var settings = Map.of("value.schema.validation", level, "retention.bytes", Integer.toString(64 << 20));
            load.client().admin().createTopic(level, PARTITIONS, ServerCluster.COUNT, settings);
            var source = new SchemaSource(SchemaSource.Type.AVRO, SCHEMA, List.of());
            id = load.client().schemas().register(level + "-value", source).id(); // equal schemas share an id
        }
        List<byte[]> values = values(id);
        BenchMain.log("a record has %d bytes; the load average is %s", values.get(0).length, Machine.loadAverageNow());
        compare("payload", 3, "validated", "plain", none -> write(cluster, load, none ? "none" : "payload", values));
        // Payload validation has warmed up this code too.
        compare("id", 0, "validated", "plain", none -> write(cluster, load, none ? "none" : "id", values));
    }

    private Map<String, Double> write(MillraceCluster cluster, LoadClient load, String topic, List<byte[]> values)
            throws Exception {
        double cpuBefore = ProcessUsage.of(cluster.pids()).cpuSeconds();
        LoadGenerator generator = new LoadGenerator(0, Duration.ZERO, Duration.ofSeconds(seconds));
        try (LoadClient.Sender sender = load.sender(topic, PARTITIONS, values, true)) {
            LoadGenerator.Result result = generator.run(sender);
            if (result.failed() > 0) {
                throw new IllegalStateException(result.failed() + " records failed", generator.firstFailure());
            }
            double rate = result.recordsPerSecond() * values.get(0).length / 1e6;
            double cpuSeconds = ProcessUsage.of(cluster.pids()).cpuSeconds() - cpuBefore;
            return Map.of("MB/s", rate, "broker CPU s per GB", cpuSeconds / (rate * seconds) * 1e3);
        }
    }

    private static List<byte[]> values(int id) {
        ParsedSchema schema = Schemas.parse(ResolvedSchema.newBuilder()
                .setDefinition(SchemaDefinition.newBuilder().setText(SCHEMA))
                .build());
        Random random = new Random(1);
        return Stream.generate(() -> fields(i -> "\"f" + i + "\":" + value(TYPES.get(i % TYPES.size()), random)))
                .limit(1_024)
                .map(json -> WireFormat.frame(id, schema.fromJson("{" + json + "}", "")))
                .toList();
    }

    private static String value(String type, Random random) {
        return type.contains("string")
                ? random.ints(STRING_LENGTH, 'a', 'z')
                        .mapToObj(Character::toString)
                        .collect(Collectors.joining("", "\"", "\""))
                : Long.toString(random.nextLong(1L << 42, 1L << 47));
    }

    private static String fields(IntFunction<String> field) {
        return IntStream.range(0, FIELDS).mapToObj(field).collect(Collectors.joining(","));
    }
}
