package io.millrace.cluster.attack;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares what a broker charges for its connections and streams with its live heap. */
@Tag("slow")
@Tag("full")
@SuppressWarnings("NullAway.Init")
class ConnectionSizeTest {
    private static final int CONNECTIONS = 400;
    private static final String CHARGED = "millrace_capacity_used{capacity=\"local_state_bytes\"} ";

    @TempDir
    Path directory;

    private final SoftAssertions checks = new SoftAssertions();
    private ProcessCluster cluster;
    private HostileTenant tenant;

    @ParameterizedTest
    @ValueSource(strings = {"auto", "jdk"})
    void chargeIsCloseToTheHeapThatAConnectionTakes(String provider) throws Exception {
        int plainPort = Ports.reserveOne();
        String settings = """
                millrace.security.tls.provider = %s
                millrace.listeners.plain { port = %d, security-protocol = SASL_PLAINTEXT }
                """.formatted(provider, plainPort);
        try (ProcessCluster processes = ProcessCluster.secure(directory, 1, id -> settings)) {
            cluster = processes;
            cluster.start(1, "-Xmx512m -XX:MarkSweepDeadRatio=0 " + BrokerMemory.JAVA_OPTIONS);
            cluster.awaitReady(1);
            try (var admin = cluster.client()) {
                TenantCluster.createTenant(admin, HostileTenant.USER);
            }
            try (HostileTenant eve = new HostileTenant(cluster)) {
                tenant = eve;
                eve.createTopic("eve.t0", 1);
                Supplier<TenantConnection> tls = () -> eve.newConnection(HostileTenant.USER, 0);
                compare("Kafka with TLS", tls, "kafka/ListOffsets", "kafka/Fetch", "kafka/Produce");
                compare("gRPC with TLS", tls, "grpc/DescribeTopic", "grpc/Produce");
                if (provider.equals("auto")) {
                    Supplier<TenantConnection> plain =
                            () -> new TenantConnection(Optional.empty(), plainPort, 0, HostileTenant.USER);
                    compare("idle Kafka", plain, "kafka/ApiVersions");
                    compare("Kafka", plain, "kafka/ListOffsets", "kafka/Fetch", "kafka/Produce");
                    compare("gRPC", plain, "grpc/DescribeTopic", "grpc/Produce");
                    compare("gRPC with a stream", plain, "grpc/ProduceStream");
                }
            }
        }
        checks.assertAll();
    }

    /** Measures what closing the connections frees, because their requests also fill caches. */
    private void compare(String name, Supplier<TenantConnection> connector, String... calls) {
        long idleBytes = chargedBytes();
        List<TenantConnection> open = new ArrayList<>();
        long charged;
        long heapWhileOpen;
        try {
            connect(open, connector, calls);
            charged = (chargedBytes() - idleBytes) / CONNECTIONS;
            heapWhileOpen = liveHeapBytes();
        } finally {
            open.forEach(TenantConnection::close);
        }
        Await.until("the connections are released", () -> chargedBytes() <= idleBytes);
        long heap = (heapWhileOpen - liveHeapBytes()) / CONNECTIONS;
        System.out.printf("%s: charged %d bytes, measured %d bytes%n", name, charged, heap);
        // The measurement varies by several hundred bytes.
        checks.assertThat(charged).as(name).isGreaterThan(heap * 8 / 10).isLessThan(2 * heap);
    }

    /** The first collection only queues the cleanup of closed connections and TLS engines. */
    private long liveHeapBytes() {
        long first = BrokerMemory.liveHeapBytes(cluster.pid(1));
        return Math.min(first, BrokerMemory.liveHeapBytes(cluster.pid(1)));
    }

    private void connect(List<TenantConnection> open, Supplier<TenantConnection> connector, String... calls) {
        for (int i = 0; i < CONNECTIONS; i++) {
            TenantConnection connection = connector.get();
            open.add(connection);
            Session session = tenant.session(List.of(connection));
            for (String call : calls) {
                assertThat(session.send(call, "max_bytes, partition_max_bytes = 100")
                                .refusal())
                        .as(call)
                        .isEmpty();
            }
        }
    }

    private long chargedBytes() {
        return cluster.get(1, "/metrics")
                .orElseThrow()
                .body()
                .lines()
                .filter(line -> line.startsWith(CHARGED))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(CHARGED.length())))
                .sum();
    }
}
