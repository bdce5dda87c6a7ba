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

class HandledOffsetsTest {
    private static final TopicPartition PARTITION = new TopicPartition("orders", 0);

    private final HandledOffsets offsets = new HandledOffsets();

    private static ConsumerRecord record(long offset) {
        return new ConsumerRecord(PARTITION, offset, 0, null, null, List.of());
    }

    private ConsumerRecord began(long offset) {
        ConsumerRecord record = record(offset);
        offsets.began(record);
        return record;
    }

    private long handled() {
        return Objects.requireNonNull(offsets.handled().get(PARTITION));
    }

    @Test
    void handledOffsetAdvancesOnlyWhenAllEarlierRecordsAreComplete() {
        ConsumerRecord five = began(5);
        ConsumerRecord six = began(6);
        ConsumerRecord nine = began(9); // offsets may have gaps
        offsets.done(six);
        assertThat(handled()).isEqualTo(5);
        offsets.done(five);
        assertThat(handled()).isEqualTo(9);
        assertThat(offsets.isOpen(PARTITION)).isTrue();
        offsets.done(nine);
        assertThat(handled()).isEqualTo(10);
        assertThat(offsets.isOpen(PARTITION)).isFalse();
    }

    /** Retention deleted the next records, and the reset strategy moves the position to the end. */
    @Test
    void initialPositionCanChangeUntilARecordIsInProgress() {
        offsets.starts(PARTITION, 100);
        offsets.starts(PARTITION, 500);
        assertThat(handled()).isEqualTo(500);
        ConsumerRecord first = began(500);
        offsets.starts(PARTITION, 501);
        assertThat(handled()).isEqualTo(500);
        offsets.done(first);
        assertThat(handled()).isEqualTo(501);
    }

    @Test
    void commitFromAHandlerNeverPassesAnInProgressRecord() {
        ConsumerRecord five = began(5);
        ConsumerRecord six = began(6);
        ConsumerRecord seven = began(7);
        assertThat(offsets.through(seven)).isEqualTo(5);
        assertThat(offsets.through(five)).isEqualTo(6);
        offsets.done(five);
        assertThat(offsets.through(six)).as("the record after it is already reported as handled").isEqualTo(8);
        assertThat(offsets.through(record(3))).as("a record returned by poll").isEqualTo(4);
        assertThat(offsets.isAwaited(six)).isTrue();
        offsets.sought(PARTITION);
        assertThat(offsets.isAwaited(six)).isFalse();
    }

    @Test
    void handledOffsetIsUnknownAfterSeekUntilThePositionIsSet() {
        offsets.starts(PARTITION, 100);
        assertThat(handled()).isEqualTo(100);
        began(100);
        offsets.sought(PARTITION);
        assertThat(offsets.handled()).isEmpty();
        assertThat(offsets.isOpen(PARTITION)).isTrue(); // a worker still holds the record
        offsets.starts(PARTITION, 0);
        assertThat(handled()).isZero();
        assertThat(offsets.giveUp()).isEmpty();
        assertThat(offsets.isOpen(PARTITION)).isFalse();
    }

    @Test
    void undoneRecordBecomesTheNextPosition() {
        ConsumerRecord five = began(5);
        offsets.notBegun(five);
        assertThat(offsets.isOpen(PARTITION)).isFalse();
        assertThat(handled()).isEqualTo(5);
    }

    @Test
    void recordQueuedBeforeASeekIsSkipped() {
        ConsumerRecord five = began(5);
        ConsumerRecord six = began(6);
        assertThat(offsets.mayBegin(five)).isTrue();
        offsets.sought(PARTITION);
        ConsumerRecord sixAgain = began(6);
        offsets.sought(PARTITION);
        ConsumerRecord sixOnceMore = began(6);
        assertThat(offsets.mayBegin(six)).as("queued before the first seek").isFalse();
        assertThat(offsets.mayBegin(sixAgain)).as("queued before the second seek").isFalse();
        assertThat(offsets.mayBegin(sixOnceMore)).isTrue();
        offsets.forget(PARTITION);
        assertThat(offsets.mayBegin(sixOnceMore)).isFalse();
        began(6);
        assertThat(offsets.mayBegin(sixOnceMore)).as("queued before the partition was reassigned").isFalse();
    }

    /** A handler that seeks back to its own record and returns has not handled that record. */
    @Test
    void redeliveredRecordStaysInProgressUntilCompletedAgain() {
        ConsumerRecord first = began(5);
        offsets.sought(PARTITION);
        ConsumerRecord second = began(5);
        offsets.done(first);
        assertThat(handled()).isEqualTo(5);
        offsets.done(second);
        assertThat(offsets.isOpen(PARTITION)).isFalse();
        assertThat(handled()).isEqualTo(6);
    }

    @RepeatedTest(50)
    void incompleteRecordIsNeverCountedAsHandled(RepetitionInfo repetition) {
        Random random = new Random(repetition.getCurrentRepetition());
        TreeMap<Long, ConsumerRecord> open = new TreeMap<>();
        long next = 0;
        for (int step = 0; step < 500; step++) {
            if (open.isEmpty() || random.nextBoolean()) {
                next += random.nextInt(3);
                open.put(next, began(next));
                next++;
            } else {
                List<ConsumerRecord> all = List.copyOf(open.values());
                ConsumerRecord one = all.get(random.nextInt(all.size()));
                open.remove(one.offset());
                offsets.done(one);
            }
            assertThat(handled()).isEqualTo(open.isEmpty() ? next : open.firstKey());
        }
    }
}
