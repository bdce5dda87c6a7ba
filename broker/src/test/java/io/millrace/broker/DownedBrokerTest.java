package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import akka.cluster.Cluster;
import io.millrace.node.config.SettingsLoader;
import io.millrace.testing.Await;
import io.millrace.testing.ClusterLayout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class DownedBrokerTest {
    @Test
    void brokerThatReceivesGossipOfItsOwnDowningKeepsRunning(@TempDir Path directory) {
        List<Broker> brokers = new ArrayList<>();
        try (ClusterLayout layout = new ClusterLayout(3)) {
            for (int id : layout.ids()) {
                Map<String, String> settings = layout.settings(id, directory.resolve("broker-" + id));
                brokers.add(Broker.start(SettingsLoader.load(Optional.empty(), Map.of(), settings)));
            }
            brokers.forEach(broker -> broker.whenReady().toCompletableFuture().join());
            Broker downed = brokers.get(2);
            Cluster akka = Cluster.get(downed.system());

            // Akka gossips this to the member at once, because it is reachable.
            Cluster.get(brokers.get(0).system()).down(akka.selfAddress());

            Await.until(
                    "the broker has left the other members, or has stopped",
                    () -> akka.isTerminated() || akka.state().members().size() == 1);
            assertThat(akka.isTerminated()).isFalse();
            assertThat(downed.readiness().missing()).isEmpty();
        } finally {
            brokers.stream()
                    .map(broker -> CompletableFuture.runAsync(broker::close))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }
}
