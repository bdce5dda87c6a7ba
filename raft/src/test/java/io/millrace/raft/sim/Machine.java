package io.millrace.raft.sim;

import io.millrace.raft.log.redo.MachineDisk;
import io.millrace.raft.sim.environment.NodeClock;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/** The machine on which a member runs. In this base class, it hosts one member, which restarts after each crash. */
class Machine {
    final NodeClock clock;

    final MachineDisk disk;
    /** The members that have a directory on the disk, whether they run or not. */
    final List<SimulatedMember> hosted = new ArrayList<>();

    Machine(Environment environment, SplittableRandom random) {
        this.clock = new NodeClock(environment.timeline);
        this.disk = new MachineDisk(environment.timeline, environment.counts, random, () -> crashProcess(true));
    }

    /**
     * Crashes the process at a point that the member chooses.
     *
     * @param powerLoss whether the machine also loses power
     */
    void crash(SimulatedMember member, boolean powerLoss) {
        member.crash(powerLoss);
    }

    /** Crashes the process and schedules its restart. */
    void crashProcess(boolean powerLoss) {
        stopProcess(powerLoss);
        hosted.forEach(SimulatedMember::restartLater);
    }

    /** Crashes the process without a restart. */
    final void stopProcess(boolean powerLoss) {
        disk.crash(powerLoss, () -> hosted.forEach(member -> member.onProcessEnded(powerLoss)));
    }

    /** Records that a member has stopped on purpose. */
    void onClosed(SimulatedMember member) {}

    /** Returns whether this stopped member may start. */
    boolean mayStart(SimulatedMember member) {
        return true;
    }
}
