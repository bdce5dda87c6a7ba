package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.EntryType;
import io.millrace.partition.raft.model.Payload;
import org.junit.jupiter.api.Test;

class PendingPrefixTruncationsTest {
    private final PendingPrefixTruncations truncations = new PendingPrefixTruncations();

    private void appendDecision(long entryIndex, long truncateTo) {
        truncations.onAppended(
                new Entry(entryIndex, 1, EntryType.TRUNCATE_PREFIX, new PrefixTruncation(truncateTo, 0).encode()));
    }

    @Test
    void decisionTakesEffectOnceCommitted() {
        appendDecision(10, 4);
        assertThat(truncations.isEmpty()).isFalse();
        assertThat(truncations.onCommitted(9)).isEmpty();
        assertThat(truncations.onCommitted(10)).hasValue(4);
        assertThat(truncations.onCommitted(11)).isEmpty();
        assertThat(truncations.isEmpty()).isTrue();
    }

    @Test
    void highestOfSeveralDecisionsWins() {
        appendDecision(10, 6);
        appendDecision(11, 4);
        assertThat(truncations.onCommitted(12)).hasValue(6);
    }

    @Test
    void decisionsFromBeforeARestartMayBeAddedOutOfOrder() {
        appendDecision(12, 8);
        appendDecision(10, 6);
        assertThat(truncations.onCommitted(10)).hasValue(6);
        assertThat(truncations.onCommitted(12)).hasValue(8);
    }

    @Test
    void overwrittenOrClearedDecisionsAreDropped() {
        appendDecision(10, 4);
        appendDecision(12, 8);
        truncations.onTruncated(11);
        assertThat(truncations.onCommitted(20)).hasValue(4);
        appendDecision(21, 9);
        truncations.clear();
        assertThat(truncations.onCommitted(30)).isEmpty();
    }

    @Test
    void otherEntryTypesAreIgnored() {
        truncations.onAppended(new Entry(1, 1, EntryType.DATA, Payload.wrap(new byte[8])));
        assertThat(truncations.isEmpty()).isTrue();
    }
}
