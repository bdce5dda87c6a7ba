package io.millrace.copy.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.FakeCluster;
import io.millrace.client.MillraceClient;
import org.junit.jupiter.api.Test;

class BackupRunTest {
    @Test
    void lookupOfATopicIgnoresTheViewOfALaggingBroker() {
        try (FakeCluster cluster = new FakeCluster(1);
                MillraceClient client =
                        MillraceClient.builder().bootstrap(cluster.bootstrap()).build()) {
            cluster.createTopic("deleted", 1);
            cluster.freezeLookupsOf("deleted");
            cluster.freezeLookupsOf("created");
            client.admin().deleteTopic("deleted");
            cluster.createTopic("created", 1);

            assertThat(BackupRun.currentUuid(client, "created")).isPresent();
            assertThat(BackupRun.currentUuid(client, "deleted")).isEmpty();
        }
    }
}
