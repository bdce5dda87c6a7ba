package io.millrace.partition.sim;

import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.EntryType;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.replica.recovery.PartitionStateMachine;
import java.nio.ByteBuffer;
import java.util.Optional;

/** The real partition state machine, combined with a hash of all applied payloads. */
final class PartitionState implements ObservableStateMachine {
    private final PartitionStateMachine producers = new PartitionStateMachine();
    private long appliedIndex;
    private long payloads;

    @Override
    public void apply(Entry entry) {
        if (entry.index() != appliedIndex + 1) {
            throw new IllegalStateException("applied " + entry.index() + " after " + appliedIndex);
        }
        appliedIndex = entry.index();
        if (entry.type() == EntryType.DATA) {
            payloads = Hashing.mix(payloads, Hashing.content(entry));
        }
        producers.apply(entry);
    }

    @Override
    public Payload snapshot() {
        Payload ofProducers = producers.snapshot();
        return Payload.wrap(ByteBuffer.allocate(2 * Long.BYTES + ofProducers.sizeBytes())
                .putLong(appliedIndex)
                .putLong(payloads)
                .put(ofProducers.toByteArray())
                .array());
    }

    @Override
    public void restore(Payload snapshot) {
        ByteBuffer bytes = ByteBuffer.wrap(snapshot.toByteArray());
        appliedIndex = bytes.getLong();
        payloads = bytes.getLong();
        producers.restore(snapshot.slice(2 * Long.BYTES, snapshot.sizeBytes() - 2 * Long.BYTES));
    }

    /** Returns the producer state in a result of {@link #snapshot}. */
    static ProducerState producersIn(Payload snapshot) {
        return ProducerState.fromBytes(
                snapshot.slice(2 * Long.BYTES, snapshot.sizeBytes() - 2 * Long.BYTES)
                        .toByteArray(),
                Optional.empty());
    }

    @Override
    public long appliedIndex() {
        return appliedIndex;
    }

    /** Returns the hash of the payloads. The producer state is derived from them, and is compared in every snapshot. */
    @Override
    public long hash() {
        return payloads;
    }
}
