package io.millrace.raft.sim.environment;

/**
 * The monotonic clock of one machine. It never goes backwards, but it can run fast or slow, jump forward, and stop
 * while the machine is suspended.
 */
public final class NodeClock {
    private static final int PER_MILLE = 1_000;

    private final Timeline timeline;
    private long sinceMicros;
    private long shownMicros;
    /** The rate relative to simulation time. 1,000 is the same speed. */
    private int ratePerMille = PER_MILLE;

    private boolean frozen;

    public NodeClock(Timeline timeline) {
        this.timeline = timeline;
    }

    public long nowMillis() {
        return nowMicros() / 1_000;
    }

    private long nowMicros() {
        return frozen ? shownMicros : shownMicros + (timeline.nowMicros() - sinceMicros) * ratePerMille / PER_MILLE;
    }

    /** Returns the simulation time at which this clock will show the given value, at its current rate. */
    public long worldMicrosAt(long millis) {
        long remaining = Math.max(0, millis * 1_000 - nowMicros());
        return timeline.nowMicros() + (remaining * PER_MILLE + ratePerMille - 1) / ratePerMille;
    }

    public void jump(long micros) {
        rebase();
        shownMicros += micros;
    }

    public void runAt(int perMille) {
        rebase();
        ratePerMille = perMille;
    }

    public void setFrozen(boolean isFrozen) {
        rebase();
        frozen = isFrozen;
    }

    private void rebase() {
        shownMicros = nowMicros();
        sinceMicros = timeline.nowMicros();
    }
}
