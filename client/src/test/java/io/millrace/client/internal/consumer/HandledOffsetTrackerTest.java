package io.millrace.client.internal.consumer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;

class HandledOffsetTrackerTest {
    private static final TopicPartition PARTITION = new TopicPartition("orders", 0);

    private final HandledOffsetTracker offsets = new HandledOffsetTracker();

    private static ConsumerRecord record(long offset) {
        return new ConsumerRecord(PARTITION, offset, 0, null, null, List.of());
    }

    private ConsumerRecord start(long offset) {
        ConsumerRecord record = record(offset);
        offsets.start(record);
        return record;
    }

    private long handled() {
        return Objects.requireNonNull(offsets.handledOffsets().get(PARTITION));
    }

    @Test
    void handledOffsetAdvancesOnlyWhenAllEarlierRecordsAreComplete() {
        ConsumerRecord five = start(5);
        ConsumerRecord six = start(6);
        ConsumerRecord nine = start(9); // offsets may have gaps
        offsets.complete(six);
        assertThat(handled()).isEqualTo(5);
        offsets.complete(five);
        assertThat(handled()).isEqualTo(9);
        offsets.complete(nine);
        assertThat(handled()).isEqualTo(10);
    }

    @Test
    void revocationWaitsForRunningHandlersAndLeavesQueuedRecordsUncommitted() {
        ConsumerRecord running = start(5);
        ConsumerRecord queued = start(6);
        assertThat(offsets.shouldHandle(running)).isTrue();

        assertThat(offsets.tryRevoke(PARTITION)).isFalse();
        assertThat(offsets.complete(running)).isTrue();

        assertThat(offsets.tryRevoke(PARTITION)).isTrue();
        assertThat(offsets.shouldHandle(queued)).isFalse();
        assertThat(handled()).isEqualTo(6);
    }

    /** Retention deleted the next records, and the reset strategy moves the position to the end. */
    @Test
    void initialPositionCanChangeUntilARecordIsInProgress() {
        offsets.initPosition(PARTITION, 100);
        offsets.initPosition(PARTITION, 500);
        assertThat(handled()).isEqualTo(500);
        ConsumerRecord first = start(500);
        offsets.initPosition(PARTITION, 501);
        assertThat(handled()).isEqualTo(500);
        offsets.complete(first);
        assertThat(handled()).isEqualTo(501);
    }

    @Test
    void commitFromAHandlerNeverPassesAnInProgressRecord() {
        ConsumerRecord five = start(5);
        ConsumerRecord six = start(6);
        ConsumerRecord seven = start(7);
        assertThat(offsets.committableOffset(seven)).isEqualTo(5);
        assertThat(offsets.committableOffset(five)).isEqualTo(6);
        offsets.complete(five);
        assertThat(offsets.committableOffset(six))
                .as("the record after it is already reported as handled")
                .isEqualTo(8);
        assertThat(offsets.committableOffset(record(3)))
                .as("a record returned by poll")
                .isEqualTo(4);
        assertThat(offsets.isInProgress(six)).isTrue();
        offsets.onSeek(PARTITION);
        assertThat(offsets.isInProgress(six)).isFalse();
    }

    @Test
    void handledOffsetIsUnknownAfterSeekUntilThePositionIsSet() {
        offsets.initPosition(PARTITION, 100);
        assertThat(handled()).isEqualTo(100);
        assertThat(offsets.shouldHandle(start(100))).isTrue();
        offsets.onSeek(PARTITION);
        assertThat(offsets.handledOffsets()).isEmpty();
        assertThat(offsets.tryRevoke(PARTITION)).isFalse(); // a worker still holds the record
        offsets.initPosition(PARTITION, 0);
        assertThat(handled()).isZero();
        assertThat(offsets.discardInProgress()).isEmpty();
        assertThat(offsets.tryRevoke(PARTITION)).isTrue();
    }

    @Test
    void undoneRecordBecomesTheNextPosition() {
        ConsumerRecord five = start(5);
        offsets.undoStart(five);
        assertThat(offsets.tryRevoke(PARTITION)).isTrue();
        assertThat(handled()).isEqualTo(5);
    }

    @Test
    void recordQueuedBeforeASeekIsSkipped() {
        ConsumerRecord five = start(5);
        ConsumerRecord six = start(6);
        assertThat(offsets.shouldHandle(five)).isTrue();
        offsets.onSeek(PARTITION);
        ConsumerRecord sixAgain = start(6);
        offsets.onSeek(PARTITION);
        ConsumerRecord sixOnceMore = start(6);
        assertThat(offsets.shouldHandle(six)).as("queued before the first seek").isFalse();
        assertThat(offsets.shouldHandle(sixAgain))
                .as("queued before the second seek")
                .isFalse();
        assertThat(offsets.shouldHandle(sixOnceMore)).isTrue();
        offsets.forget(PARTITION);
        assertThat(offsets.shouldHandle(sixOnceMore)).isFalse();
        start(6);
        assertThat(offsets.shouldHandle(sixOnceMore))
                .as("queued before the partition was reassigned")
                .isFalse();
    }

    /** A handler that seeks back to its own record and returns has not handled that record. */
    @Test
    void redeliveredRecordStaysInProgressUntilCompletedAgain() {
        ConsumerRecord first = start(5);
        offsets.onSeek(PARTITION);
        ConsumerRecord second = start(5);
        offsets.complete(first);
        assertThat(handled()).isEqualTo(5);
        offsets.complete(second);
        assertThat(offsets.tryRevoke(PARTITION)).isTrue();
        assertThat(handled()).isEqualTo(6);
    }

    @RepeatedTest(50)
    void incompleteRecordIsNeverCountedAsHandled(RepetitionInfo repetition) {
        Random random = new Random(repetition.getCurrentRepetition());
        TreeMap<Long, ConsumerRecord> inProgress = new TreeMap<>();
        long next = 0;
        for (int step = 0; step < 500; step++) {
            if (inProgress.isEmpty() || random.nextBoolean()) {
                next += random.nextInt(3);
                inProgress.put(next, start(next));
                next++;
            } else {
                List<ConsumerRecord> all = List.copyOf(inProgress.values());
                ConsumerRecord one = all.get(random.nextInt(all.size()));
                inProgress.remove(one.offset());
                offsets.complete(one);
            }
            assertThat(handled()).isEqualTo(inProgress.isEmpty() ? next : inProgress.firstKey());
        }
    }
}
