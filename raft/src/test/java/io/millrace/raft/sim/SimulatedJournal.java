package io.millrace.raft.sim;

import io.millrace.raft.message.HardState;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * The simulated store for a member's hard state, which survives crashes. A write that is interrupted by a crash may or
 * may not persist.
 */
final class SimulatedJournal {
    private HardState durable;
    private @Nullable HardState writing;

    SimulatedJournal(HardState first) {
        this.durable = first;
    }

    HardState durable() {
        return durable;
    }

    void write(HardState state) {
        writing = state;
    }

    void written() {
        if (writing != null) {
            durable = writing;
            writing = null;
        }
    }

    /** Replaces the stored state and discards any write in progress. */
    void replace(HardState state) {
        durable = state;
        writing = null;
    }

    void crash(SplittableRandom random) {
        if (random.nextBoolean()) {
            written();
        }
        writing = null;
    }
}
