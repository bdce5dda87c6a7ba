package io.millrace.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.producer.BatchMode;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendResult;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class EmbeddedClusterTest {
    @Test
    void clusterStaysAvailableAndKeepsDataAcrossABrokerRestart() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic("orders", 1, Admin.REPLICATION_FACTOR_DEFAULT);
            write(client, "one");
            cluster.stopBroker(1);
            write(client, "two");
            cluster.startBroker(1);
            write(client, "three");

            assertThat(client.reader("orders", 0).fetch(0).join().records())
                    .extracting(StoredRecord::value)
                    .containsExactly(Bytes.utf8("one"), Bytes.utf8("two"), Bytes.utf8("three"));
        }
    }

    @Test
    void deduplicationSurvivesLeaderFailover() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3);
                MillraceClient client = cluster.client();
                Producer producer = client.newProducer()) {
            client.admin()
                    .createTopic(
                            "payments",
                            1,
                            Admin.REPLICATION_FACTOR_DEFAULT,
                            Map.of("deduplication.window.ms", "3600000"));
            List<ProducerRecord> records = IntStream.range(0, 100)
                    .mapToObj(i -> ProducerRecord.of("payments", Bytes.utf8("k" + i % 7), Bytes.utf8("v" + i)))
                    .toList();
            List<RecordMetadata> first = written(producer.sendBatch(records));
            assertThat(first).noneMatch(RecordMetadata::duplicate);
            int leader = client.admin()
                    .describeTopic("payments")
                    .partitions()
                    .get(0)
                    .leader()
                    .orElseThrow();
            cluster.stopBroker(leader);

            try (Producer another = client.newProducer()) {
                List<RecordMetadata> again = written(another.sendBatch(records));
                assertThat(again).allMatch(RecordMetadata::duplicate);
                assertThat(again).extracting(RecordMetadata::offset).isEqualTo(offsets(first));
            }
            assertThat(client.reader("payments", 0).offsets().join().latest()).isEqualTo(100);
        }
    }

    @Test
    void recordWithFutureTimestampFailsAloneUnlessItsBatchIsAtomic() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start();
                MillraceClient client = cluster.client();
                Producer producer = client.newProducer()) {
            client.admin().createTopic("orders", 1, 1);
            ProducerRecord now = ProducerRecord.of("orders", Bytes.utf8("x"));
            ProducerRecord inMicros = now.withTimestamp(System.currentTimeMillis() * 1_000);

            List<SendResult> results =
                    producer.sendBatch(List.of(now, now, inMicros, now)).join();

            assertThat(results.get(2))
                    .isInstanceOfSatisfying(
                            SendResult.Failed.class,
                            failed -> assertThat(failed.exception())
                                    .hasMessageContaining("message.timestamp.after.max.ms"));
            assertThat(client.reader("orders", 0).offsets().join().latest()).isEqualTo(3);

            assertThat(producer.sendBatch(List.of(now, inMicros, now), BatchMode.ATOMIC)
                            .join())
                    .extracting(
                            result -> ((SendResult.Failed) result).exception().errorCode())
                    .containsExactly(ErrorCode.BATCH_ABORTED, ErrorCode.INVALID_REQUEST, ErrorCode.BATCH_ABORTED);
            assertThat(offsets(written(producer.sendBatch(List.of(now, now), BatchMode.ATOMIC))))
                    .containsExactly(3L, 4L);
        }
    }

    private static List<RecordMetadata> written(CompletableFuture<List<SendResult>> results) {
        return results.join().stream()
                .map(result -> ((SendResult.Written) result).metadata())
                .toList();
    }

    private static List<Long> offsets(List<RecordMetadata> metadata) {
        return metadata.stream().map(RecordMetadata::offset).toList();
    }

    @Test
    void closeStopsTheBrokersAndIsIdempotent() {
        EmbeddedCluster cluster = EmbeddedCluster.start();
        URI http = cluster.http(1);

        cluster.close();

        assertThatThrownBy(() -> new Socket(http.getHost(), http.getPort()).close())
                .isInstanceOf(IOException.class);
        cluster.close(); // closing again has no effect
    }

    @Test
    void theBrokersLibrariesAndSettingsAreNotOnTheApplicationsClassPath() {
        assertThat(List.of(
                        "reference.conf",
                        "logback.xml",
                        "META-INF/services/ch.qos.logback.classic.spi.Configurator",
                        "akka/actor/ActorSystem.class",
                        "io/netty/channel/Channel.class",
                        "com/fasterxml/jackson/core/JsonParser.class"))
                .allMatch(resource -> ClassLoader.getSystemResource(resource) == null);
    }

    @Test
    void invalidArgumentsAreRejected() {
        assertThatIllegalArgumentException().isThrownBy(() -> EmbeddedCluster.start(2));
        assertThatThrownBy(() -> EmbeddedCluster.start(1, Map.of("millrace.segment-size", "much")))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("segment-size");
    }

    private static void write(MillraceClient client, String value) {
        try (Producer producer = client.newProducer()) {
            producer.sendSync(ProducerRecord.of("orders", Bytes.utf8(value)));
        }
    }
}
