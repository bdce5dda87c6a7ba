package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerState.LogUpdate.LogStartUpdate;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LogStartOffsetTest {
    private final ProducerState state = new ProducerState(Optional.empty());

    @Test
    void offsetAdvancesOnlyWhenItsEntryIsCommitted() {
        state.onAppended(new LogStartUpdate(5, 100));
        state.onAppended(new LogStartUpdate(7, 200));
        state.onCommitted(4);
        assertThat(state.logStartOffset()).isZero();
        state.onCommitted(6);
        assertThat(state.logStartOffset()).isEqualTo(100);
        state.onCommitted(7);
        assertThat(state.logStartOffset()).isEqualTo(200);
    }

    @Test
    void offsetNeverDecreases() {
        state.onAppended(new LogStartUpdate(5, 100));
        state.onAppended(new LogStartUpdate(6, 50));
        state.onCommitted(6);
        assertThat(state.logStartOffset()).isEqualTo(100);
    }

    @Test
    void overwrittenEntryHasNoEffect() {
        state.onAppended(new LogStartUpdate(5, 100));
        state.onAppended(new LogStartUpdate(6, 200));
        state.onTruncated(6);
        state.onCommitted(9);
        assertThat(state.logStartOffset()).isEqualTo(100);
    }

    @Test
    void snapshotHasTheCommittedOffset() {
        Optional<DedupBounds> window = Optional.of(new DedupBounds(1_000, 10));
        for (ProducerState original : new ProducerState[] {state, new ProducerState(window)}) {
            original.onAppended(new LogStartUpdate(5, 100));
            original.onAppended(new LogStartUpdate(6, 200));
            original.onCommitted(5);
            byte[] snapshot = original.committedCopy().toBytes();
            assertThat(ProducerState.fromBytes(snapshot, window).logStartOffset())
                    .isEqualTo(100);
        }
    }
}
