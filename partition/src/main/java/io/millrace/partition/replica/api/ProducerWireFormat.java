package io.millrace.partition.replica.api;

import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerDescription;
import io.millrace.partition.producer.SequenceVerdict;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The encoding of producer state in the messages of {@link ReplicaSerializer}. */
final class ProducerWireFormat {
    static final int DUPLICATE_BYTES = Integer.BYTES + Long.BYTES;
    static final int PRODUCER_BYTES = Short.BYTES + Integer.BYTES + 4 * Long.BYTES;

    private ProducerWireFormat() {}

    static void putProducerBatch(ByteBuffer to, ProducerBatch batch) {
        to.putLong(batch.producerId()).putShort(batch.epoch());
        to.putInt(batch.baseSequence()).putInt(batch.recordCount());
    }

    static ProducerBatch getProducerBatch(ByteBuffer from) {
        return new ProducerBatch(from.getLong(), from.getShort(), from.getInt(), from.getInt());
    }

    static void putDuplicates(ByteBuffer to, List<DuplicateRecord> duplicates) {
        to.putInt(duplicates.size());
        duplicates.forEach(duplicate -> to.putInt(duplicate.recordIndex()).putLong(duplicate.offset()));
    }

    static List<DuplicateRecord> getDuplicates(ByteBuffer from) {
        int count = from.getInt();
        if (count < 0 || count > from.remaining() / DUPLICATE_BYTES) {
            throw new IllegalArgumentException(
                    "Invalid duplicate count " + count + " with " + from.remaining() + " bytes left");
        }
        List<DuplicateRecord> duplicates = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            duplicates.add(new DuplicateRecord(from.getInt(), from.getLong()));
        }
        return duplicates;
    }

    static void putVerdict(ByteBuffer to, SequenceVerdict verdict) {
        switch (verdict) {
            case SequenceVerdict.OutOfOrder outOfOrder -> to.put((byte) 1).putInt(outOfOrder.expectedSequence());
            case SequenceVerdict.Fenced fenced -> to.put((byte) 2).putShort(fenced.currentEpoch());
            case SequenceVerdict.DuplicateTooOld _ -> to.put((byte) 3);
            case SequenceVerdict.UnknownProducer _ -> to.put((byte) 4);
            case SequenceVerdict.TransactionEnded _ -> to.put((byte) 5);
            case SequenceVerdict.TooManyTransactions full ->
                to.put((byte) (full.aborted() ? 6 : 7)).putInt(full.limit());
            default -> throw new IllegalArgumentException("Verdict is not a rejection: " + verdict);
        }
    }

    static SequenceVerdict getVerdict(ByteBuffer from) {
        byte kind = from.get();
        return switch (kind) {
            case 1 -> new SequenceVerdict.OutOfOrder(from.getInt());
            case 2 -> new SequenceVerdict.Fenced(from.getShort());
            case 3 -> SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD;
            case 4 -> SequenceVerdict.UnknownProducer.UNKNOWN_PRODUCER;
            case 5 -> SequenceVerdict.TransactionEnded.TRANSACTION_ENDED;
            case 6, 7 -> new SequenceVerdict.TooManyTransactions(kind == 6, from.getInt());
            default -> throw new IllegalArgumentException("unknown verdict " + kind);
        };
    }

    /** Returns whether the list needs the layout with timestamps. */
    static boolean hasTimestamps(List<ProducerDescription> producers) {
        return producers.stream().anyMatch(producer -> producer.openTimestampMillis() != -1);
    }

    static void putProducers(ByteBuffer to, List<ProducerDescription> producers) {
        boolean withTimestamps = hasTimestamps(producers);
        to.putInt(producers.size());
        for (ProducerDescription producer : producers) {
            to.putLong(producer.producerId()).putShort(producer.epoch()).putInt(producer.lastSequence());
            to.putLong(producer.openFirstOffset()).putLong(producer.openLastOffset());
            if (withTimestamps) {
                to.putLong(producer.openTimestampMillis());
            }
        }
    }

    static List<ProducerDescription> getProducers(ByteBuffer from, boolean withTimestamps) {
        List<ProducerDescription> producers = new ArrayList<>();
        for (int remaining = from.getInt(); remaining > 0; remaining--) {
            producers.add(new ProducerDescription(
                    from.getLong(),
                    from.getShort(),
                    from.getInt(),
                    from.getLong(),
                    from.getLong(),
                    withTimestamps ? from.getLong() : -1));
        }
        return producers;
    }
}
