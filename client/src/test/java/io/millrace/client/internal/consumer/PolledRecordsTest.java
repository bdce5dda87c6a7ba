package io.millrace.client.internal.consumer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.TopicPartition;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class PolledRecordsTest {
    private static final TopicPartition A = new TopicPartition("orders", 0);
    private static final TopicPartition B = new TopicPartition("orders", 1);

    private final PolledRecords polled =
            new PolledRecords(List.of(record(A, 10), record(A, 11), record(B, 20), record(B, 21)));

    private static ConsumerRecord record(TopicPartition partition, long offset) {
        return new ConsumerRecord(partition, offset, 0, null, null, List.of());
    }

    private void loopUntil(long offset) {
        for (ConsumerRecord record : polled) {
            if (record.offset() == offset) {
                break;
            }
        }
    }

    private Map<TopicPartition, Long> unhandledForAnotherThread() {
        return CompletableFuture.supplyAsync(polled::firstUnhandled, task -> new Thread(task).start())
                .join();
    }

    @Test
    void completedLoopHandlesAllRecords() {
        loopUntil(-1);
        assertThat(polled.firstUnhandled()).isEmpty();
        assertThat(unhandledForAnotherThread()).isEmpty();
    }

    @Test
    void abortedLoopLeavesTheCurrentAndLaterRecordsUnhandled() {
        loopUntil(11);
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(A, 11L, B, 20L));
    }

    @Test
    void loopAbortedAtTheLastRecordLeavesItUnhandled() {
        loopUntil(21);
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(B, 21L));
    }

    @Test
    void sequentialStreamIsTrackedLikeALoop() {
        assertThatThrownBy(() -> polled.stream().map(ConsumerRecord::offset).forEach(offset -> {
                    if (offset == 20) {
                        throw new IllegalStateException("application error");
                    }
                }))
                .hasMessage("application error");
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(B, 20L));
    }

    /** For example, one loop counts records before processing and another logs them after a failure. */
    @Test
    void completedLoopsDoNotHideAnAbortedLoop() {
        loopUntil(-1);
        loopUntil(20);
        loopUntil(-1);
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(B, 20L));
    }

    @Test
    void searchDoesNotHideALoopAbortedAtAnEarlierRecord() {
        assertThat(polled.stream().anyMatch(record -> record.offset() == 21)).isTrue();
        loopUntil(11);
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(A, 11L, B, 20L));
    }

    @Test
    void indexedAccessLeavesAllRecordsUnhandled() {
        assertThat(polled.get(3).offset()).isEqualTo(21);
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(A, 10L, B, 20L));
    }

    @Test
    void parallelStreamLeavesAllRecordsUnhandled() {
        assertThat(polled.parallelStream().mapToLong(ConsumerRecord::offset).sum())
                .isEqualTo(62);
        assertThat(polled.firstUnhandled()).isEqualTo(Map.of(A, 10L, B, 20L));
    }

    @Test
    void withoutALoopRecordsCountAsHandledOnlyOnThePollingThread() {
        assertThat(new ArrayList<>(polled)).hasSize(4);
        assertThat(polled.toString()).contains("offset=21");
        assertThat(polled.firstUnhandled()).isEmpty();
        assertThat(unhandledForAnotherThread()).isEqualTo(Map.of(A, 10L, B, 20L));
    }
}
