package io.millrace.raft.sim;

import io.millrace.raft.sim.environment.NodeClock;
import io.millrace.raft.sim.environment.Timeline;

/** The machine on which a member runs. In this base class, it hosts one member, which restarts after each crash. */
class Machine {
    final NodeClock clock;

    Machine(Timeline timeline) {
        this.clock = new NodeClock(timeline);
    }

    /**
     * Crashes the process at a point that the member chooses.
     *
     * @param powerLoss whether the machine also loses power
     */
    void crash(SimulatedMember member, boolean powerLoss) {
        member.crash(powerLoss);
    }

    /** Called when power has failed during a member's disk operation and that member has stopped. */
    void powerLost() {}

    /** Returns whether this stopped member may start. */
    boolean mayStart(SimulatedMember member) {
        return true;
    }
}
