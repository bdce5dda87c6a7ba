package io.millrace.raft.journal;

import akka.actor.setup.Setup;
import io.millrace.raft.log.storage.DiskOperations;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.function.LongConsumer;

/**
 * An observer of the writes of the {@link GroupCommitJournal}. It is passed in the actor system's setup, because Akka
 * instantiates the journal.
 */
public final class JournalFsyncListener extends Setup {
    private final LongConsumer nanos;
    private final DiskOperations operations;

    /**
     * Creates the listener.
     *
     * @param nanos receives each duration on the writing thread; must be fast and must not throw
     */
    public JournalFsyncListener(LongConsumer nanos, DiskOperations operations) {
        this.nanos = nanos;
        this.operations = operations;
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
