package io.millrace.controller.config;

import io.millrace.controller.Controller;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.metadata.ClusterMetadata;
import java.time.Duration;
import java.util.Optional;

/**
 * The settings of the {@link Controller}.
 *
 * @param partitionsPerTopicMax the most partitions that a user may request; at most
 *     {@link ClusterMetadata#PARTITIONS_PER_TOPIC_MAX}
 * @param requestsWaitingMax the queue limit, above which requests are rejected
 * @param requestTimeoutMax the cap on any request's timeout
 * @param retryDelayMin the initial delay before a claim or command is proposed again when there was no leader; it
 *     doubles on each retry
 * @param retryDelayMax the cap on that delay
 * @param claimTimeout the time after which a claim without a response is repeated
 * @param deposedPause how long a superseded controller waits before it claims a new epoch. A claim needs the metadata
 *     quorum, so the pause only limits how often two controllers alternate.
 * @param decisionLogSize the number of recent decisions kept for inspection
 * @param cycle the interval of the controller's background tasks
 * @param leaderBalance empty to transfer leadership only on request
 * @param reassignments the settings for automatic reassignments
 */
public record ControllerSettings(
        int partitionsPerTopicMax,
        int requestsWaitingMax,
        Duration requestTimeoutMax,
        Duration retryDelayMin,
        Duration retryDelayMax,
        Duration claimTimeout,
        Duration deposedPause,
        int decisionLogSize,
        Duration cycle,
        Optional<BalancerSettings> leaderBalance,
        ReassignmentSettings reassignments) {

    /**
     * The settings for automatic reassignments.
     *
     * @param checkInterval how often the controller checks for needed reassignments when no event triggers a check
     * @param perBrokerMax the limit on concurrent automatic reassignments to or from one broker
     * @param throttleBytesPerSecond the rate at which a broker copies replicas; 0 for no limit
     * @param replacementDelay how long a broker must be down before its replicas are rebuilt elsewhere. The default of
     *     15 minutes matches Redpanda's {@code partition_autobalancing_node_availability_timeout_sec}. It is longer
     *     than a restart or reboot, because a replacement copies all data.
     * @param autoRebalance whether replicas are rebalanced automatically when that is advised, rather than only on
     *     request
     * @param quorumSize the number of metadata voters that the controller promotes brokers up to
     */
    public record ReassignmentSettings(
            Duration checkInterval,
            int perBrokerMax,
            long throttleBytesPerSecond,
            Duration replacementDelay,
            boolean autoRebalance,
            int quorumSize) {
        /**
         * Validates the settings.
         *
         * @throws IllegalArgumentException if a value is out of range
         */
        public ReassignmentSettings {
            check(quorumSize >= 1 && quorumSize % 2 == 1, "quorumSize must be odd and positive");
            check(isPositive(checkInterval), "checkInterval must be positive");
            check(perBrokerMax >= 1, "perBrokerMax must be at least 1");
            check(isPositive(replacementDelay), "replacementDelay must be positive");
        }
    }

    public static final ControllerSettings DEFAULT = new ControllerSettings(
            ClusterMetadata.PARTITIONS_PER_TOPIC_MAX,
            4_000,
            Duration.ofMinutes(1),
            Duration.ofMillis(100),
            Duration.ofSeconds(2),
            Duration.ofSeconds(5),
            Duration.ofSeconds(30),
            100,
            Duration.ofSeconds(10),
            Optional.of(BalancerSettings.DEFAULT),
            new ReassignmentSettings(Duration.ofSeconds(1), 200, 50 << 20, Duration.ofMinutes(15), false, 3));

    public ControllerSettings withReassignments(ReassignmentSettings changed) {
        return new ControllerSettings(
                partitionsPerTopicMax,
                requestsWaitingMax,
                requestTimeoutMax,
                retryDelayMin,
                retryDelayMax,
                claimTimeout,
                deposedPause,
                decisionLogSize,
                cycle,
                leaderBalance,
                changed);
    }

    /**
     * Validates the settings.
     *
     * @throws IllegalArgumentException if a value is out of range
     */
    public ControllerSettings {
        check(
                partitionsPerTopicMax >= 1 && partitionsPerTopicMax <= ClusterMetadata.PARTITIONS_PER_TOPIC_MAX,
                "partitionsPerTopicMax must be between 1 and " + ClusterMetadata.PARTITIONS_PER_TOPIC_MAX);
        check(requestsWaitingMax >= 1, "requestsWaitingMax must be at least 1");
        check(isPositive(requestTimeoutMax), "requestTimeoutMax must be positive");
        check(isPositive(retryDelayMin), "retryDelayMin must be positive");
        check(retryDelayMax.compareTo(retryDelayMin) >= 0, "retryDelayMax must be at least retryDelayMin");
        check(isPositive(claimTimeout), "claimTimeout must be positive");
        check(isPositive(deposedPause), "deposedPause must be positive");
        check(decisionLogSize >= 1, "decisionsKept must be at least 1");
        check(isPositive(cycle), "cycle must be positive");
    }

    /** Returns a copy with a different background interval and leader balancing. */
    public ControllerSettings withCycle(Duration newCycle, Optional<BalancerSettings> newLeaderBalance) {
        return new ControllerSettings(
                partitionsPerTopicMax,
                requestsWaitingMax,
                requestTimeoutMax,
                retryDelayMin,
                retryDelayMax,
                claimTimeout,
                deposedPause,
                decisionLogSize,
                newCycle,
                newLeaderBalance,
                reassignments);
    }

    private static boolean isPositive(Duration duration) {
        return duration.compareTo(Duration.ZERO) > 0;
    }

    private static void check(boolean condition, String rule) {
        if (!condition) {
            throw new IllegalArgumentException(rule);
        }
    }
}
