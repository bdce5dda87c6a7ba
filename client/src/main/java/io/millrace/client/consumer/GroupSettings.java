package io.millrace.client.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.internal.util.Durations;
import java.time.Duration;

/**
 * The settings of a consumer's membership in a consumer group. Start from {@link #of} and use the {@code with} methods.
 * Immutable.
 *
 * @param groupId the id of the group; must not be empty
 * @param autoCommitInterval how often the offsets of handled records are committed automatically; 0 disables
 *     auto-commit. Default: 5 s
 * @param sessionTimeout how long the coordinator waits for a heartbeat before it removes the member; from 1 s to 30
 *     min. Default: 30 s
 * @param maxPollInterval the maximum time between polls. After that the member leaves the group, so that other members
 *     get its partitions, and it rejoins at the next poll. It also limits how long the member may take to release
 *     revoked partitions. From 1 s to 24 h. Default: 5 min
 * @param instanceId the id for static membership, or empty for dynamic membership. It must stay the same across
 *     restarts of an application instance. When a static member is closed, its partitions stay reserved for the session
 *     timeout. After a crash the id remains in use until the session expires; meanwhile each poll fails with
 *     INSTANCE_ID_IN_USE and tries to join again. Default: empty
 * @param rack the member's rack, for the {@code rack-aware} assignor; empty uses {@link MillraceClient.Builder#rack}.
 *     Default: empty
 * @param assignor the name of the partition assignor; {@code sticky}, {@code range}, {@code round-robin},
 *     {@code rack-aware} or a custom assignor installed on the brokers. Empty accepts the choice of the other members,
 *     or else {@code sticky}. Default: empty
 */
public record GroupSettings(
        String groupId,
        Duration autoCommitInterval,
        Duration sessionTimeout,
        Duration maxPollInterval,
        String instanceId,
        String rack,
        String assignor) {

    /**
     * Creates validated settings.
     *
     * @param groupId the id of the group
     * @param autoCommitInterval how often the offsets of handled records are committed automatically
     * @param sessionTimeout how long the coordinator waits for a heartbeat before it removes the member
     * @param maxPollInterval the maximum time between polls
     * @param instanceId the id for static membership, or empty for dynamic membership
     * @param rack the member's rack, for the {@code rack-aware} assignor
     * @param assignor the name of the partition assignor
     * @throws IllegalArgumentException if the group id is empty or a duration is out of range
     */
    public GroupSettings {
        if (groupId.isEmpty()) {
            throw new IllegalArgumentException("groupId must not be empty");
        }
        autoCommitInterval = Durations.bounded(autoCommitInterval);
        if (autoCommitInterval.isNegative()) {
            throw new IllegalArgumentException(
                    "autoCommitInterval is " + autoCommitInterval + ", but must not be negative");
        }
        requireBetween("sessionTimeout", sessionTimeout, Duration.ofMinutes(30));
        requireBetween("maxPollInterval", maxPollInterval, Duration.ofHours(24));
    }

    private static void requireBetween(String name, Duration value, Duration max) {
        if (value.compareTo(Duration.ofSeconds(1)) < 0 || value.compareTo(max) > 0) {
            throw new IllegalArgumentException(
                    name + " is " + value + ", but must be between 1 s and " + max.toMinutes() + " min");
        }
    }

    /**
     * Returns the default settings for a group: auto-commit every 5 s, a session timeout of 30 s, at most 5 min between
     * polls, and no instance id, rack or assignor.
     *
     * @param groupId the id of the group
     * @return the default settings
     * @throws IllegalArgumentException if the group id is empty
     */
    public static GroupSettings of(String groupId) {
        return new GroupSettings(
                groupId, Duration.ofSeconds(5), Duration.ofSeconds(30), Duration.ofMinutes(5), "", "", "");
    }

    /**
     * Returns a copy with a different value of {@link #autoCommitInterval}.
     *
     * @param newAutoCommitInterval the interval between automatic commits; 0 disables auto-commit
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public GroupSettings withAutoCommitInterval(Duration newAutoCommitInterval) {
        return new GroupSettings(
                groupId, newAutoCommitInterval, sessionTimeout, maxPollInterval, instanceId, rack, assignor);
    }

    /**
     * Returns a copy with a different value of {@link #sessionTimeout}.
     *
     * @param newSessionTimeout the session timeout, from 1 s to 30 min
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public GroupSettings withSessionTimeout(Duration newSessionTimeout) {
        return new GroupSettings(
                groupId, autoCommitInterval, newSessionTimeout, maxPollInterval, instanceId, rack, assignor);
    }

    /**
     * Returns a copy with a different value of {@link #maxPollInterval}.
     *
     * @param newMaxPollInterval the maximum time between polls, from 1 s to 24 h
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public GroupSettings withMaxPollInterval(Duration newMaxPollInterval) {
        return new GroupSettings(
                groupId, autoCommitInterval, sessionTimeout, newMaxPollInterval, instanceId, rack, assignor);
    }

    /**
     * Returns a copy with a different value of {@link #instanceId}.
     *
     * @param newInstanceId the id for static membership, or empty for dynamic membership
     * @return the modified copy
     */
    public GroupSettings withInstanceId(String newInstanceId) {
        return new GroupSettings(
                groupId, autoCommitInterval, sessionTimeout, maxPollInterval, newInstanceId, rack, assignor);
    }

    /**
     * Returns a copy with a different value of {@link #rack}.
     *
     * @param newRack the member's rack, or empty to use the client's rack
     * @return the modified copy
     */
    public GroupSettings withRack(String newRack) {
        return new GroupSettings(
                groupId, autoCommitInterval, sessionTimeout, maxPollInterval, instanceId, newRack, assignor);
    }

    /**
     * Returns a copy with a different value of {@link #assignor}.
     *
     * @param newAssignor the name of the assignor, or empty for no preference
     * @return the modified copy
     */
    public GroupSettings withAssignor(String newAssignor) {
        return new GroupSettings(
                groupId, autoCommitInterval, sessionTimeout, maxPollInterval, instanceId, rack, newAssignor);
    }
}
