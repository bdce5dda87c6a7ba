package io.millrace.coordinator.group.state;

import java.util.Collections;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A member's subscription and options, with defaults applied. Strings that are not set are empty.
 *
 * @param topics the names of the subscribed topics
 * @param pattern an RE2 expression; topics whose whole name matches are subscribed as well
 * @param assignor the name of the preferred assignor, or empty for no preference
 * @param subscriber if present, the pattern matches only the topics that this client may read
 */
public record MemberSettings(
        SortedSet<String> topics,
        String pattern,
        String instanceId,
        String rack,
        String assignor,
        long sessionTimeoutMillis,
        long rebalanceTimeoutMillis,
        Optional<Subscriber> subscriber) {

    /**
     * The client that sent a subscription.
     *
     * @param user the name of its principal
     * @param host its IP address
     */
    public record Subscriber(String user, String host) {}

    public MemberSettings {
        topics = Collections.unmodifiableSortedSet(new TreeSet<>(topics));
    }

    /**
     * Returns a copy whose timeouts are at least the previous ones. The member may never receive the response, and
     * would then keep processing its partitions according to the old timeouts.
     */
    MemberSettings withTimeoutsNotBelow(MemberSettings before) {
        return new MemberSettings(
                topics,
                pattern,
                instanceId,
                rack,
                assignor,
                Math.max(sessionTimeoutMillis, before.sessionTimeoutMillis),
                Math.max(rebalanceTimeoutMillis, before.rebalanceTimeoutMillis),
                subscriber);
    }

    boolean isStatic() {
        return !instanceId.isEmpty();
    }
}
