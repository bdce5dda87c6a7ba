package io.millrace.node.cluster.controller;

/**
 * An exponentially weighted moving average of a rate per second. The first sample has full weight, so that a new leader
 * quickly knows its partition's load.
 */
final class MovingRate {
    private static final double TIME_CONSTANT_SECONDS = 30;

    private double perSecond;
    private double weightSeconds;

    /** Adds a sample of {@code amount} over {@code seconds}, which must be positive. */
    void add(long amount, double seconds) {
        weightSeconds = weightSeconds * Math.exp(-seconds / TIME_CONSTANT_SECONDS) + seconds;
        perSecond += ((double) amount / seconds - perSecond) * seconds / weightSeconds;
    }

    double perSecond() {
        return perSecond;
    }
}
