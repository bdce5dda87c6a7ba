package io.millrace.partition.replica;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.raft.StateMachine;
import io.millrace.partition.state.DedupBounds;
import io.millrace.partition.state.WriteHistory;
import java.util.List;
import java.util.Optional;

/**
 * The Raft state machine of a partition. Its only state is the producer state, because the records themselves stay in
 * the log.
 */
public final class PartitionStateMachine implements StateMachine {
    private final Optional<DedupBounds> bounds;
    private WriteHistory history;

    /** Creates a state machine without content deduplication. */
    public PartitionStateMachine() {
        this(Optional.empty());
    }

    public PartitionStateMachine(Optional<DedupBounds> bounds) {
        this.bounds = bounds;
        this.history = new WriteHistory(bounds);
    }

    @Override
    public void apply(Entry entry) {
        LoggedWrites.in(List.of(entry)).forEach(history::appended);
        history.committed(entry.index());
    }

    @Override
    public Payload snapshot() {
        return Payload.wrap(history.toBytes());
    }

    @Override
    public void restore(Payload snapshot) {
        history = historyIn(snapshot, bounds);
    }

    static WriteHistory historyIn(Payload snapshot, Optional<DedupBounds> bounds) {
        return WriteHistory.fromBytes(snapshot.toByteArray(), bounds);
    }
}
