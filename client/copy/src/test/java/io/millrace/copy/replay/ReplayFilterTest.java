package io.millrace.copy.replay;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.ArrayListMultimap;
import io.millrace.copy.replay.ReplayFilter.Verdict;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ReplayFilterTest {
    private static final TopicPartition TABLE = new TopicPartition("table", 0);

    @Test
    void interruptedReplayContinues() {
        assertThat(verdicts(record(1_000, "first"))).containsExactly(Verdict.PRESENT, Verdict.MISSING);
    }

    @Test
    void repeatedReplayDoesNotReturnAValueThatCompactionHasRemoved() {
        assertThat(verdicts(record(1_001, "second"))).containsExactly(Verdict.SUPERSEDED, Verdict.PRESENT);
    }

    @Test
    void onlyAValueFromAfterTheSwitchIsNewer() {
        assertThat(verdicts(record(1_000, "newer"))).containsOnly(Verdict.SUPERSEDED);
        assertThat(verdicts(record(9, "older"))).containsOnly(Verdict.MISSING);
    }

    /** Returns what happens to two exported values of a key, if the new primary has this record. */
    private static List<Verdict> verdicts(StoredRecord existing) {
        var topic = Checkpoint.Topic.newBuilder().putSettings("cleanup.policy", "compact");
        var filter = new ReplayFilter(Map.of("table", topic.build()), ArrayListMultimap.create());
        List<StoredRecord> exported = List.of(record(10, "first"), record(11, "second"));
        exported.forEach(it -> filter.addExported(TABLE, it, ExportSink.Writer.CLIENT));
        filter.addExisting(TABLE, existing, existing.offset() >= filter.switchOffsetOf(TABLE, true));
        return exported.stream()
                .map(it -> filter.decide(TABLE, it, ExportSink.Writer.CLIENT))
                .toList();
    }

    private static StoredRecord record(long offset, String value) {
        return new StoredRecord(offset, 5, Bytes.utf8("key"), Bytes.utf8(value), List.of());
    }
}
