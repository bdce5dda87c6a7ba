package io.millrace.broker.coordinator.group.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A member's subscription and options, with defaults applied. Strings that are not set are empty.
 *
 * @param topics the names of the subscribed topics
 * @param pattern an RE2 expression; topics whose whole name matches are subscribed as well
 * @param assignor the name of the preferred assignor, or empty for no preference
 */
public record MemberSettings(
        SortedSet<String> topics,
        String pattern,
        String instanceId,
        String rack,
        String assignor,
        long sessionTimeoutMillis,
        long rebalanceTimeoutMillis) {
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
                Math.max(rebalanceTimeoutMillis, before.rebalanceTimeoutMillis));
    }

    boolean isStatic() {
        return !instanceId.isEmpty();
    }
}
