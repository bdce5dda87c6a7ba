package io.millrace.raft.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class LogOffsetsTest {
    @Example
    void highWatermarkFollowsTheCommitIndexNotTheLogEnd() {
        LogOffsets offsets = new LogOffsets(0, 0, 0);
        offsets.onAppended(1, 0); // a leader's no-op
        offsets.onAppended(2, 5);
        offsets.onAppended(3, 9);
        assertThat(offsets.logEndOffset()).isEqualTo(9);
        assertThat(offsets.highWatermark()).isZero();
        assertThat(offsets.onCommitted(2)).hasValue(5);
        assertThat(offsets.highWatermark()).isEqualTo(5);
    }

    @Example
    void commitBelowTheRecoveredLogEndIsResolvedFromTheLog() {
        LogOffsets offsets = new LogOffsets(10, 100, 0);
        assertThat(offsets.onCommitted(8)).isEmpty();
        offsets.resolve(8, 80);
        assertThat(offsets.onCommitted(8)).hasValue(80);
        assertThat(offsets.onCommitted(10)).hasValue(100);
    }

    @Example
    void truncationBelowTrackedEntriesIsResolvedFromTheLog() {
        LogOffsets offsets = new LogOffsets(10, 100, 0);
        assertThat(offsets.onTruncated(7)).isFalse();
        offsets.resolve(6, 60);
        offsets.onAppended(7, 65);
        assertThat(offsets.logEndOffset()).isEqualTo(65);
        assertThat(offsets.onCommitted(7)).hasValue(65);
    }

    @Example
    void truncatingACommittedEntryFails() {
        LogOffsets offsets = new LogOffsets(0, 0, 0);
        offsets.onAppended(1, 1);
        offsets.onCommitted(1);
        assertThatThrownBy(() -> offsets.onTruncated(1)).isInstanceOf(IllegalStateException.class);
    }

    /** Compares against a simple model: a list of the offset after each entry. */
    @Property(tries = 500)
    void matchesTheListModel(@ForAll long seed) {
        Random random = new Random(seed);
        List<Long> model = new ArrayList<>(List.of(0L)); // model.get(index) is the offset after that entry
        for (int i = random.nextInt(20); i > 0; i--) {
            model.add(last(model) + random.nextInt(3));
        }
        long committed = 0;
        LogOffsets offsets = new LogOffsets(model.size() - 1, last(model), 0);
        for (int step = 0; step < 100; step++) {
            switch (random.nextInt(3)) {
                case 0 -> {
                    model.add(last(model) + random.nextInt(3));
                    offsets.onAppended(model.size() - 1, last(model));
                }
                case 1 -> {
                    committed += random.nextInt((int) (model.size() - committed));
                    if (offsets.onCommitted(committed).isEmpty()) {
                        offsets.resolve(committed, model.get((int) committed));
                    }
                    assertThat(offsets.onCommitted(committed)).hasValue(model.get((int) committed));
                }
                default -> {
                    if (committed < model.size() - 1) {
                        int cut = (int) committed + 1 + random.nextInt((int) (model.size() - 1 - committed));
                        model.subList(cut, model.size()).clear();
                        if (!offsets.onTruncated(cut)) {
                            offsets.resolve(cut - 1, last(model));
                        }
                    }
                }
            }
            assertThat(offsets.logEndOffset()).isEqualTo(last(model));
        }
    }

    private static long last(List<Long> model) {
        return model.get(model.size() - 1);
    }
}
