package io.millrace.raft.sim.environment;

import io.millrace.raft.message.HardState;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * The simulated store for a member's hard state, which survives crashes. A write that is interrupted by a crash may or
 * may not persist.
 */
public final class SimulatedJournal {
    private HardState durable;
    private @Nullable HardState writing;

    public SimulatedJournal(HardState first) {
        this.durable = first;
    }

    public HardState durable() {
        return durable;
    }

    public void write(HardState state) {
        writing = state;
    }

    public void written() {
        if (writing != null) {
            durable = writing;
            writing = null;
        }
    }

    /** Replaces the stored state and discards any write in progress. */
    public void replace(HardState state) {
        durable = state;
        writing = null;
    }

    public void crash(SplittableRandom random) {
        if (random.nextBoolean()) {
            written();
        }
        writing = null;
    }
}
