package io.millrace.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.producer.BatchMode;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendResult;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class AtomicBatchTest {
    private final ClientFixture fixture = new ClientFixture();
    private final FakeCluster cluster = fixture.cluster;

    @AfterEach
    void close() {
        fixture.close();
    }

    @Test
    void retriedBatchIsWrittenOnceAndInOrderWithOtherSends() {
        cluster.createTopic("orders", 1);
        cluster.nextProduce(FakeCluster.Append::run, append -> {
            append.run();
            throw Status.UNAVAILABLE.withDescription("connection reset").asRuntimeException();
        });
        fixture.timers.hold();
        Producer producer = fixture.client.newProducer(ProducerSettings.DEFAULT.withLinger(Duration.ofSeconds(1)));

        var before = producer.send(record("before"));
        var batch = producer.sendBatch(records("a", "b", "c"), BatchMode.ATOMIC);
        var after = producer.send(record("after"));
        fixture.timers.release();
        producer.flush();

        assertThat(before.join().offset()).isZero();
        assertThat(metadataOf(batch)).extracting(RecordMetadata::offset).containsExactly(1L, 2L, 3L);
        assertThat(after.join().offset()).isEqualTo(4);
        assertThat(cluster.values("orders", 0)).containsExactly("before", "a", "b", "c", "after");
    }

    @Test
    void batchIsOneRequestEvenIfItExceedsTheBatchSize() {
        cluster.createTopic("orders", 3);
        Producer producer = fixture.client.newProducer(ProducerSettings.DEFAULT.withBatchBytesMax(1024));

        assertThat(metadataOf(producer.sendBatch(kilobytes(20), BatchMode.ATOMIC)))
                .hasSize(20);
        assertThat(cluster.produceLog()).hasSize(1);
    }

    @Test
    void rejectedBatchIsNotSplitAndLeavesNoSequenceGap() {
        cluster.createTopic("orders", 1);
        cluster.limitRequestsTo(5_000);
        Producer producer = fixture.client.newProducer();

        var before = producer.send(record("before"));
        var batch = producer.sendBatch(kilobytes(8), BatchMode.ATOMIC);
        var after = producer.send(record("after"));

        assertThat(errorCodes(batch)).hasSize(8).containsOnly(ErrorCode.MESSAGE_TOO_LARGE);
        CompletableFuture.allOf(before, after).join();
        assertThat(cluster.values("orders", 0)).containsExactly("before", "after");
        assertThat(metadataOf(producer.sendBatch(kilobytes(8), BatchMode.PARTIAL)))
                .hasSize(8);
    }

    @Test
    void recordsWithoutKeyOrPartitionFollowTheRestOfTheBatch() {
        cluster.createTopic("orders", 8);
        Producer producer = fixture.client.newProducer();

        metadataOf(
                producer.sendBatch(List.of(record("a"), record("b").withPartition(5), record("c")), BatchMode.ATOMIC));

        assertThat(cluster.values("orders", 5)).containsExactly("a", "b", "c");
    }

    @Test
    void batchThatSpansPartitionsFailsWithoutARequest() {
        cluster.createTopic("orders", 2);
        Producer producer = fixture.client.newProducer();

        for (ProducerRecord other : List.of(record("b").withPartition(1), ProducerRecord.of("other", null))) {
            assertThat(errorCodes(producer.sendBatch(List.of(record("a").withPartition(0), other), BatchMode.ATOMIC)))
                    .containsExactly(ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST);
        }
        assertThat(cluster.produceLog()).isEmpty();
    }

    @Test
    void batchReservesAndReleasesBufferSpaceAsAWhole() {
        cluster.createTopic("orders", 1);
        Producer producer = fixture.client.newProducer(
                ProducerSettings.DEFAULT.withBatchBytesMax(1024).withBufferBytesMax(5_000));

        assertThat(errorCodes(producer.sendBatch(kilobytes(5), BatchMode.ATOMIC)))
                .containsOnly(ErrorCode.MESSAGE_TOO_LARGE);
        for (int i = 0; i < 3; i++) {
            assertThat(metadataOf(producer.sendBatch(kilobytes(4), BatchMode.ATOMIC)))
                    .hasSize(4);
        }
        assertThat(producer.sendBatch(List.of(), BatchMode.ATOMIC).join()).isEmpty();
        producer.close();
        assertThat(errorCodes(producer.sendBatch(records("late"), BatchMode.ATOMIC)))
                .containsExactly(ErrorCode.CLOSED);
    }

    private static ProducerRecord record(String value) {
        return ProducerRecord.of("orders", Bytes.utf8(value));
    }

    private static List<ProducerRecord> records(String... values) {
        return Stream.of(values).map(AtomicBatchTest::record).toList();
    }

    private static List<ProducerRecord> kilobytes(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> record("x".repeat(1_000)))
                .toList();
    }

    private static List<RecordMetadata> metadataOf(CompletableFuture<List<SendResult>> results) {
        return results.join().stream()
                .map(result -> ((SendResult.Written) result).metadata())
                .toList();
    }

    private static List<ErrorCode> errorCodes(CompletableFuture<List<SendResult>> results) {
        return results.join().stream()
                .map(result -> ((SendResult.Failed) result).exception().errorCode())
                .toList();
    }
}
