package io.millrace.partition.producer;

import static io.millrace.protocol.Idempotence.RETAINED_BATCHES;

import io.millrace.partition.producer.ProducerStateEntry.BatchMetadata;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The big-endian encoding of a {@link ProducerTable}. It is stored on disk, so any change needs a new version.
 *
 * <pre>
 * version, 1 byte: 1, 2 or 3 │ producers, 4 │ per producer, least recently written first:
 *     id, 8 │ epoch, 2 │ batches, 1 │ per batch, oldest first:
 *         base sequence, 4 │ records, 4 │ base offset, 8 │ since version 2: duplicates, 4
 * version 3: marks, 4 │ per mark, ascending: milliseconds, 8 │ producers that have not written since, 4
 * </pre>
 * The writer uses the lowest version that can represent the table.
 */
final class ProducerTableFormat {
    private static final int VERSION_BASIC = 1;
    private static final int VERSION_WITH_DUPLICATES = 2;
    private static final int VERSION_WITH_TIME = 3;
    private static final int MARK_BYTES = 8 + 4;
    private static final int HEADER_BYTES = 1 + 4;
    private static final int PRODUCER_BYTES = 8 + 2 + 1;
    private static final int BATCH_BYTES = 4 + 4 + 8;
    private static final int DUPLICATE_COUNT_BYTES = 4;

    private ProducerTableFormat() {}

    /**
     * The serialized content of a table.
     *
     * @param producers ordered by their latest batch, oldest first
     * @param marks marks whose ordinals count producers instead of batches
     */
    record Content(List<Map.Entry<Long, ProducerStateEntry>> producers, List<ProducerTable.Mark> marks) {}

    static byte[] write(Content content) {
        List<Map.Entry<Long, ProducerStateEntry>> producers = content.producers();
        boolean hasMarks = !content.marks().isEmpty();
        boolean isBasic = !hasMarks
                && producers.stream()
                        .allMatch(producer ->
                                producer.getValue().batches().stream().allMatch(batch -> batch.duplicateCount() == 0));
        int size = HEADER_BYTES + (hasMarks ? 4 + MARK_BYTES * content.marks().size() : 0);
        for (var producer : producers) {
            int batches = producer.getValue().batches().size();
            size += PRODUCER_BYTES + batches * (BATCH_BYTES + (isBasic ? 0 : DUPLICATE_COUNT_BYTES));
        }
        ByteWriter to = new ByteWriter(size);
        to.put(hasMarks ? VERSION_WITH_TIME : isBasic ? VERSION_BASIC : VERSION_WITH_DUPLICATES, 1);
        to.put(producers.size(), 4);
        for (var producer : producers) {
            ProducerStateEntry state = producer.getValue();
            to.put(producer.getKey(), 8);
            to.put(state.epoch(), 2);
            List<BatchMetadata> batches = state.batches();
            to.put(batches.size(), 1);
            for (BatchMetadata batch : batches) {
                to.put(batch.baseSequence(), 4);
                to.put(batch.recordCount(), 4);
                to.put(batch.baseOffset(), 8);
                if (!isBasic) {
                    to.put(batch.duplicateCount(), DUPLICATE_COUNT_BYTES);
                }
            }
        }
        if (hasMarks) {
            to.put(content.marks().size(), 4);
            for (ProducerTable.Mark mark : content.marks()) {
                to.put(mark.millis(), 8);
                to.put(mark.ordinal(), 4);
            }
        }
        return to.bytes();
    }

    /**
     * @throws IllegalArgumentException if the bytes are malformed; consistency between producers is not checked here
     */
    static Content read(byte[] bytes) {
        ByteReader from = new ByteReader("producer table", bytes);
        int version = from.requireVersion(VERSION_BASIC, VERSION_WITH_DUPLICATES, VERSION_WITH_TIME);
        List<Map.Entry<Long, ProducerStateEntry>> producers = new ArrayList<>();
        for (long remaining = from.count(PRODUCER_BYTES + BATCH_BYTES); remaining > 0; remaining--) {
            producers.add(Map.entry(from.get(8), readProducer(from, version == VERSION_BASIC)));
        }
        List<ProducerTable.Mark> marks = version == VERSION_WITH_TIME ? marks(from, producers.size()) : List.of();
        from.requireEnd();
        return new Content(producers, marks);
    }

    private static List<ProducerTable.Mark> marks(ByteReader from, int producers) {
        List<ProducerTable.Mark> marks = new ArrayList<>();
        ProducerTable.Mark last = new ProducerTable.Mark(Long.MIN_VALUE, 0);
        for (long remaining = from.count(MARK_BYTES); remaining > 0; remaining--) {
            ProducerTable.Mark mark = new ProducerTable.Mark(from.get(8), from.get(4));
            from.require(
                    mark.millis() >= last.millis() && mark.ordinal() >= last.ordinal() && mark.ordinal() <= producers,
                    mark + " after " + last);
            marks.add(mark);
            last = mark;
        }
        return marks;
    }

    private static ProducerStateEntry readProducer(ByteReader from, boolean isBasic) {
        short epoch = (short) from.get(2);
        long count = from.get(1);
        if (epoch < 0 || count < 1 || count > RETAINED_BATCHES) {
            throw from.malformed("epoch " + epoch + ", " + count);
        }
        ProducerStateEntry state = readBatch(from, isBasic, epoch, null);
        for (long i = 1; i < count; i++) {
            state = readBatch(from, isBasic, epoch, state);
        }
        return state;
    }

    private static ProducerStateEntry readBatch(
            ByteReader from, boolean isBasic, short epoch, @Nullable ProducerStateEntry before) {
        BatchMetadata batch = new BatchMetadata(
                (int) from.get(4), (int) from.get(4), from.get(8), isBasic ? 0 : (int) from.get(DUPLICATE_COUNT_BYTES));
        long end = before == null ? 0 : before.nextOffset();
        if (batch.baseSequence() < 0
                || batch.recordCount() < 1
                || batch.duplicateCount() < 0
                || batch.duplicateCount() > batch.recordCount()
                || batch.baseOffset() < end) {
            throw from.malformed("invalid batch " + batch + " after offset " + end);
        }
        return ProducerStateEntry.after(before, epoch, batch);
    }
}
