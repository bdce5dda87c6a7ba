package io.millrace.node.passivation;

/** How many replicas a broker runs, relative to {@code passivation.active-replicas}. The names are sent to peers. */
enum Occupancy {
    NORMAL,
    /** Replicas passivate after a short idle time, on all brokers, because their leaders may be anywhere. */
    HIGH,
    /** No broker wakes a group that has a member here. Members still wake to join a group that runs elsewhere. */
    FULL,
    /** No replica wakes. */
    OVERFULL;

    private static final double HIGH_SHARE = 0.9;
    private static final double OVERFULL_SHARE = 1.25;

    static Occupancy of(int running, int limit) {
        if (running >= limit) {
            return running >= OVERFULL_SHARE * limit ? OVERFULL : FULL;
        }
        return running >= HIGH_SHARE * limit ? HIGH : NORMAL;
    }

    boolean isBelow(Occupancy other) {
        return compareTo(other) < 0;
    }
}
