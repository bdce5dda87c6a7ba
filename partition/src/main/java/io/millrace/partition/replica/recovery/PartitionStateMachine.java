package io.millrace.partition.replica.recovery;

import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.raft.snapshot.StateMachine;
import java.util.List;
import java.util.Optional;

/**
 * The Raft state machine of a partition. Its only state is the producer state, because the records themselves stay in
 * the log.
 */
public final class PartitionStateMachine implements StateMachine {
    private final Optional<DedupBounds> bounds;
    private ProducerState state;

    /** Creates a state machine without content deduplication. */
    public PartitionStateMachine() {
        this(Optional.empty());
    }

    public PartitionStateMachine(Optional<DedupBounds> bounds) {
        this.bounds = bounds;
        this.state = new ProducerState(bounds);
    }

    @Override
    public void apply(Entry entry) {
        LoggedWrites.extract(List.of(entry)).forEach(state::onAppended);
        state.onCommitted(entry.index());
    }

    @Override
    public Payload snapshot() {
        return Payload.wrap(state.toBytes());
    }

    @Override
    public void restore(Payload snapshot) {
        state = decodeState(snapshot, bounds);
    }

    static ProducerState decodeState(Payload snapshot, Optional<DedupBounds> bounds) {
        return ProducerState.fromBytes(snapshot.toByteArray(), bounds);
    }
}
