package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.testkit.EmbeddedCluster;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("slow")
@Timeout(180)
class ThrottledClientTest {
    private static final int RECORDS = 160;
    private static final int RECORD_BYTES = 1_000;

    /** A client has one connection for its writes, and one for all other calls. */
    private static final Quota QUOTA = new Quota(OptionalLong.of(80_000), OptionalLong.of(80_000), OptionalInt.of(2));

    @Test
    void producerAndConsumerGetEverythingThroughInOrderAndSeeTheThrottleTime() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start();
                MillraceClient client =
                        MillraceClient.builder().bootstrap(cluster.bootstrap()).build()) {
            client.security().alterQuota(Principal.ANONYMOUS, QUOTA);

            // A stalled machine can stay below the quota for one round.
            for (int round = 0;
                    client.throttleTime().produce().isZero()
                            || client.throttleTime().fetch().isZero();
                    round++) {
                assertThat(round).as("rounds without throttling").isLessThan(5);
                String topic = "orders-" + round;
                client.admin().createTopic(topic, 1, 1, Map.of());

                produce(client, topic);

                assertThat(consume(client, topic))
                        .isEqualTo(IntStream.range(0, RECORDS).boxed().toList());
            }
        }
    }

    private static void produce(MillraceClient client, String topic) {
        try (Producer producer = client.newProducer(ProducerSettings.DEFAULT.withBatchBytesMax(10_000))) {
            for (int i = 0; i < RECORDS; i++) {
                byte[] value = ByteBuffer.allocate(RECORD_BYTES).putInt(i).array();
                producer.send(ProducerRecord.of(topic, Bytes.wrap(value)), (written, failure) -> {});
            }
            producer.flush();
        }
    }

    private static List<Integer> consume(MillraceClient client, String topic) {
        List<Integer> received = new ArrayList<>();
        try (Consumer consumer = client.newConsumer()) {
            consumer.assign(consumer.partitionsOf(topic));
            while (received.size() < RECORDS) {
                consumer.poll(Duration.ofSeconds(1))
                        .forEach(record -> received.add(ByteBuffer.wrap(
                                        Objects.requireNonNull(record.value()).toByteArray())
                                .getInt()));
            }
        }
        return received;
    }
}
