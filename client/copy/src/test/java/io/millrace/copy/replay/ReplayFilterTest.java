package io.millrace.copy.replay;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ImmutableMultimap;
import io.millrace.copy.replay.ReplayFilter.Verdict;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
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

    @Test
    void deadLetterOfAScheduledMessageIsReplayed() {
        var partition = new TopicPartition("jobs" + TopicName.DEAD_LETTER_SUFFIX, 0);
        var filter = new ReplayFilter(Map.of(), ArrayListMultimap.create());
        assertThat(Stream.of("dlq.scheduled.id", "dlq.consumer.group", "dlq.route"))
                .map(name -> new StoredRecord(0, 5, null, null, List.of(new Header(name, Bytes.utf8("x")))))
                .map(letter -> filter.decide(partition, letter, ExportSink.Writer.BROKER))
                .containsExactly(Verdict.MISSING, Verdict.DERIVED, Verdict.DERIVED);
    }

    @Test
    void deliveryIsPresentOnlyWithItsTimestamp() {
        var filter = new ReplayFilter(Map.of(), ArrayListMultimap.create());
        List<StoredRecord> ticks = List.of(tick(10, 5), tick(11, 6));
        ticks.forEach(it -> filter.addExported(TABLE, it, ExportSink.Writer.ROUTE_OR_SCHEDULER));
        List.of(tick(1_000, 5), tick(1_001, 7)).forEach(it -> filter.addExisting(TABLE, it, true));

        assertThat(ticks)
                .map(it -> filter.decide(TABLE, it, ExportSink.Writer.ROUTE_OR_SCHEDULER))
                .containsExactly(Verdict.PRESENT, Verdict.MISSING);
    }

    @Test
    void outputOfARouteIsDerivedIfItsInputIsExported() {
        var filter = new ReplayFilter(Map.of(), ImmutableMultimap.of("input", "table"));
        filter.addExported(new TopicPartition("input", 0), tick(3, 5), ExportSink.Writer.CLIENT);

        assertThat(filter.decide(TABLE, tick(10, 5), ExportSink.Writer.ROUTE_OR_SCHEDULER))
                .isEqualTo(Verdict.DERIVED);
    }

    private static StoredRecord tick(long offset, long timestampMillis) {
        return new StoredRecord(offset, timestampMillis, null, Bytes.utf8("tick"), List.of());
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
