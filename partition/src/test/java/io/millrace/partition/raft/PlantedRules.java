package io.millrace.partition.raft;

import java.util.Random;

/** Creates cores with deliberately broken rules, for the simulator's planted bugs. */
public final class PlantedRules {
    private PlantedRules() {}

    /**
     * Returns a core that starts membership changes before committing an entry in its term, as in the original §4.1 of
     * 2014.
     */
    public static RaftCore changingTooEarly(
            NodeId self,
            Configuration atStart,
            RaftSettings settings,
            HardState hardState,
            TermHistory log,
            Random random,
            long nowMillis) {
        return new RaftCore(self, atStart, settings, hardState, log, random, nowMillis, new ChangeRules() {
            @Override
            boolean committedInTerm(long firstIndexOfTerm, long commitIndex) {
                return true;
            }
        });
    }
}
