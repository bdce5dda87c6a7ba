package io.millrace.controller.metadata;

import java.util.Optional;

/**
 * The feature levels that a broker supports, with inclusive bounds. A level stands for a set of on-disk and
 * inter-broker formats (docs/design/controller.md#feature-levels; compare KIP-584).
 */
public record FeatureRange(int min, int max) {
    /** The level before the first metadata entry. Replay depends on it, so it must never change. */
    public static final int INITIAL_LEVEL = 1;

    /** The level that adds tiered storage (docs/design/partitions.md#tiered-storage). */
    public static final int TIERED_STORAGE = 2;

    /** The level that adds the schema registry (docs/design/coordinators.md#the-schema-registry). */
    public static final int SCHEMAS = 2;

    /** The level at which a backup can pause the commits of transactions (docs/design/recovery.md#the-commit-pause). */
    public static final int COMMIT_PAUSE = 2;

    /**
     * The level that adds quotas by client id, and quotas of request time and of partition changes
     * (docs/design/requests.md#fair-scheduling).
     */
    public static final int CLIENT_QUOTAS = 3;

    /**
     * The level at which brokers report only the changes in their load (docs/design/controller.md#leader-balancing).
     */
    public static final int LOAD_UPDATES = 3;

    /**
     * The level that adds defaults for topics, and the topic and group settings of Kafka 4.4
     * (docs/design/requests.md#kafkas-defaults-and-limits).
     */
    public static final int KAFKA_4_4_SETTINGS = 3;

    /** The level at which a snapshot of the metadata may exceed 64 MiB (docs/design/raft.md#snapshots). */
    public static final int LARGE_SNAPSHOTS = 3;

    /**
     * The level at which the number of coordinators of each kind may differ from 8
     * (docs/design/coordinators.md#the-coordinator-runtime).
     */
    public static final int COORDINATOR_COUNT = 3;

    /** The level that adds lanes, priorities and fairness keys to share groups (docs/design/queues.md#lanes). */
    public static final int LANES = 3;

    /**
     * The level that adds the roles of clusters and the seals of partitions (docs/design/recovery.md#standby-clusters).
     */
    public static final int STANDBY = 3;

    /**
     * The level at which leaders evict producer state when a broker is short of memory
     * (docs/design/partitions.md#idempotent-producers).
     */
    public static final int PRODUCER_EVICTION = 4;

    /**
     * The level that adds offset gaps to topics, and checkpoints to the seals of a standby
     * (docs/design/recovery.md#checkpoints).
     */
    public static final int CHECKPOINTS = 4;

    /** The level from which a share group keeps its retries in lanes. */
    public static final int RETRY_LANES = 4;

    /** The level from which a share group stores ranges instead of single messages. */
    public static final int MESSAGE_RANGES = 4;

    /** The level from which idle replicas stop, and brokers report them to each other. */
    public static final int PASSIVATION = 4;

    /** The levels that this build supports. */
    public static final FeatureRange SUPPORTED = new FeatureRange(1, 4);

    /** Returns the message for a feature that needs a higher level than the cluster has. */
    public static String needsLevel(String feature, int needed, int level) {
        return feature + " needs feature level " + needed + ", but the cluster has level " + level
                + ". Upgrade all brokers, and then run 'millrace cluster features upgrade'";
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
                : "first run an older release, and raise the level with 'millrace cluster features upgrade'";
        return Optional.of(
                "the cluster has feature level " + level + ", but this broker supports " + this + "; " + remedy);
    }

    @Override
    public String toString() {
        return min == max ? "only level " + min : "levels " + min + " to " + max;
    }
}
