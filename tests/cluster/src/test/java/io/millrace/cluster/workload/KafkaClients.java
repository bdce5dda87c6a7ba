package io.millrace.cluster.workload;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.client.MillraceClient;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.chaos.audit.KafkaAudit;
import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Kafka's unmodified {@code VerifiableProducer}, and one {@code VerifiableConsumer} for each group protocol. They are
 * processes, which run from the jars in the directory that the system property {@code kafka.lib} names.
 */
public final class KafkaClients implements AutoCloseable {
    public static final String TOPIC = "chaos-kafka";
    /** The group protocols, which are also the names of the groups. */
    public static final String CLASSIC = "classic";

    public static final String KIP_848 = "consumer";

    private static final String PRODUCER = "producer";
    private static final int PARTITIONS = 3;
    private static final int RECORDS_PER_SECOND = 50;
    private static final ObjectMapper JSON = new ObjectMapper();

    /** VerifiableProducer turns retries off by default. Small batches put several of them in flight. */
    private static final String PRODUCER_PROPERTIES =
            """
            enable.idempotence=true
            retries=2147483647
            batch.size=256
            """;

    private final Path directory;
    private final String bootstrap;
    private final Optional<Path> caFile;
    private final Map<String, Process> processes = new ConcurrentSkipListMap<>();

    public KafkaClients(Path directory, List<String> addresses, Optional<Path> caFile) {
        this.directory = directory;
        this.bootstrap = String.join(",", addresses);
        this.caFile = caFile;
    }

    /** Creates the topic, starts the clients, and waits until both groups have committed offsets. */
    public void start(int replicationFactor) throws IOException {
        try (MillraceClient client = LoadUser.client(bootstrap, caFile)) {
            client.admin().createTopic(TOPIC, PARTITIONS, replicationFactor);
        }
        spawn(PRODUCER, "VerifiableProducer", PRODUCER_PROPERTIES, "--throughput", "" + RECORDS_PER_SECOND);
        for (String group : List.of(CLASSIC, KIP_848)) {
            spawn(group, "VerifiableConsumer", "", "--group-id", group, "--group-protocol", group, "--verbose");
        }
        for (String group : List.of(CLASSIC, KIP_848)) {
            Await.until(
                    "Kafka's consumer '" + group + "' commits",
                    () -> !KafkaAudit.named("offsets_committed", events(group)).isEmpty());
        }
    }

    private void spawn(String name, String tool, String properties, String... arguments) throws IOException {
        Path config = Files.writeString(
                directory.resolve("kafka-" + name + ".properties"),
                properties + caFile.map(LoadUser::kafkaProperties).orElse(""));
        List<String> command = new ArrayList<>();
        command.addAll(List.of("--bootstrap-server", bootstrap, "--topic", TOPIC, "--command-config", "" + config));
        command.addAll(List.of(arguments));
        processes.put(
                name,
                JavaProcess.of(System.getProperty("kafka.lib") + "/*", "org.apache.kafka.tools." + tool, command)
                        .redirectOutput(outputOf(name).toFile())
                        .redirectError(logOf(name).toFile())
                        .start());
    }

    /** Stops the producer, waits for the consumers to read its records, prints a summary, and returns all problems. */
    public List<String> finish() throws InterruptedException {
        List<String> problems = new ArrayList<>();
        processes.forEach((name, process) -> {
            if (!process.isAlive()) {
                problems.add(
                        name + " exited with code " + process.exitValue() + ":\n" + ProcessCluster.tail(logOf(name)));
            }
        });
        if (!problems.isEmpty()) {
            return problems;
        }
        Process producer = Objects.requireNonNull(processes.get(PRODUCER), "the clients were not started");
        producer.destroy();
        ProcessCluster.awaitExit(producer);
        List<JsonNode> produced = events(PRODUCER);
        List<JsonNode> acknowledged = KafkaAudit.named("producer_send_success", produced);
        List<JsonNode> failed = KafkaAudit.named("producer_send_error", produced);
        System.out.printf("Kafka's producer: %d acknowledged, %d failed%n", acknowledged.size(), failed.size());
        failed.stream()
                .filter(event -> !event.path("exception").asText().endsWith("TimeoutException"))
                .forEach(event -> problems.add("a send failed without being retried: " + event));
        Map<Integer, Long> last = lastOffsets(acknowledged);
        for (String group : List.of(CLASSIC, KIP_848)) {
            Await.until("Kafka's consumer '" + group + "' has read up to " + last, () -> {
                Map<Integer, Long> read = lastOffsets(KafkaAudit.named("record_data", events(group)));
                return last.entrySet().stream().allMatch(end -> read.getOrDefault(end.getKey(), -1L) >= end.getValue());
            });
            KafkaAudit.problems(produced, events(group)).forEach(problem -> problems.add(group + ": " + problem));
        }
        return problems;
    }

    private static Map<Integer, Long> lastOffsets(List<JsonNode> events) {
        Map<Integer, Long> last = new HashMap<>();
        events.forEach(event ->
                last.merge(event.path("partition").asInt(), event.path("offset").asLong(), Math::max));
        return last;
    }

    /** Returns the events that a client has printed completely. */
    private List<JsonNode> events(String name) {
        try {
            String text = Files.readString(outputOf(name));
            List<JsonNode> events = new ArrayList<>();
            for (String line :
                    text.substring(0, text.lastIndexOf('\n') + 1).lines().toList()) {
                if (line.startsWith("{")) {
                    events.add(JSON.readTree(line));
                }
            }
            return events;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Path logOf(String name) {
        return directory.resolve("kafka-" + name + ".log");
    }

    private Path outputOf(String name) {
        return directory.resolve("kafka-" + name + ".jsonl");
    }

    @Override
    public void close() {
        processes.values().forEach(Process::destroyForcibly);
    }
}
