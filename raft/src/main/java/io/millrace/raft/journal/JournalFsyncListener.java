package io.millrace.raft.journal;

import akka.actor.setup.Setup;
import java.util.function.LongConsumer;

/**
 * A listener for the fsync latency of the {@link GroupCommitJournal}. It is passed in the actor system's setup, because
 * Akka instantiates the journal.
 */
public final class JournalFsyncListener extends Setup {
    private final LongConsumer nanos;

    /**
     * Creates the listener.
     *
     * @param nanos receives each duration on the writing thread; must be fast and must not throw
     */
    public JournalFsyncListener(LongConsumer nanos) {
        this.nanos = nanos;
    }

    void onFsync(long fsyncNanos) {
        nanos.accept(fsyncNanos);
    }
}
