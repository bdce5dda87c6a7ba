package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import io.millrace.schema.WireFormat;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SliceFilterTest {
    @Test
    void expensiveFilterSplitsABatchOverSeveralReadsWithoutLosingRecords() {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        for (int i = 0; i < 20; i++) {
            assertThat(builder.tryAppend(42, Bytes.utf8("k".repeat(3_000)), Bytes.utf8("" + i), List.of()))
                    .isTrue();
        }
        LogSlice log = LogSlice.of(Payload.wrap(builder.build(Compression.GZIP).toByteArray()));
        RecordFilter filter = RecordFilter.compile("key.contains(key) && json in [0, 3, 4, 17]");

        List<Long> offsets = new ArrayList<>();
        List<Long> ends = new ArrayList<>();
        for (long next = 0; next < 20; ) {
            LogSlice read = new SliceFilter(filter.scan(SchemaLookup.none()), next).apply(log);
            for (RecordBatch batch : read.batches()) {
                batch.validateStored();
                for (RecordCursor record = batch.cursor(); record.next(); ) {
                    offsets.add(record.offset());
                }
            }
            assertThat(read.nextOffset()).isGreaterThan(next);
            next = read.nextOffset();
            ends.add(next);
        }

        assertThat(offsets).containsExactly(0L, 3L, 4L, 17L);
        assertThat(ends).containsExactly(4L, 8L, 12L, 16L, 20L);
    }

    @Test
    void readEndsBeforeAValueWithAnUnknownSchemaAndTheNextOneFails() {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        for (Bytes value :
                List.of(Bytes.utf8("7"), Bytes.wrap(WireFormat.frame(99, new byte[] {14})), Bytes.utf8("7"))) {
            assertThat(builder.tryAppend(42, null, value, List.of())).isTrue();
        }
        LogSlice log = LogSlice.of(Payload.wrap(builder.build().toByteArray()));
        SchemaResolver resolver = new FakeSchemaSource().newResolver();
        LongFunction<String> read = offset -> resolver.run(Owner.NONE, () -> 0, lookup -> {
                    var filter =
                            new SliceFilter(RecordFilter.compile("json == 7").scan(lookup), offset);
                    long next = filter.apply(log).nextOffset();
                    return filter.failedOffset().isPresent()
                            ? "failed at " + filter.failedOffset().getAsLong()
                            : "up to " + next;
                })
                .join();

        assertThat(LongStream.range(0, 3).mapToObj(read)).containsExactly("up to 1", "failed at 1", "up to 3");
    }

    @ParameterizedTest
    @ValueSource(ints = {100, 300}) // The limit is reached between two batches, or within one.
    void unknownSchemaIdsCostOneRequestForEachReadAndHideNoRecord(int batchRecords) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (int base = 0; base < 1_200; base += batchRecords) {
            RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
            for (int i = base; i < base + batchRecords; i++) {
                boolean isKnown = i == SchemaLookup.KEYS_MAX;
                Header id =
                        new Header("__value_schema_id", Bytes.wrap(WireFormat.frame(isKnown ? 1 : i + 2, new byte[0])));
                Bytes value = isKnown ? Bytes.wrap(new byte[] {14}) : Bytes.utf8("5");
                assertThat(builder.tryAppend(42, null, value, List.of(id))).isTrue();
            }
            out.writeBytes(builder.build().toByteArray());
        }
        byte[] bytes = out.toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, 0, 1);
        FakeSchemaSource registry = new FakeSchemaSource();
        SchemaResolver resolver = registry.newResolver();
        LongFunction<LogSlice> read = offset -> resolver.run(
                        Owner.NONE,
                        () -> 0,
                        lookup -> new SliceFilter(
                                        RecordFilter.compile("json == 7").scan(lookup), offset)
                                .apply(LogSlice.of(Payload.wrap(bytes))))
                .join();

        LogSlice first = read.apply(0);
        LogSlice second = read.apply(first.nextOffset());

        first.batches().forEach(RecordBatch::validateStored);
        assertThat(first.nextOffset()).isEqualTo(SchemaLookup.KEYS_MAX);
        assertThat(second.batches().stream().mapToInt(RecordBatch::recordCount).sum())
                .isOne();
        assertThat(second.nextOffset()).isEqualTo(1_200);
        assertThat(registry.requests).isEqualTo(2);
    }
}
