package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Broker processes under the restrictions of hardened containers. */
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs prlimit and unshare")
@Tag("slow")
@Tag("full")
class HostileEnvironmentTest {
    private static final int IDLE_CONNECTIONS = 1_100;

    @TempDir
    private Path directory = Path.of("unset");

    /** All of these checks share one process, to save time. */
    @Test
    void brokerWorksWithFewDescriptorsLittleMemoryNoLocaleAndNoTempDir() throws Exception {
        String settings = "millrace.data-dir = \"%s/données\"".formatted(directory);
        String noTemporaryDirectory = "-Djava.io.tmpdir=/dev/null/tmp";
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> settings);
                MillraceClient client = cluster.client()) {
            cluster.startThrough(
                    1,
                    List.of("prlimit", "--nofile=1024", "env", "-u", "LANG", "-u", "LC_ALL", "-u", "LC_CTYPE"),
                    "-XX:MaxRAM=640m " + noTemporaryDirectory);
            cluster.awaitReady(1);
            assertThat(requestBytesMax(cluster))
                    .as("the default for half of the memory")
                    .isBetween(1L << 20, 8L << 20);

            everyCodecWorksInTheBroker(cluster, client);
            missingCodecIsNotReportedAsCorruption(cluster, noTemporaryDirectory);
            Map<String, Integer> listeners = Map.of(
                    "client.port",
                    portOf(cluster.addresses().get(0)),
                    "http.port",
                    portOf(cluster.seeds()),
                    "cluster.port",
                    cluster.clusterPort(1),
                    "cluster.replication-port",
                    cluster.replicationPort(1));
            for (Map.Entry<String, Integer> listener : listeners.entrySet()) {
                survivesIdleConnections(cluster, client, listener.getKey(), listener.getValue());
            }
            recoversFromRunningOutOfDescriptors(cluster, client);

            assertThat(cluster.administer("topic", "list").exitCode()).isZero();
            assertThat(Files.size(cluster.outputOf(1))).isLessThan(100_000);
        }
    }

    private static long requestBytesMax(ProcessCluster cluster) {
        return cluster.page(1, "/api/v1/configuration").orElseThrow().findParents("key").stream()
                .filter(setting -> setting.path("key").asText().equals("millrace.max-request-size"))
                .mapToLong(setting -> setting.path("value").asLong())
                .sum();
    }

    private static void everyCodecWorksInTheBroker(ProcessCluster cluster, MillraceClient client) throws IOException {
        Path input = cluster.write("compressible ".repeat(1_000) + "\n");
        for (String codec : List.of("gzip", "snappy", "lz4", "zstd")) {
            client.admin().createTopic(codec, 1, 1);
            ProcessCluster.Result produced =
                    cluster.administer("produce", codec, "--compression", codec, "--file", input.toString());
            assertThat(produced.exitCode()).as(produced.err()).isZero();
        }
    }

    private void missingCodecIsNotReportedAsCorruption(ProcessCluster cluster, String javaOption) throws Exception {
        Path errors = directory.resolve("consume.err");
        ProcessBuilder consume = cluster.millrace("consume", "zstd", "--from-beginning", "--until-end")
                .redirectError(errors.toFile());
        consume.environment().put("MILLRACE_JAVA_OPTS", javaOption);

        assertThat(ProcessCluster.awaitExit(consume.start())).isNotZero();
        assertThat(errors).content().contains("cannot load the ZSTD library").doesNotContain("damaged", "broker's log");
    }

    private static void survivesIdleConnections(ProcessCluster cluster, MillraceClient client, String setting, int port)
            throws IOException {
        String warning = "millrace." + setting + " has ";
        List<Socket> idle = new ArrayList<>();
        try {
            long deadline = System.nanoTime() + Await.TIMEOUT.toNanos();
            while (idle.size() < IDLE_CONNECTIONS) {
                assertThat(System.nanoTime() - deadline)
                        .as("%s keeps accepting", setting)
                        .isNegative();
                connect(port).ifPresent(idle::add);
            }
            Await.until(setting + " rejects connections", () -> log(cluster).contains(warning));

            client.admin().createTopic(setting, 1, 1); // needs new files
            produce(client, setting).join();
            if (setting.equals("client.port")) {
                assertThat(problems(cluster)).contains("CONNECTION_LIMIT_REACHED", warning);
            }
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
        awaitNoProblem(cluster, "CONNECTION_LIMIT_REACHED");
    }

    /** Gives up quickly if the listen backlog is full, because TCP would wait a whole second before it retries. */
    private static Optional<Socket> connect(int port) throws IOException {
        Socket socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 20);
            return Optional.of(socket);
        } catch (SocketTimeoutException e) {
            socket.close();
            return Optional.empty();
        }
    }

    /** Lowering the limit of the running process has the same effect as opening too many files. */
    private static void recoversFromRunningOutOfDescriptors(ProcessCluster cluster, MillraceClient client)
            throws Exception {
        String pid = Long.toString(cluster.pid(1));
        assertThat(succeeds("prlimit", "--pid", pid, "--nofile=3:")).isTrue();
        CompletableFuture<?> created =
                CompletableFuture.runAsync(() -> client.admin().createTopic("late", 1, 1));
        Socket notAccepted = new Socket(InetAddress.getLoopbackAddress(), portOf(cluster.seeds()));
        try (notAccepted) {
            Await.until(
                    "the broker reports the problem and a replica fails",
                    () -> log(cluster).contains("FILE_DESCRIPTORS_LOW")
                            && log(cluster).contains("Too many open files"));
        }
        assertThat(succeeds("prlimit", "--pid", pid, "--nofile=1024:")).isTrue();

        created.exceptionally(timedOut -> null).join();
        awaitNoProblem(cluster, "FILE_DESCRIPTORS_LOW");
        cluster.awaitLeader("late", 0);
        produce(client, "late").join();
    }

    @Test
    void noexecDataDirectoryWorksUnlessTempDirectoryIsAlsoNoexec() throws Exception {
        assumeTrue(succeeds("unshare", "-rm", "mount", "-t", "tmpfs", "none", directory.toString()));
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> "millrace.disk-reserve = 0")) {
            Path data = Files.createDirectory(cluster.dataOf(1));
            List<String> noexec = List.of(
                    "unshare",
                    "-rm",
                    "sh",
                    "-c",
                    "mount -t tmpfs -o noexec none \"$0\" && exec \"$@\"",
                    data.toString());

            cluster.startThrough(1, noexec, "-Djava.io.tmpdir=" + ProcessCluster.forJavaOptions(data));
            assertThat(ProcessCluster.awaitExit(cluster.process(1).orElseThrow()))
                    .isEqualTo(1);
            assertThat(log(cluster)).contains("cannot load a native library", "noexec", "-Djava.io.tmpdir");

            Path temporary = Files.createDirectory(directory.resolve("tmp"));
            cluster.startThrough(1, noexec, "-Djava.io.tmpdir=" + ProcessCluster.forJavaOptions(temporary));
            cluster.awaitReady(1);
            assertThat(temporary).isEmptyDirectory();
        }
    }

    @Test
    void brokerRunsOnIpv6AndIsDiscoveredThroughAaaaRecord() throws Exception {
        assumeTrue(NetworkInterface.networkInterfaces()
                .flatMap(NetworkInterface::inetAddresses)
                .anyMatch(address -> address instanceof Inet6Address && address.isLoopbackAddress()));
        int httpPort = Ports.reserveOne();
        try (NameServer dns = new NameServer();
                ProcessCluster cluster = ProcessCluster.onOneHttpPort(
                        directory, 1, httpPort, id -> """
                        millrace.cluster { host = "::1", seeds = [], seeds-dns = "six.test:%d" }
                        millrace.client.host = "[::1]"
                        millrace.http { host = "::", advertised-host = "::1" }
                        millrace.security.allow-insecure = true
                        akka.io.dns.async-dns.nameservers = "%s"
                        """.formatted(httpPort, dns.address()))) {
            dns.setAddresses("six.test", "::1");
            cluster.start(1);
            cluster.awaitReady(1);
            String address = "[::1]:" + portOf(cluster.addresses().get(0));

            try (MillraceClient client =
                    MillraceClient.builder().bootstrap(address).build()) {
                client.admin().createTopic("six", 1, 1);
                produce(client, "six").join();
                var broker = client.admin().describeCluster().brokers().get(0);
                assertThat(broker.address()).hasToString(address);
                assertThat(broker.httpAddress()).isEqualTo("[::1]:" + httpPort);
            }
            assertThat(log(cluster)).contains(address).doesNotContain("[[");
        }
    }

    private static CompletableFuture<?> produce(MillraceClient client, String topic) {
        try (Producer producer = client.newProducer()) {
            return producer.send(ProducerRecord.of(topic, Bytes.utf8("value")));
        }
    }

    private static void awaitNoProblem(ProcessCluster cluster, String problem) {
        Await.until(problem + " is resolved", () -> {
            String problems = problems(cluster);
            return !problems.isEmpty() && !problems.contains(problem);
        });
    }

    /** Returns the health page, or an empty string if the broker does not respond or has a critical problem. */
    private static String problems(ProcessCluster cluster) {
        return cluster.page(1, "/api/v1/health").map(JsonNode::toString).orElse("");
    }

    private static String log(ProcessCluster cluster) {
        try {
            return Files.readString(cluster.outputOf(1));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static int portOf(String address) {
        return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    }

    private static boolean succeeds(String... command) throws IOException, InterruptedException {
        return ProcessCluster.awaitExit(new ProcessBuilder(command).start()) == 0;
    }
}
