package io.millrace.cluster.capacity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A broker with the smallest heap whose coordinators have filled the pool of replicated state. */
@Tag("slow")
@Tag("full")
@SuppressWarnings("NullAway.Init")
class FullCoordinatorsTest {
    @TempDir
    Path directory;

    /** The second kind of offsets takes the memory of the first, so the broker could not load the sum of both. */
    @Test
    void brokerDeletesAllOffsetsAndRestartsWithAFullPool() throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> "")) {
            try (Server server = start(cluster);
                    Dimension small = new Dimension.Offsets(server, 500, 0);
                    Dimension large = new Dimension.Offsets(server, 50, 4_000)) {
                fill(small);
                assertThat(small.count()).isGreaterThan(2_000_000);
                assertThat(server.admin().listGroups().all().get()).hasSizeGreaterThan(4_000);

                server.admin().deleteTopics(List.of("offsets-0")).all().get();
                Await.until("the offsets are deleted", () -> usedBytes(cluster) < 5 << 20);
                fill(large);
                long used = usedBytes(cluster);

                cluster.kill(1);
                start(cluster).close();
                Await.until("the offsets are loaded", () -> usedBytes(cluster) == used);
                large.assertFirstApplicationWorks();
                assertThat(server.exhaustion()).isEmpty();
            }
        }
    }

    /** It takes over a minute, because only an id that has been idle for that long is evicted. */
    @Test
    void evictionOfTransactionalIdsIsReported() throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> "");
                Server server = start(cluster);
                Dimension ids = new Dimension.TransactionalIds(server)) {
            ids.growTo(280_000);
            ids.assertFirstApplicationWorks();
            assertThat(metric(cluster, "millrace_transactions_ids_evicted_total"))
                    .isZero();
            var ongoing = new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING));
            assertThat(server.admin().listTransactions(ongoing).all().get()).isEmpty();

            assertThatThrownBy(() -> ids.growTo(Long.MAX_VALUE)).isNotNull();
            Await.until("an id is evicted", () -> metric(cluster, "millrace_transactions_ids_evicted_total") > 0);
            Await.untilAsserted(() -> assertThat(
                            cluster.get(1, "/api/v1/health").orElseThrow().body())
                    .contains("TRANSACTIONAL_IDS_EVICTED"));

            cluster.kill(1);
            start(cluster).close();
            Await.until("the ids are loaded", () -> usedBytes(cluster, "transactional_id_bytes") > 75 << 20);
            assertThat(server.exhaustion()).isEmpty();
        }
    }

    private static Server start(ProcessCluster cluster) throws Exception {
        cluster.start(1, "-Xmx256m");
        cluster.awaitReady(1);
        return Server.of(cluster);
    }

    private static void fill(Dimension dimension) {
        assertThatThrownBy(() -> dimension.growTo(Long.MAX_VALUE)).isInstanceOf(PolicyViolationException.class);
    }

    private static long usedBytes(ProcessCluster cluster) {
        return usedBytes(cluster, "consumer_group_bytes");
    }

    private static long usedBytes(ProcessCluster cluster, String kind) {
        return metric(cluster, "millrace_capacity_used{capacity=\"" + kind + "\"}");
    }

    private static long metric(ProcessCluster cluster, String name) {
        return cluster.get(1, "/metrics")
                .orElseThrow()
                .body()
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElseThrow();
    }
}
