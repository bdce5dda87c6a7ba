package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a follower whose backlog is far larger than its memory is sent that backlog only once. */
@Tag("full")
@EnabledOnOs(OS.LINUX)
class CatchUpTrafficTest {
    private static final String TOPIC = "backlog";
    private static final int RECORD_BYTES = 500_000;

    @Test
    void slowFollowerIsSentItsBacklogOnce(@TempDir Path directory) throws Exception {
        Path library = compileSlowFsync(directory);
        String memory = "millrace.cache-heap-percent = 1";
        try (ProcessCluster cluster = new ProcessCluster(directory, 3, id -> id == 3 ? memory : "")) {
            cluster.startAll();
            cluster.addEnvironment(Map.of("LD_PRELOAD", library.toString()));
            assertThat(sentPerBacklogByte(cluster, 25, 400)).isBetween(0.9, 1.2);
        }
    }

    static double sentPerBacklogByte(ProcessCluster cluster, int partitions, int records) throws Exception {
        try (MillraceClient client = cluster.client()) {
            client.admin().createTopic(TOPIC, partitions, 3);
            cluster.stop(3);
            produce(client.newProducer(), partitions, records);
        }
        double before = sentBytes(cluster);
        cluster.start(3);
        for (int partition = 0; partition < partitions; partition++) {
            int awaited = partition;
            Await.until(
                    "broker 3 has partition " + partition,
                    () -> cluster.partition(1, TOPIC, awaited)
                            .map(page -> page.path("replicas").path("3"))
                            .filter(replica -> replica.path("highWatermark").asLong() >= records / partitions)
                            .isPresent());
        }
        return (sentBytes(cluster) - before) / records / RECORD_BYTES;
    }

    private static void produce(Producer producer, int partitions, int records) {
        byte[] value = new byte[RECORD_BYTES];
        new Random(1).nextBytes(value);
        List<CompletableFuture<?>> sent = new ArrayList<>();
        for (int i = 0; i < records; i++) {
            sent.add(producer.send(ProducerRecord.of(TOPIC, Bytes.wrap(value)).withPartition(i % partitions)));
            sent.get(Math.max(0, i - 16)).join();
        }
        sent.forEach(CompletableFuture::join);
    }

    private static double sentBytes(ProcessCluster cluster) {
        return IntStream.of(1, 2)
                .boxed()
                .flatMap(id -> cluster.get(id, "/metrics").orElseThrow().body().lines())
                .filter(line -> line.startsWith("millrace_replication_sent_bytes_total"))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }

    private static Path compileSlowFsync(Path directory) throws Exception {
        Files.writeString(directory.resolve("slow.c"), """
                #include <sys/syscall.h>
                #include <unistd.h>
                int fdatasync(int file) { usleep(200000); return syscall(SYS_fdatasync, file); }
                """);
        Process compiler = new ProcessBuilder("sh", "-c", "cc -shared -fPIC -o slow.so slow.c")
                .directory(directory.toFile())
                .start();
        assumeTrue(ProcessCluster.awaitExit(compiler) == 0, "this test needs a C compiler");
        return directory.resolve("slow.so");
    }
}
