package io.millrace.coordinator.share.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RangeEncodingTest {
    @Test
    void messagesSurviveEncoding() {
        Random random = new Random(1);
        StoredDelivery delivery = StoredDelivery.newBuilder()
                .setStatus(StoredDelivery.Status.FINISHED)
                .build();
        for (int size = 1; size < 40; size++) {
            List<StoredShareMessage> messages = new ArrayList<>();
            for (int i = 0; i < size; i++) {
                messages.add(StoredShareMessage.newBuilder()
                        .setSequence(100 + i)
                        .setOffset(10L * i + random.nextInt(10))
                        .setTimestampMillis(random.nextLong())
                        .setSizeBytes(random.nextInt(1_000))
                        .setContinuesBatch(random.nextBoolean())
                        .setKeyHash(random.nextBoolean() ? 0 : random.nextLong())
                        .build());
            }
            StoredShareMessages.Builder record = StoredShareMessages.newBuilder();
            RangeEncoding.add(new MessageRange(messages, delivery), record);
            List<StoredShareMessage> decoded = new ArrayList<>();
            RangeEncoding.forEach(record.build(), decoded::add);

            assertThat(record.getRangesCount()).isOne();
            assertThat(decoded)
                    .isEqualTo(messages.stream()
                            .map(it -> it.toBuilder().setDelivery(delivery).build())
                            .toList());
        }
    }
}
