package io.millrace.broker.listener.kafka.share;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.millrace.protocol.v1.Settlement;
import io.millrace.requests.share.SharedPartition;
import io.millrace.shaded.kafka.common.Uuid;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AcknowledgementBatchesTest {
    private static final SessionPartition PARTITION = new SessionPartition(Uuid.ONE_UUID, 0);

    private final AcknowledgementBatches batches = new AcknowledgementBatches(true);

    /** Returns the latest problem of the partition. */
    private String add(long first, long last, int... types) {
        batches.add(
                PARTITION,
                first,
                last,
                IntStream.of(types).mapToObj(type -> (byte) type).toList());
        return batches.problem(PARTITION).map(Object::toString).orElse("");
    }

    @Test
    void offsetsAreGroupedByAction() {
        add(3, 4, 1);
        add(7, 11, 4, 3, 2, 1, 0);

        assertThat(batches.settlements(PARTITION, new SharedPartition("jobs", 5, 0)))
                .extracting(Settlement::getAction, Settlement::getOffsetsList)
                .containsExactly(
                        tuple(Settlement.Action.ACKNOWLEDGE, List.of(3L, 4L, 10L, 11L)),
                        tuple(Settlement.Action.RELEASE, List.of(9L)),
                        tuple(Settlement.Action.REJECT, List.of(8L)),
                        tuple(Settlement.Action.RENEW, List.of(7L)));
    }

    @Test
    void malformedBatchesAreRejected() {
        assertThat(add(-1, 0, 1)).contains("not negative");
        add(0, 4, 1);
        assertThat(add(4, 5, 1)).contains("ascending");
        assertThat(add(6, 5, 1)).contains("ascending");
        assertThat(add(5, 7, 1, 1)).contains("one for each offset");
        assertThat(add(5, 5, 5)).contains("from 0 to 4");
    }

    @Test
    void theOffsetsOfARequestAreBounded() {
        assertThat(add(0, Long.MAX_VALUE, 1)).contains("at most");
        assertThat(add(-1, 0, 1)).doesNotContain("at most");
        add(1, AcknowledgementBatches.OFFSETS_MAX, 1);
        assertThat(add(Long.MAX_VALUE, Long.MAX_VALUE, 1)).contains("at most");
    }
}
