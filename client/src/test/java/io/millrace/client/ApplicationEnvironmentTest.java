package io.millrace.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import java.io.File;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The client in an application that has its own packaging or name service. */
@Tag("slow")
@Timeout(120)
class ApplicationEnvironmentTest {
    private static final String CLASS_PATH = System.getProperty("java.class.path");

    private final FakeCluster cluster = new FakeCluster(1);

    /** An application that writes one record to the cluster at the given address. */
    public static final class Application {
        private Application() {}

        public static void main(String[] args) {
            try (MillraceClient client =
                            MillraceClient.builder().bootstrap(args[0]).build();
                    Producer producer = client.newProducer()) {
                producer.sendSync(ProducerRecord.of("t", Bytes.utf8("k"), Bytes.utf8("hello")));
            }
        }
    }

    @BeforeEach
    void createTopic() {
        cluster.createTopic("t", 1);
    }

    @AfterEach
    void stopCluster() {
        cluster.close();
    }

    /**
     * By default, maven-shade and maven-assembly keep only one of the service files that have the same name. In the
     * worst case, they drop those of grpc-core, which name the DNS resolver and the default load balancer.
     */
    @Test
    void connectsWithoutTheServiceFilesOfGrpcCore(@TempDir Path directory) throws Exception {
        String original = Stream.of(CLASS_PATH.split(File.pathSeparator, -1))
                .filter(entry -> entry.contains("grpc-core-"))
                .findFirst()
                .orElseThrow();
        Path copy = Files.copy(Path.of(original), directory.resolve("grpc-core.jar"));
        try (FileSystem jar = FileSystems.newFileSystem(copy)) {
            Files.delete(jar.getPath("META-INF/services/io.grpc.NameResolverProvider"));
            Files.delete(jar.getPath("META-INF/services/io.grpc.LoadBalancerProvider"));
        }

        assertApplicationWrites(directory, cluster.bootstrap(), "-cp", CLASS_PATH.replace(original, copy.toString()));
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void skipsAddressesThatRefuseOrDropConnections(@TempDir Path directory) throws Exception {
        Path hosts = Files.write(
                directory.resolve("hosts"),
                List.of("127.0.0.3 broker.test", "127.0.0.2 broker.test", "127.0.0.1 broker.test"));
        cluster.advertisedHost = "broker.test";
        int port = cluster.broker(1).address().port();
        try (ServerSocket blackHole = new ServerSocket(port, 1, InetAddress.getByAddress(new byte[] {127, 0, 0, 2}));
                Socket first = new Socket();
                Socket second = new Socket()) {
            // Two connections fill the backlog. Linux then drops the packets of further ones.
            first.connect(blackHole.getLocalSocketAddress());
            second.connect(blackHole.getLocalSocketAddress());

            assertApplicationWrites(
                    directory, "broker.test:" + port, "-Djdk.net.hosts.file=" + hosts, "-cp", CLASS_PATH);
        }
    }

    /** The JVM warns if a library loads native code that the application has not allowed. */
    @Test
    void printsNoWarningWithoutJvmOptions(@TempDir Path directory) throws Exception {
        assertApplicationWrites(directory, cluster.bootstrap(), "-cp", CLASS_PATH);

        assertThat(directory.resolve("output")).content().doesNotContain("WARNING");
    }

    private void assertApplicationWrites(Path directory, String bootstrap, String... jvmOptions) throws Exception {
        Path java = Path.of(System.getProperty("java.home"), "bin", "java");
        List<String> command = new ArrayList<>(List.of(java.toString(), "-XX:TieredStopAtLevel=1"));
        command.addAll(List.of(jvmOptions));
        command.addAll(List.of(Application.class.getName(), bootstrap));
        Path output = directory.resolve("output");
        Process application = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(application.waitFor()).as(Files.readString(output)).isZero();
        } finally {
            application.destroyForcibly();
        }
        assertThat(cluster.values("t", 0)).containsExactly("hello");
    }
}
