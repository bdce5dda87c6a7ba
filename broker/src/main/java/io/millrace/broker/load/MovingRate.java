package io.millrace.broker.load;

/**
 * An exponentially weighted moving average of a rate per second. The first sample has full weight, so that a new leader
 * quickly knows its partition's load.
 */
final class MovingRate {
    private static final double FORGET_AFTER_SECONDS = 30;

    private double perSecond;
    private double weightSeconds;

    /** Adds a sample of {@code amount} over {@code seconds}, which must be positive. */
    void add(long amount, double seconds) {
        weightSeconds = weightSeconds * Math.exp(-seconds / FORGET_AFTER_SECONDS) + seconds;
        perSecond += ((double) amount / seconds - perSecond) * seconds / weightSeconds;
    }

    double perSecond() {
        return perSecond;
    }
}
