package io.millrace.copy.standby;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.copy.CopyListener;
import io.millrace.copy.backup.BackupDirectory;
import io.millrace.copy.backup.BackupRun;
import io.millrace.copy.backup.TransferProgress;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests which of a standby, a route and a backup wake the passive partitions of a cluster. */
@Tag("full")
@Timeout(240)
class PassivePrimaryTest {
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static final List<String> TOPICS = List.of("source", "target");
    private static final int BROKERS = 3;
    private static final Map<String, String> SETTINGS =
            Map.of("millrace.passivation.idle-time", "300ms", "millrace.leader-balance.enabled", "off");

    @Test
    void withoutNewRecordsOnlyABackupWakesAPartition(@TempDir Path directory) throws Exception {
        try (EmbeddedCluster primary = EmbeddedCluster.start(BROKERS, SETTINGS);
                EmbeddedCluster standby = EmbeddedCluster.start(1);
                MillraceClient client = primary.client();
                var producer = client.newProducer();
                var copier = new SteppedCopier(
                        client,
                        version -> standby.clientBuilder().roleVersion(version).build())) {
            TOPICS.forEach(topic -> client.admin().createTopic(topic, 1, BROKERS));
            client.routes().create("first", "source", "target", "true", /* fromBeginning= */ true);
            producer.send(ProducerRecord.of("source", null, Bytes.utf8("a"))).join();
            Await.until(
                    "the record is routed",
                    () -> client.routes().describe("first").routedRecords() == 1);
            backUp(client, directory);
            copier.completeCheckpoint();
            int replicas = BROKERS * TOPICS.size();
            Await.until("all replicas are passive", () -> sum(primary, "replicas_passive") == replicas);
            long wakeUps = sum(primary, "replica_wakeups_total");

            // A new route must send a new read. That of the first one may have waited since before the passivation.
            client.routes().create("second", "source", "target", "true");
            copier.completeCheckpoint();
            copier.completeCheckpoint();

            assertThat(client.routes().describe("second").lag()).isZero();
            assertThat(sum(primary, "replica_wakeups_total")).isEqualTo(wakeUps);

            // A backup compares the last record of its earlier copy with the log.
            backUp(client, directory);
            assertThat(sum(primary, "replica_wakeups_total")).isGreaterThan(wakeUps);
        }
    }

    private static void backUp(MillraceClient client, Path directory) throws IOException {
        try (BackupDirectory backup = BackupDirectory.at(directory.toString())) {
            var progress = new TransferProgress(CopyListener.NONE, Long.MAX_VALUE);
            var _ = new BackupRun(client, backup, CopyListener.NONE, progress, Duration.ofSeconds(30)).run();
        }
    }

    /** Returns the sum of a metric over the brokers. */
    private static long sum(EmbeddedCluster cluster, String metric) throws IOException, InterruptedException {
        String prefix = "millrace_" + metric + " ";
        long sum = 0;
        for (int broker = 1; broker <= BROKERS; broker++) {
            var request = HttpRequest.newBuilder(cluster.http(broker).resolve("/metrics"));
            String line = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString())
                    .body()
                    .lines()
                    .filter(it -> it.startsWith(prefix))
                    .findFirst()
                    .orElseThrow();
            sum += (long) Double.parseDouble(line.substring(prefix.length()));
        }
        return sum;
    }
}
