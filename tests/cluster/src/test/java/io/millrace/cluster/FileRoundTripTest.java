package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Sha256;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Produces a file and consumes the same bytes while brokers are killed, with no losses or duplicates. */
@Order(4) // long tests start early; see junit-platform.properties
class FileRoundTripTest {
    private static final int LINES = 100_000;
    private static final Path LICENSE = Checkout.ROOT.resolve("LICENSE");

    /**
     * The topics are named after their flush policies. Unflushed records stay in the page cache, so they survive a
     * killed process.
     */
    private static final List<String> TOPICS = List.of("commit", "os");

    @Test
    @Tag("slow")
    void sameBytesAreConsumedAfterKillingLeaderFollowerAndAllBrokers(@TempDir Path directory)
            throws IOException, InterruptedException {
        List<String> lines = numberedLicense();
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            // Each group has several event loops then, also on a small machine.
            cluster.addJavaOptions("-XX:ActiveProcessorCount=4");
            cluster.startAll();
            List<Process> producers = new ArrayList<>();
            for (String topic : TOPICS) {
                producers.add(createTopicAndProduce(cluster, topic, directory));
            }
            int sharedLeader = cluster.awaitLeader("commit", 0);
            assertThat(cluster.administer(
                            "topic", "transfer-leader", "os", "-p", "0", "--to", String.valueOf(sharedLeader)))
                    .matches(result -> result.exitCode() == 0, "one broker leads both topics");
            try (OutputStream first = new BufferedOutputStream(producers.get(0).getOutputStream());
                    OutputStream second =
                            new BufferedOutputStream(producers.get(1).getOutputStream())) {
                List<OutputStream> pipes = List.of(first, second);
                write(pipes, lines.subList(0, 30_000));
                awaitHighWatermarks(cluster, 10_000);
                int leader = cluster.awaitLeader("commit", 0);
                Thread killer = new Thread(() -> killAndRestart(cluster, leader));
                killer.start(); // while lines are still being produced
                write(pipes, lines.subList(30_000, 60_000));
                killer.join();
                cluster.awaitReady(leader);

                awaitHighWatermarks(cluster, 50_000);
                write(pipes, lines.subList(60_000, 80_000));
                cluster.kill(followerOfBoth(cluster)); // It stays behind until all brokers restart.
                write(pipes, lines.subList(80_000, LINES));
            }
            for (int i = 0; i < TOPICS.size(); i++) {
                assertAllAcknowledged(producers.get(i), TOPICS.get(i), directory);
            }
            assertConsumesSameBytes(cluster, lines);

            cluster.killAll();
            cluster.startAllEmbedded();
            assertConsumesSameBytes(cluster, lines);
        }
    }

    private static Process createTopicAndProduce(ProcessCluster cluster, String topic, Path directory)
            throws IOException {
        assertThat(cluster.administer("topic", "create", topic, "-p", "1", "-r", "3", "-s", "flush.policy=" + topic))
                .matches(result -> result.exitCode() == 0, "topic created");
        return cluster.millrace("produce", topic)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(errorFileOf(topic, directory).toFile())
                .start();
    }

    private static void assertAllAcknowledged(Process producer, String topic, Path directory)
            throws InterruptedException {
        assertThat(ProcessCluster.awaitExit(producer))
                .as("every line was acknowledged: %s", ProcessCluster.tail(errorFileOf(topic, directory)))
                .isZero();
    }

    private static int followerOfBoth(ProcessCluster cluster) {
        Set<Integer> followers = new TreeSet<>(List.of(1, 2, 3));
        TOPICS.forEach(topic -> followers.remove(cluster.awaitLeader(topic, 0)));
        return followers.iterator().next();
    }

    private static Path errorFileOf(String topic, Path directory) {
        return directory.resolve("produce-" + topic + ".err");
    }

    private static void assertConsumesSameBytes(ProcessCluster cluster, List<String> lines) {
        for (String topic : TOPICS) {
            cluster.awaitLeader(topic, 0);
            ProcessCluster.Result read = cluster.administer("consume", topic, "--from-beginning", "--until-end");
            assertThat(read.exitCode()).as(read.err()).isZero();
            assertSameBytes(read.out(), lines);
        }
    }

    private static List<String> numberedLicense() throws IOException {
        List<String> text = Files.readAllLines(LICENSE);
        List<String> lines = new ArrayList<>(LINES);
        for (int i = 0; i < LINES; i++) {
            lines.add(i + " " + text.get(i % text.size()));
        }
        return lines;
    }

    private static void write(List<OutputStream> pipes, List<String> lines) throws IOException {
        for (String line : lines) {
            byte[] bytes = (line + '\n').getBytes(StandardCharsets.UTF_8);
            for (OutputStream pipe : pipes) {
                pipe.write(bytes);
            }
        }
        for (OutputStream pipe : pipes) {
            pipe.flush();
        }
    }

    private static void killAndRestart(ProcessCluster cluster, int broker) {
        try {
            cluster.kill(broker);
            cluster.start(broker);
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void awaitHighWatermarks(ProcessCluster cluster, long offset) {
        TOPICS.forEach(topic -> awaitHighWatermark(cluster, topic, offset));
    }

    private static void awaitHighWatermark(ProcessCluster cluster, String topic, long offset) {
        Await.until("offset " + offset + " of " + topic + " is committed", () -> {
            int leader = cluster.awaitLeader(topic, 0);
            return cluster.partition(leader, topic, 0)
                    .map(json -> json.path("highWatermark").asLong() >= offset)
                    .orElse(false);
        });
    }

    private static void assertSameBytes(String read, List<String> written) {
        byte[] expected = (String.join("\n", written) + "\n").getBytes(StandardCharsets.UTF_8);
        byte[] actual = read.getBytes(StandardCharsets.UTF_8);
        String difference = difference(read.lines().toList(), written);
        assertThat(sha256(actual)).as(difference).isEqualTo(sha256(expected));
        System.out.printf(
                "produced %,d lines and consumed the same %,d bytes, sha256 %s%n",
                written.size(), actual.length, sha256(actual));
    }

    private static String difference(List<String> read, List<String> written) {
        for (int i = 0; i < Math.min(read.size(), written.size()); i++) {
            if (!read.get(i).equals(written.get(i))) {
                return "line " + i + " is '" + read.get(i) + "' instead of '" + written.get(i) + "'";
            }
        }
        return read.size() + " lines instead of " + written.size();
    }

    private static String sha256(byte[] bytes) {
        return HexFormat.of().formatHex(Sha256.newDigest().digest(bytes));
    }
}
