package io.millrace.cluster.capacity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cluster.capacity.Server.Product;
import io.millrace.testing.Scale;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.requests.AbstractRequest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Honest workloads that Millrace 3.0.0 refused, although Kafka serves them with the same heap.
 *
 * <p>The gate runs three of them at a quarter of their size, on 256 MiB. The full run has all of them, also at their
 * real size. It first runs those on Kafka, which shows that a workload is reasonable.
 * {@code -Dmillrace.workloads=REGEX} selects some by name.
 */
@Tag("slow")
@SuppressWarnings("NullAway.Init")
class HonestWorkloadTest {
    @TempDir
    Path directory;

    @FunctionalInterface
    private interface Load {
        /** @param quarters 1 on a heap of 256 MiB, and 4 on 1 GiB */
        void run(Server server, HonestWorkloads workloads, int quarters) throws Exception;
    }

    private record Workload(String name, Load load) {
        @Override
        public String toString() {
            return name;
        }
    }

    static Stream<Workload> workloads() {
        return Stream.of(
                        new Workload(
                                "connections", (server, on, size) -> on.grow(Dimension.Connections::new, 750L * size)),
                        new Workload(
                                "producers",
                                (server, on, size) -> on.grow(s -> new Dimension.Producers(s, 100), 50_000L * size)),
                        new Workload(
                                "offsets",
                                (server, on, size) -> on.grow(s -> new Dimension.Offsets(s, 500, 0), 312_500L * size)),
                        new Workload(
                                "offset-metadata",
                                (server, on, size) -> on.grow(s -> new Dimension.Offsets(s, 50, 4_000), 5_000L * size)),
                        new Workload(
                                "idle-consumers", (server, on, size) -> on.idleConsumers(75 * size, 500, 1_250 * size)),
                        new Workload(
                                "transactional-ids",
                                (server, on, size) -> on.grow(Dimension.TransactionalIds::new, 7_500L * size)),
                        new Workload("slow-producers", (server, on, size) -> {
                            on.slowProducers(15 * size, HonestWorkloads.LARGE_REQUEST_BYTES);
                            on.slowProducers(50 * size, 100_000); // Not all of these fit into the memory at once.
                        }),
                        new Workload("burst", (server, on, size) -> {
                            on.burstOfLargeRequests(50 * size, 1);
                            on.burstOfLargeRequests(50 * size, 100);
                            on.burstOfLargeRequests(25 * size, 500);
                            on.burstOfCompressedRequests(5 * size);
                        }),
                        new Workload("share-groups", (server, on, size) -> on.shareGroups(750 * size)),
                        new Workload("pattern", (server, on, size) -> {
                            server.createTopics("tenant-", 500 * size);
                            Duration before = server.cpuTime();
                            on.membersWithAPattern(50 * size, 500 * size);
                            System.out.println("The rebalance took "
                                    + server.cpuTime().minus(before).toMillis() + " ms of CPU time");
                        }))
                .filter(workload -> workload.name().matches(System.getProperty("millrace.workloads", ".*")));
    }

    static Stream<Workload> workloadsOfThisTier() {
        return workloads()
                .filter(workload -> Scale.CURRENT.isFull()
                        || System.getProperty("millrace.workloads") != null
                        || workload.name().matches("connections|transactional-ids|burst"));
    }

    @ParameterizedTest
    @MethodSource("workloadsOfThisTier")
    void smallHeapServesAQuarterOfTheWorkload(Workload workload) throws Exception {
        run(Product.MILLRACE, workload, 1);
    }

    @ParameterizedTest
    @MethodSource("workloads")
    @Tag("full")
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    void millraceServesWhatKafkaServes(Workload workload) throws Exception {
        run(Product.KAFKA, workload, 4);
        run(Product.MILLRACE, workload, 4);
    }

    @Test
    @Tag("full")
    void consumerOfAnExistingGroupRestartsWhenOffsetsHaveFilledTheMemory() throws Exception {
        try (Server server = Server.start(Product.MILLRACE, directory, 256, false);
                Dimension offsets = new Dimension.Offsets(server, 500, 0)) {
            assertThatThrownBy(() -> offsets.growTo(Long.MAX_VALUE)).isInstanceOf(ApiException.class);

            assertThat(offsets.count()).isGreaterThan(500_000);
            offsets.assertFirstApplicationWorks();
        }
    }

    @Test
    void concurrentExpansionsCannotExceedTheMemoryTogether() throws Exception {
        try (Server server = Server.start(Product.MILLRACE, directory, 256, false)) {
            server.createTopics("small-", 8);
            server.createTopics("other-", 8);
            Map<String, NewPartitions> expansions = server.admin().listTopics().names().get().stream()
                    .collect(Collectors.toMap(name -> name, name -> NewPartitions.increaseTo(10_000)));

            var results = server.admin().createPartitions(expansions).values().values().stream()
                    .map(result -> result.toCompletionStage()
                            .handle((done, thrown) -> thrown == null)
                            .toCompletableFuture()
                            .join());

            assertThat(results).filteredOn(succeeded -> succeeded).hasSize(2);
        }
    }

    /** Records of just over 2 MiB take twice their size in the heap. Kafka runs out of memory here. */
    @Test
    @Tag("full")
    void largeRecordsFitBesideFullState() throws Exception {
        try (Server server = Server.start(Product.MILLRACE, directory, 256, false);
                Dimension offsets = new Dimension.Offsets(server, 200, 200)) {
            assertThatThrownBy(() -> offsets.growTo(Long.MAX_VALUE)).isInstanceOf(ApiException.class);

            new HonestWorkloads(server).largeRecordsWithReaders(40, 30, 2_110_000);

            assertThat(server.exhaustion()).isEmpty();
        }
    }

    @Test
    @Tag("full")
    void idleConsumersBeyondTheMemoryDoNotFetchMoreOften() throws Exception {
        try (Server server = Server.start(Product.MILLRACE, directory, 256, false)) {
            AbstractRequest fetch = server.createTopic("idle", 500).idleFetch(2_000);
            Connection.forEach(server, 200, 200, (connection, item) -> {
                long startNanos = System.nanoTime();
                connection.callWithRetries(fetch);
                connection.callWithRetries(fetch);
                assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(Duration.ofMillis(1_800));
            });
        }
    }

    private void run(Product product, Workload workload, int quarters) throws Exception {
        try (Server server = Server.start(product, directory, 256 * quarters, quarters > 1)) {
            Duration before = server.cpuTime();
            workload.load().run(server, new HonestWorkloads(server), quarters);
            System.out.printf(
                    "%s served %s with %d ms of CPU time%n",
                    product, workload, server.cpuTime().minus(before).toMillis());
        }
    }
}
