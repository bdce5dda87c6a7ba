package io.millrace.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/** A real single-node Kafka, which {@code bin/lib/kafka.sh} downloads and starts. It ends with this JVM at the latest. */
public final class KafkaProcess implements AutoCloseable {
    /** The shell waits for the end of its input, so Kafka also stops if this JVM is killed. */
    private static final String SCRIPT = """
            set -e
            . "$MILLRACE_HOME/bin/lib/kafka.sh"
            download_kafka_tools
            start_kafka "$@"
            echo $!
            read -r || { kill -9 $! && wait $!; }
            """;

    private final Process shell;
    private final int port;
    private final long pid;

    private KafkaProcess(Process shell, int port, long pid) {
        this.shell = shell;
        this.port = port;
        this.pid = pid;
    }

    /**
     * Starts Kafka, and returns before it is ready.
     *
     * @param directory an existing directory for its data and for {@code kafka.log}
     * @param javaOptions separated by spaces; empty for a JVM that starts fast and has 1 GiB of heap
     * @param settings broker settings, as {@code NAME=VALUE}
     */
    public static KafkaProcess start(Path directory, String javaOptions, String... settings) throws IOException {
        Path errors = directory.resolve("launcher.log");
        Ports ports = Ports.reserve(2);
        List<String> command = new ArrayList<>(List.of("bash", "-c", SCRIPT, "kafka", directory.toString()));
        command.addAll(List.of(Integer.toString(ports.get(0)), Integer.toString(ports.get(1))));
        command.addAll(List.of(settings));
        ProcessBuilder builder = new ProcessBuilder(command).redirectError(errors.toFile());
        builder.environment().put("MILLRACE_HOME", Checkout.ROOT.toString());
        builder.environment().put("KAFKA_JAVA_OPTIONS", javaOptions);
        Path lock = Files.createDirectories(Checkout.ROOT.resolve("tests/cluster/target"))
                .resolve("kafka.lock");
        try (FileChannel downloads = FileChannel.open(lock, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            downloads.lock(); // Another test JVM may be downloading Kafka.
            Process shell = builder.start();
            String pid = new BufferedReader(new InputStreamReader(shell.getInputStream(), UTF_8)).readLine();
            if (pid == null) {
                throw new IOException("Kafka did not start: " + Files.readString(errors));
            }
            return new KafkaProcess(shell, ports.get(0), Long.parseLong(pid));
        }
    }

    /** Returns the client port on the loopback address. */
    public int port() {
        return port;
    }

    public long pid() {
        return pid;
    }

    /** Kills Kafka, and waits until it has ended. */
    @Override
    public void close() throws IOException {
        shell.getOutputStream().close();
        shell.onExit().join();
    }
}
