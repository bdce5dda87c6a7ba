package io.millrace.controller.metadata;

import java.util.Optional;

/**
 * The feature levels that a broker supports, with inclusive bounds. A level stands for a set of on-disk and
 * inter-broker formats (docs/dev/controller.md#feature-levels; compare KIP-584).
 */
public record FeatureRange(int min, int max) {
    /** The level before the first metadata entry. Replay depends on it, so it must never change. */
    public static final int INITIAL_LEVEL = 1;

    /** The level from which a share group can lease several messages of one key together. */
    public static final int KEY_RUNS_LEVEL = 6;

    /** The level of the settings and operations that the SQS protocol needs, such as leases with their own duration. */
    public static final int QUEUE_OPERATIONS_LEVEL = 6;

    /** The level of the formats that release 5 adds. */
    public static final int RELEASE_5_LEVEL = 7;

    /** The levels that this build supports. */
    public static final FeatureRange SUPPORTED = new FeatureRange(5, 7);

    public boolean contains(int level) {
        return min <= level && level <= max;
    }

    /** Returns why a broker with this range must not run in a cluster at this level, or empty if it may. */
    public Optional<String> conflictWith(int level) {
        if (contains(level)) {
            return Optional.empty();
        }
        String remedy = level > max
                ? "install a newer release, because the level cannot be lowered"
                : "run release 3.0.0 on all brokers, including this one, then run 'millrace cluster features upgrade',"
                        + " and then start this release (see docs/guides/upgrade.md)";
        return Optional.of(
                "the cluster has feature level " + level + ", but this broker supports " + this + "; " + remedy);
    }

    @Override
    public String toString() {
        return min == max ? "only level " + min : "levels " + min + " to " + max;
    }
}
