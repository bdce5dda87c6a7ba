package io.millrace.cluster.capacity;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import io.millrace.testing.KafkaProcess;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** One broker process without security and with default settings, which is either Millrace or Kafka. */
final class Server implements AutoCloseable {
    enum Product {
        MILLRACE,
        KAFKA
    }

    private final int port;
    private final ProcessHandle process;
    private final Path log;
    private final Closeable stopper;
    private final Admin admin;

    private Server(int port, long pid, Path log, Closeable stopper) {
        this.port = port;
        this.process = ProcessHandle.of(pid).orElseThrow();
        this.log = log;
        this.stopper = stopper;
        this.admin = Admin.create(clientSettings());
    }

    /**
     * Starts a server, and waits until it is ready.
     *
     * @param isOptimizing whether it has the C2 compiler, which only repays long runs
     */
    static Server start(Product product, Path parent, int heapMib, boolean isOptimizing) throws IOException {
        Path directory = Files.createTempDirectory(parent, product.name());
        String heap = "-Xmx" + heapMib + "m";
        if (product == Product.MILLRACE) {
            ProcessCluster cluster = new ProcessCluster(directory, 1, id -> "");
            if (isOptimizing) {
                cluster.useOptimizingCompiler();
            }
            cluster.start(1, heap);
            cluster.awaitReady(1);
            return new Server(cluster.clientPort(1), cluster.pid(1), cluster.outputOf(1), cluster::close);
        }
        // The script gives Kafka's log cleaner 4 MiB instead of 128 MiB, which leaves more heap for the workload.
        KafkaProcess kafka = KafkaProcess.start(
                directory,
                heap + " -XX:+UseG1GC -XX:+ExitOnOutOfMemoryError" + (isOptimizing ? "" : " -XX:TieredStopAtLevel=1"));
        Server server = new Server(kafka.port(), kafka.pid(), directory.resolve("kafka.log"), kafka::close);
        Await.until(
                "Kafka is ready",
                () -> !server.admin.describeCluster().nodes().get().isEmpty());
        return server;
    }

    /** Returns the first broker of a cluster that the caller starts and stops. */
    static Server of(ProcessCluster cluster) {
        return new Server(cluster.clientPort(1), cluster.pid(1), cluster.outputOf(1), () -> {});
    }

    Connection connect() throws IOException {
        return new Connection(port);
    }

    Admin admin() {
        return admin;
    }

    /** Returns the settings of a Java client for strings. The arguments are further names and values, in turn. */
    Map<String, Object> clientSettings(String... more) {
        Map<String, Object> settings = new HashMap<>(Map.of(
                "bootstrap.servers", "127.0.0.1:" + port,
                "key.serializer", StringSerializer.class,
                "value.serializer", StringSerializer.class,
                "key.deserializer", StringDeserializer.class,
                "value.deserializer", StringDeserializer.class));
        for (int i = 0; i < more.length; i += 2) {
            settings.put(more[i], more[i + 1]);
        }
        return settings;
    }

    /** Creates a topic, and waits until each of its partitions has stored one record. */
    Topic createTopic(String name, int partitions) throws Exception {
        Uuid id = admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1)))
                .topicId(name)
                .get();
        Topic topic = new Topic(name, id, partitions);
        try (Connection connection = connect()) {
            // A write that fails in some partitions would be repeated in all. Kafka needs a moment to open them.
            connection.callWithRetries(topic.fetch(0, 0));
            connection.callWithRetries(topic.plainWrite(1));
        }
        return topic;
    }

    /** Creates empty topics with one partition each. */
    void createTopics(String prefix, int count) throws Exception {
        admin.createTopics(IntStream.range(0, count)
                        .mapToObj(i -> new NewTopic(prefix + i, 1, (short) 1))
                        .toList())
                .all()
                .get();
    }

    boolean isAlive() {
        return process.isAlive();
    }

    Duration cpuTime() {
        return process.info().totalCpuDuration().orElseThrow();
    }

    /** Returns the first line of the log that reports an exhausted heap or too many open files. */
    Optional<String> exhaustion() throws IOException {
        try (var lines = Files.lines(log)) {
            return lines.filter(line -> line.contains("OutOfMemoryError") || line.contains("Too many open files"))
                    .findFirst();
        }
    }

    @Override
    public void close() throws IOException {
        try {
            admin.close(Duration.ZERO);
        } finally {
            stopper.close();
        }
    }
}
