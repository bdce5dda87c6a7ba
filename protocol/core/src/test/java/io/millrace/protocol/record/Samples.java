package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Tuple;

/** Sample records and batches for tests. */
final class Samples {
    static final int UNBOUNDED = Integer.MAX_VALUE - 8;

    private Samples() {}

    /** Generates the records of one batch, with offsets 0, 1, 2 and so on. */
    static Arbitrary<List<StoredRecord>> recordLists(int countMax) {
        return records().list().ofMinSize(1).ofMaxSize(countMax).map(Samples::numbered);
    }

    static List<StoredRecord> numbered(List<StoredRecord> records) {
        List<StoredRecord> numbered = new ArrayList<>();
        for (StoredRecord r : records) {
            numbered.add(new StoredRecord(numbered.size(), r.timestampMillis(), r.key(), r.value(), r.headers()));
        }
        return numbered;
    }

    /** Generates records with unordered timestamps, so that deltas can be negative, small or extremely large. */
    private static Arbitrary<StoredRecord> records() {
        Arbitrary<Long> timestamps = Arbitraries.frequencyOf(
                Tuple.of(8, Arbitraries.longs().between(1_760_000_000_000L, 1_760_000_100_000L)),
                Tuple.of(1, Arbitraries.longs().greaterOrEqual(0)),
                Tuple.of(1, Arbitraries.just(RecordBatch.NO_TIMESTAMP)));
        return Combinators.combine(
                        timestamps, bytes(30), bytes(300), headers().list().ofMaxSize(3))
                .as((timestamp, key, value, headers) -> new StoredRecord(0, timestamp, key, value, headers));
    }

    private static Arbitrary<Header> headers() {
        return Combinators.combine(text(), bytes(20)).as(Header::new);
    }

    @SuppressWarnings("NullAway") // Its callers pass the nulls to parameters that accept them.
    private static Arbitrary<Bytes> bytes(int sizeMax) {
        return Arbitraries.bytes()
                .array(byte[].class)
                .ofMaxSize(sizeMax)
                .map(Bytes::wrap)
                .injectNull(0.15);
    }

    /** Generates strings, often empty, whose characters take one to four bytes in UTF-8. */
    private static Arbitrary<String> text() {
        return Arbitraries.oneOf(
                        Arbitraries.integers().between('a', 'z'),
                        Arbitraries.integers().between(0, Character.MAX_CODE_POINT))
                .filter(codePoint -> codePoint < Character.MIN_SURROGATE || codePoint > Character.MAX_SURROGATE)
                .array(int[].class)
                .ofMaxSize(12)
                .map(codePoints -> new String(codePoints, 0, codePoints.length));
    }

    static Bytes batchOf(List<StoredRecord> records) {
        RecordBatchBuilder builder = new RecordBatchBuilder(UNBOUNDED);
        appendAll(builder, records);
        return builder.build();
    }

    static void appendAll(RecordBatchBuilder builder, List<StoredRecord> records) {
        for (StoredRecord r : records) {
            if (!builder.tryAppend(r.timestampMillis(), r.key(), r.value(), r.headers())) {
                throw new AssertionError("record does not fit: " + r);
            }
        }
    }

    /** Returns a batch that covers the edge cases: null and empty fields, headers, and decreasing timestamps. */
    static Bytes smallBatch() {
        RecordBatchBuilder builder = new RecordBatchBuilder(UNBOUNDED).producer(77, (short) 3, 1000);
        appendAll(
                builder,
                List.of(
                        new StoredRecord(0, 1_760_000_000_000L, Bytes.utf8("key"), Bytes.utf8("value"), List.of()),
                        new StoredRecord(1, 1_759_999_000_000L, null, Bytes.EMPTY, List.of(new Header("ü", null))),
                        new StoredRecord(
                                2,
                                1_760_000_000_007L,
                                Bytes.EMPTY,
                                null,
                                List.of(new Header("", Bytes.EMPTY), new Header("h", Bytes.utf8("v"))))));
        return builder.build();
    }

    /** Decodes the records with our own decoder. */
    static List<StoredRecord> decode(Bytes batch) {
        List<StoredRecord> records = new ArrayList<>();
        RecordBatch.at(batch, 0).records().forEach(records::add);
        return records;
    }

    /** Recomputes the checksum in place, so that a modified batch passes the checksum check. */
    static byte[] withValidCrc(byte[] batch) {
        BatchLayout.putInt(batch, BatchLayout.CRC, BatchLayout.crcOf(batch, 0, batch.length));
        return batch;
    }
}
