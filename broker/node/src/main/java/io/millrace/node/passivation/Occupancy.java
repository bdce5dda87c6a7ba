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
    /** Enough for a replication factor of five. */
    private static final int PEERS_PER_GROUP = 4;

    static Occupancy of(int running, int limit) {
        if (running >= limit) {
            return running >= OVERFULL_SHARE * limit ? OVERFULL : FULL;
        }
        return running >= HIGH_SHARE * limit ? HIGH : NORMAL;
    }

    /**
     * Returns how many groups a broker may wake at once for clients, and again for maintenance. The wake-ups of all
     * peers must fit between {@link #FULL} and {@link #OVERFULL}. Otherwise each broker could fill up with its own
     * groups, which would wait forever for their members on the other brokers, and so could never passivate.
     */
    static int wakeUpsMax(int limit) {
        return Math.max(1, (int) ((OVERFULL_SHARE - 1) * limit) / (2 * PEERS_PER_GROUP));
    }

    boolean isBelow(Occupancy other) {
        return compareTo(other) < 0;
    }
}
