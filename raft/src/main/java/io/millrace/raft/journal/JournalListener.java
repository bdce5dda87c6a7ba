package io.millrace.raft.journal;

import akka.actor.setup.Setup;
import io.millrace.raft.log.storage.DiskOperations;
import io.millrace.raft.log.table.LowerBound;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.log.table.RowKind;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * The broker's connection to the {@link GroupCommitJournal}. It observes the writes, and deletes obsolete events. It is
 * passed in the actor system's setup, because Akka instantiates the journal.
 */
public final class JournalListener extends Setup {
    private final LongConsumer nanos;
    private final DiskOperations operations;
    private final ReplicaTable table;
    private final Set<String> incomplete = ConcurrentHashMap.newKeySet();
    private volatile Consumer<Predicate<String>> deletion = _ -> {};

    /**
     * Creates the listener.
     *
     * @param nanos receives each duration on the writing thread; must be fast and must not throw
     */
    public JournalListener(LongConsumer nanos, DiskOperations operations, ReplicaTable table) {
        this.table = table;
        this.nanos = nanos;
        this.operations = operations;
    }

    /**
     * Records a durable event in the replica table, before its actor learns of it. The row falls if the journal had
     * lost events. That is correct, because the member's first new event records the loss.
     */
    void onDurable(String persistenceId, long sequenceNr) {
        table.row(RowKind.JOURNAL, persistenceId).set(new LowerBound(0, sequenceNr));
        incomplete.remove(persistenceId);
    }

    /** Compares the journal with the replica table. A passive member would not notice a loss until it wakes. Blocks. */
    void findLostEvents(ToLongFunction<String> highestSequenceNr) {
        for (String id : table.names(RowKind.JOURNAL)) {
            if (table.row(RowKind.JOURNAL, id).get().position() > highestSequenceNr.applyAsLong(id)) {
                incomplete.add(id);
            }
        }
    }

    /** Returns a view of the persistence ids that lack events, and have not written a new one since. */
    public Set<String> incomplete() {
        return Collections.unmodifiableSet(incomplete);
    }

    /** @param deleteAll deletes the events of the persistence ids that a predicate selects */
    void onOpened(Consumer<Predicate<String>> deleteAll) {
        deletion = deleteAll;
    }

    /**
     * Deletes all events of the selected persistence ids. It skips an id that still has a row in the replica table,
     * because that replica has not been deleted yet, and may be running. Blocks.
     */
    public void deleteEvents(Predicate<String> isObsolete) {
        deletion.accept(id ->
                isObsolete.test(id) && table.row(RowKind.JOURNAL, id).get().position() == 0);
    }

    void observe(Runnable write) {
        long startNanos = System.nanoTime();
        try {
            operations.run(write::run);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        nanos.accept(System.nanoTime() - startNanos);
    }
}
