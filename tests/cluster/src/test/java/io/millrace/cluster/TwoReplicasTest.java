package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The advice about topics with two replicas, in the logs of broker processes and in the output of the CLI. */
@Tag("slow")
@Tag("full")
class TwoReplicasTest {
    @Test
    void creationIsLoggedOnceAndTheClusterStaysHealthy(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3, id -> "")) {
            cluster.startAll();
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", cluster.addresses()))) {
                List<NewTopic> topics =
                        List.of(new NewTopic("by-kafka", 2, (short) 2), new NewTopic("single", 1, (short) 1));
                admin.createTopics(topics, new CreateTopicsOptions().validateOnly(true))
                        .all()
                        .get();
                admin.createTopics(topics).all().get();
            }
            ProcessCluster.Result created = cluster.administer("topic", "create", "by-cli", "-r", "2");

            assertThat(created.exitCode()).isZero();
            assertThat(created.err()).contains(remedy("by-cli"));
            String status = Await.until(
                    "the cluster is healthy",
                    () -> cluster.administer("cluster", "status").out(),
                    out -> out.contains(": OK\n") && out.contains("by-cli"));
            assertThat(status).contains(remedy("by-kafka"), remedy("by-cli")).doesNotContain(remedy("single"));
            String logs = Await.until(
                    "both warnings are logged",
                    () -> cluster.log(1) + cluster.log(2) + cluster.log(3),
                    text -> text.contains(remedy("by-kafka")) && text.contains(remedy("by-cli")));
            assertThat(logs.lines().filter(line -> line.contains("2 replicas tolerate")))
                    .hasSize(2);
        }
    }

    private static String remedy(String topic) {
        return "millrace topic reassign " + topic + " --replication-factor 3";
    }
}
