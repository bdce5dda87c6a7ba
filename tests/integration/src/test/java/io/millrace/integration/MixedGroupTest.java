package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.ConsumeCommit;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a group in which {@code Consume} streams and a Java consumer share the partitions. */
@Tag("slow")
@Timeout(300)
@Tag("full")
class MixedGroupTest {
    private static final String TOPIC = "orders";
    private static final String GROUP = "readers";
    private static final int PARTITIONS = 6;

    /** The partition and offset of each record that any member has processed. */
    private final Set<String> processed = ConcurrentHashMap.newKeySet();

    private int written;

    /** A plain gRPC member that commits each batch. */
    private final class StreamMember implements StreamObserver<ConsumeResponse>, AutoCloseable {
        private final ManagedChannel channel;
        private final StreamObserver<ConsumeRequest> requests;
        private final CompletableFuture<Status> end = new CompletableFuture<>();
        private volatile int partitions;

        StreamMember(String address) {
            channel = NettyChannelBuilder.forTarget(address).usePlaintext().build();
            requests = GroupServiceGrpc.newStub(channel).consume(this);
            send(ConsumeRequest.newBuilder()
                    .setSubscribe(
                            ConsumeSubscription.newBuilder().setGroup(GROUP).addTopics(TOPIC)));
        }

        private synchronized void send(ConsumeRequest.Builder request) {
            requests.onNext(request.build());
        }

        @Override
        public void onNext(ConsumeResponse response) {
            if (response.hasAssignment()) {
                partitions = response.getAssignment().getPartitionsList().stream()
                        .mapToInt(topic -> topic.getPartitionsCount())
                        .sum();
            } else if (response.hasBatch()) {
                FetchedPartition batch = response.getBatch();
                batch.getRecordsList()
                        .forEach(record -> processed.add(batch.getPartition() + ":" + record.getOffset()));
                send(ConsumeRequest.newBuilder()
                        .setCommit(ConsumeCommit.newBuilder()
                                .setTopic(TOPIC)
                                .setPartition(batch.getPartition())
                                .setOffset(batch.getNextOffset())));
            }
        }

        @Override
        public void onError(Throwable thrown) {
            end.complete(Status.fromThrowable(thrown));
        }

        @Override
        public void onCompleted() {
            end.complete(Status.OK);
        }

        @Override
        public void close() {
            channel.shutdownNow();
        }
    }

    @Test
    void noRecordIsLostWhenTheBrokerOfAStreamStops() throws Exception {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3, Map.of());
                MillraceClient client = cluster.client();
                Producer producer = client.newProducer();
                Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup(GroupSettings.of(GROUP)))) {
            client.admin().createTopic(TOPIC, PARTITIONS, 3);
            consumer.subscribe(List.of(TOPIC));
            String[] addresses = cluster.bootstrap().split(",", -1);
            try (StreamMember stopped = new StreamMember(addresses[0]);
                    StreamMember survivor = new StreamMember(addresses[1])) {
                runUntil(producer, consumer, () -> stopped.partitions == 2 && survivor.partitions == 2);

                CompletableFuture<Void> stop = CompletableFuture.runAsync(() -> cluster.stopBroker(1));
                runUntil(producer, consumer, () -> stop.isDone() && survivor.partitions == 3);
                stop.get();
                assertThat(stopped.end.get().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
                assertThat(stopped.end.get().getDescription()).contains("it is shutting down");

                write(producer);
                while (processed.size() < written || hasLag(client)) {
                    poll(consumer);
                }
                assertThat(processed).hasSize(written);
                assertThat(consumer.assignment()).hasSize(3);
                assertThat(survivor.end).isNotDone();
            }
        }
    }

    private static boolean hasLag(MillraceClient client) {
        return client.admin().describeGroup(GROUP).partitions().stream()
                .anyMatch(partition -> partition.lag().orElse(1) > 0);
    }

    private void runUntil(Producer producer, Consumer consumer, BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            write(producer);
            poll(consumer);
        }
    }

    private void write(Producer producer) {
        for (int i = 0; i < 100; i++) {
            var _ = producer.send(ProducerRecord.of(TOPIC, Bytes.utf8("key" + i), Bytes.utf8("v" + written++)));
        }
        producer.flush();
    }

    private void poll(Consumer consumer) {
        consumer.poll(Duration.ofMillis(100))
                .forEach(record -> processed.add(record.topicPartition().partition() + ":" + record.offset()));
    }
}
