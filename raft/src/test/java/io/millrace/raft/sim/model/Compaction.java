package io.millrace.raft.sim.model;

import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;

/**
 * The production code that compacts a log. It belongs to the owner of a Raft group, so the test of that code supplies
 * it. {@code SimulatedCleaner} decides when it runs, and {@code CompactionChecks} checks the result.
 */
public interface Compaction {
    /** Creates the cleaner for one run of a member, with a random policy. */
    Cleaner newCleaner(SegmentedLog log, SplittableRandom random, LongSupplier nowMillis);

    /** Returns what is wrong, unless the snapshot's state recognizes a retry of the batch as a duplicate. */
    Optional<String> problemWithRetry(Snapshot snapshot, RecordBatch batch);

    /** The cleaner of one log. */
    interface Cleaner {
        /** Returns the next round, if the entries up to {@code stableIndex} have enough to clean. */
        Optional<Round> plan(long stableIndex, long logStartOffset) throws IOException;

        /** Returns the last entry that the compacted log replaces. */
        OptionalLong lastReplacedIndex(long stableIndex) throws IOException;
    }

    /** One planned round of cleaning. */
    interface Round {
        /** Returns the last entry that the round reads. */
        long lastIndex();

        /** Cleans the log, and returns whether a new compacted log was installed. */
        boolean clean(int keysMax, Progress progress) throws IOException;
    }

    /** A callback after each batch. It ends the round by throwing. */
    interface Progress {
        void onBatch() throws IOException;
    }
}
