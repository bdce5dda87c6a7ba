package io.millrace.raft.core;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.TermHistory;
import java.util.Random;

/** Creates cores with deliberately broken rules, for the simulator's planted bugs. */
public final class BrokenRules {
    private BrokenRules() {}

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
        return new RaftCore(self, atStart, settings, hardState, log, random, nowMillis, new ConfChangeRules() {
            @Override
            boolean committedInTerm(long firstIndexOfTerm, long commitIndex) {
                return true;
            }
        });
    }
}
