package io.millrace.broker.listener.kafka.differential;

import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import io.millrace.testing.Ports;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** The real Kafka. It starts on first use, and ends with this JVM. */
final class KafkaProcess {
    /** The shell waits for the end of its input, so Kafka also stops if this JVM is killed. */
    private static final String SCRIPT =
            """
            set -e
            MILLRACE_HOME=$4
            . "$MILLRACE_HOME/bin/lib/kafka.sh"
            download_kafka_tools
            start_kafka "$1" "$2" "$3" auto.create.topics.enable=false super.users=User:ANONYMOUS \
              authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
              transaction.abort.timed.out.transaction.cleanup.interval.ms=200
            echo started
            read -r || kill -9 $!
            """;

    private static int port;

    private KafkaProcess() {}

    /** Returns Kafka's port on the loopback address. */
    static synchronized int port() throws IOException {
        if (port == 0) {
            String running = System.getProperty("kafka.address", "");
            port = running.isEmpty() ? start() : Integer.parseInt(running.substring(running.indexOf(':') + 1));
        }
        return port;
    }

    private static int start() throws IOException {
        Path directory = Files.createTempDirectory(Path.of("target").toAbsolutePath(), "kafka");
        Path errors = directory.resolve("launcher.log");
        Ports ports = Ports.reserve(2);
        try (FileChannel downloads = FileChannel.open(
                Path.of("target", "kafka.lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            downloads.lock(); // Another test JVM may be downloading Kafka.
            Process shell = new ProcessBuilder(
                            "bash",
                            "-c",
                            SCRIPT,
                            "kafka",
                            directory.toString(),
                            Integer.toString(ports.get(0)),
                            Integer.toString(ports.get(1)),
                            Checkout.ROOT.toString())
                    .redirectError(errors.toFile())
                    .start();
            if (shell.getInputStream().read() < 0) {
                throw new IOException("Kafka did not start: " + Files.readString(errors));
            }
        }
        Await.until("Kafka in " + directory + " is ready", () -> serves(ports.get(0)));
        return ports.get(0);
    }

    private static boolean serves(int candidate) {
        try (KafkaTestClient client = new KafkaTestClient(candidate)) {
            return !client.call(new MetadataRequestData(), 12, MetadataResponseData.class)
                    .brokers()
                    .isEmpty();
        } catch (IOException starting) {
            return false;
        }
    }
}
