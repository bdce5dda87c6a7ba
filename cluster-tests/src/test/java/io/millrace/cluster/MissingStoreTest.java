package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.millrace.client.MillraceClient;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tiering in a cluster in which one broker has no object store. */
@Tag("slow")
class MissingStoreTest {
    @Test
    void brokerThatWasCutOffWhenATopicWasTieredStops(@TempDir Path directory) throws Exception {
        String store = "millrace.remote-storage.url = \"file://" + directory.resolve("store") + "\"";
        Map<String, String> tiered = Map.of("remote.storage.enable", "true");
        try (ProcessCluster cluster = new ProcessCluster(directory, 3, id -> id == 3 ? "" : store);
                MillraceClient client = MillraceClient.builder()
                        .bootstrap(cluster.addresses().get(0))
                        .build()) {
            cluster.startAll();
            client.admin().createTopic("orders", 1, 3);
            Runnable enable = () -> client.admin().alterTopic("orders", tiered, List.of());
            assertThatThrownBy(enable::run).hasMessageContaining("brokers [3]");

            cluster.pause(3);
            ProcessCluster.await("the topic is tiered", () -> catchThrowable(enable::run) == null);
            cluster.resume(3);

            assertThat(ProcessCluster.awaitExit(cluster.process(3).orElseThrow()))
                    .isNotZero();
            assertThat(cluster.log(3)).contains("topic orders is tiered", "millrace.remote-storage.url");
        }
    }
}
