package io.millrace.benchmarks.servers;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A Kafka cluster from the jars on Maven Central, in KRaft mode. Each of the three servers is both broker and
 * controller.
 */
public final class KafkaCluster implements ServerCluster {

    /** An arbitrary valid cluster id. */
    private static final String CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg";

    /**
     * Settings for a cluster that takes turns with others. A pause must not move leaders, deletions must not wait for
     * a later measurement, and share consumers should get their assignments soon. No topic is compacted, so the
     * cleaner's buffer of 128 MiB would only take half of a small heap.
     */
    private static final List<String> OVERRIDES = List.of(
            "broker.session.timeout.ms=3600000",
            "controller.quorum.fetch.timeout.ms=3600000",
            "log.initial.task.delay.ms=0",
            "log.segment.delete.delay.ms=100",
            "group.share.min.heartbeat.interval.ms=1000",
            "group.share.heartbeat.interval.ms=1000",
            "log.cleaner.dedupe.buffer.size=4194304");

    private final String version;
    private final Path home;
    private final Path jars;
    private final Path classArchive;
    private final Path directory;
    private final int basePort;
    private final ProcessGroup processes = new ProcessGroup();
    private final List<String> javaOptions = new ArrayList<>();

    /**
     * Creates the cluster without starting it.
     *
     * @param version the Kafka version
     * @param home Millrace's directory, under which Maven stores the server jars
     */
    public KafkaCluster(String version, Path home, Path directory, int basePort) {
        this.version = version;
        this.home = home;
        this.jars = home.resolve("tests/benchmarks/target/kafka-" + version);
        // The JVM silently ignores an archive of another Java release, or one that was created with other options.
        int jvm = List.of(Runtime.version().toString(), JavaCommand.of()).hashCode();
        this.classArchive = home.resolve("tests/benchmarks/target/kafka-%s-%08x.jsa".formatted(version, jvm));
        this.directory = directory;
        this.basePort = basePort;
    }

    /** Adds a JVM option that overrides the common ones, and returns this cluster. */
    public KafkaCluster withJavaOption(String option) {
        javaOptions.add(option);
        return this;
    }

    /** Downloads the server with Maven on first use, and records its class archive. */
    @Override
    public Optional<String> unavailableReason() {
        Path log = home.resolve("tests/benchmarks/target/kafka-server.out"); // outlives the servers' directory
        try {
            Files.createDirectories(directory);
            if (!isDownloaded()) {
                Path project = home.resolve("tests/benchmarks/kafka-server/pom.xml");
                ProcessGroup.run(
                        new ProcessBuilder(
                                "mvn",
                                "-B",
                                "-f",
                                project.toString(),
                                "-Dkafka.version=" + version,
                                "-DoutputDirectory=" + jars,
                                "dependency:copy-dependencies"),
                        log);
            }
            if (!isDownloaded()) {
                return Optional.of("Maven did not download the server; see " + log);
            } else if (!Files.exists(classArchive)) {
                recordClassArchive();
            }
            return Optional.empty();
        } catch (Exception e) {
            return Optional.of("cannot prepare Kafka " + version + ": " + e.getMessage());
        }
    }

    /** Lists the classes that a server loads until it accepts a record, and archives them. */
    private void recordClassArchive() throws Exception {
        KafkaCluster single =
                new KafkaCluster(version, home, Files.createDirectories(directory.resolve("archive")), basePort);
        ProcessBuilder command = single.format(1, List.of("127.0.0.1"));
        Path classList = directory.resolve("kafka.classlist");
        command.command().add(1, "-XX:DumpLoadedClassList=" + classList);
        command.command().addAll(List.of("--override", "default.replication.factor=1"));
        Process server = command.redirectErrorStream(true)
                .redirectOutput(directory.resolve("archive.out").toFile())
                .start();
        try (var producer = new KafkaProducer<>(
                Map.<String, Object>of("bootstrap.servers", "127.0.0.1:" + basePort),
                new StringSerializer(),
                new StringSerializer())) {
            producer.send(new ProducerRecord<>("archive", "value")).get();
        } finally {
            server.destroy();
            ProcessGroup.awaitExit(server, 120);
        }
        List<String> dump = JavaCommand.of("-Xshare:dump");
        dump.addAll(List.of("-XX:SharedClassListFile=" + classList, "-XX:SharedArchiveFile=" + classArchive));
        dump.addAll(List.of("-cp", jars + "/*"));
        ProcessGroup.run(new ProcessBuilder(dump), directory.resolve("archive.out"));
    }

    private boolean isDownloaded() throws IOException {
        if (!Files.isDirectory(jars)) {
            return false;
        }
        try (Stream<Path> files = Files.list(jars)) {
            return files.anyMatch(file -> file.getFileName().toString().startsWith("kafka_2.13-" + version));
        }
    }

    @Override
    public void start() throws Exception {
        List<ProcessBuilder> commands = new ArrayList<>();
        for (int id = 1; id <= COUNT; id++) {
            ProcessBuilder command = format(id, Collections.nCopies(COUNT, "127.0.0.1"));
            OVERRIDES.forEach(setting -> command.command().addAll(List.of("--override", setting)));
            commands.add(command);
        }
        for (int id = 1; id <= COUNT; id++) {
            processes.start(commands.get(id - 1), directory.resolve("server-" + id + ".out"));
        }
    }

    /** Formats the storage of one of the servers on these hosts, and returns the command that starts it. */
    public ProcessBuilder format(int id, List<String> hosts) throws IOException {
        Path settings = directory.resolve("server-" + id + ".properties");
        Files.writeString(settings, settings(id, hosts));
        ProcessGroup.run(
                java("kafka.tools.StorageTool", List.of("format", "-t", CLUSTER_ID, "-c", settings.toString())),
                directory.resolve("format.out"));
        return java("kafka.Kafka", List.of(settings.toString()));
    }

    private ProcessBuilder java(String main, List<String> arguments) {
        List<String> command = JavaCommand.of("-Dorg.apache.logging.log4j.level=WARN");
        command.addAll(javaOptions);
        if (Files.exists(classArchive)) {
            command.add("-XX:SharedArchiveFile=" + classArchive);
        }
        command.addAll(List.of("-cp", jars + "/*", main));
        command.addAll(arguments);
        return new ProcessBuilder(command);
    }

    private String settings(int id, List<String> hosts) {
        String host = hosts.get(id - 1);
        String voters = IntStream.rangeClosed(1, hosts.size())
                .mapToObj(voter -> voter + "@" + hosts.get(voter - 1) + ":" + controllerPort(voter))
                .collect(Collectors.joining(","));
        return """
                process.roles=broker,controller
                node.id=%d
                controller.quorum.voters=%s
                controller.listener.names=CONTROLLER
                listeners=PLAINTEXT://%s:%d,CONTROLLER://%s:%d
                log.dirs=%s
                default.replication.factor=3
                min.insync.replicas=2
                offsets.topic.replication.factor=3
                transaction.state.log.replication.factor=3
                """.formatted(
                        id, voters, host, basePort + id - 1, host, controllerPort(id), directory.resolve("data-" + id));
    }

    private int controllerPort(int id) {
        return basePort + PORTS / 2 + id - 1;
    }

    @Override
    public String bootstrap() {
        return ProcessGroup.addresses(basePort, "");
    }

    @Override
    public List<Long> pids() {
        return processes.pids();
    }

    @Override
    public String description() {
        return "Apache Kafka " + version + ", KRaft, with the JVM options of Millrace and a class archive";
    }

    @Override
    public void close() {
        processes.close();
    }
}
