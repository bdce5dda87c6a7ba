package io.millrace.controller.balance;

/**
 * The settings of the leader balancer.
 *
 * @param threshold balancing starts when a broker's load differs from the mean by more than this fraction, and
 *     continues until all brokers are within a third of it
 * @param movesMax the most busy partitions that one plan moves to or from a broker, except to their preferred leaders
 * @param settleMillis the pause after a broker joins or leaves
 * @param cooldownMillis how long a partition is left alone after a transfer
 * @param reportAgeMillisMax the age at which a load report is too stale to use
 */
public record BalancerSettings(
        double threshold, int movesMax, long settleMillis, long cooldownMillis, long reportAgeMillisMax) {
    public static final BalancerSettings DEFAULT = new BalancerSettings(0.15, 3, 30_000, 300_000, 20_000);

    /**
     * The minimum gain for a transfer, as a fraction of the mean: the source's load before it must exceed the target's
     * load after it by this much.
     */
    static final double MARGIN = 0.05;

    /** The fraction of {@link #threshold} at which balancing stops. */
    static final double STOP_FRACTION = 1.0 / 3;

    private static final int SETTLE_TIMES_PER_IMBALANCE = 4;

    /** @throws IllegalArgumentException if a value is out of range */
    public BalancerSettings {
        if (!(threshold > 0 && threshold <= 10) || movesMax < 1) {
            throw new IllegalArgumentException(
                    "threshold must be above 0 and at most 10, and movesMax at least 1, but they are " + threshold
                            + " and " + movesMax);
        }
    }

    /**
     * Returns how long an imbalance must last, unless a broker's joining or leaving has caused it. The rates are
     * smoothed over 30 seconds, so a burst of traffic stays visible for several times as long.
     */
    public long imbalanceMillisMin() {
        return SETTLE_TIMES_PER_IMBALANCE * settleMillis;
    }

    /** Returns the settings for a manual rebalance, which balances as far as possible in one plan. */
    public BalancerSettings forManualRebalance() {
        return new BalancerSettings(MARGIN, Integer.MAX_VALUE, 0, 0, reportAgeMillisMax);
    }
}
