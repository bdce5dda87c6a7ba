package io.millrace.controller.metadata;

import java.util.Optional;

/**
 * The feature levels that a broker supports, with inclusive bounds. A level stands for a set of on-disk and
 * inter-broker formats (docs/design/controller.md#feature-levels; compare KIP-584).
 */
public record FeatureRange(int min, int max) {
    /** The level before the first metadata entry. Replay depends on it, so it must never change. */
    public static final int INITIAL_LEVEL = 1;

    /** The level from which partitions can be recovered while the cluster runs. */
    private static final int PARTITION_RECOVERY_LEVEL = 5;

    /** The level from which brokers report the usage of owners to each other, and store more about them. */
    public static final int OWNERSHIP_LEVEL = 5;

    /** The level from which a transaction coordinator can check a producer's epoch before an operator's abort. */
    public static final int CHECKED_ABORT_LEVEL = 5;

    /** The level from which a partition's leader can report the timestamps of open transactions. */
    public static final int PRODUCER_TIMESTAMPS_LEVEL = 5;

    /** The level from which a share group can lease several messages of one key together. */
    public static final int KEY_RUNS_LEVEL = 6;

    /** The levels that this build supports. */
    public static final FeatureRange SUPPORTED = new FeatureRange(4, 6);

    /** Returns why a cluster at this level cannot recover partitions, or empty if it can. */
    public static Optional<String> refusalOfRecovery(int level) {
        return refusal("a recovery", PARTITION_RECOVERY_LEVEL, level);
    }

    /** Returns why a cluster at {@code level} lacks a feature, or empty if it has it. */
    public static Optional<String> refusal(String feature, int needed, int level) {
        return level >= needed
                ? Optional.empty()
                : Optional.of("the cluster has feature level " + level + ", but " + feature + " needs level " + needed
                        + "; run 'millrace cluster features upgrade'");
    }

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
                : "run release 2.2.0 on all brokers, including this one, then run 'millrace cluster features upgrade',"
                        + " and then start this release (see docs/guides/upgrade.md)";
        return Optional.of(
                "the cluster has feature level " + level + ", but this broker supports " + this + "; " + remedy);
    }

    @Override
    public String toString() {
        return min == max ? "only level " + min : "levels " + min + " to " + max;
    }
}
