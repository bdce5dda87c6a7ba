package io.millrace.broker.routing;

import java.util.HashMap;
import java.util.Map;

/**
 * The incarnations of each broker id in the cluster, and their reachability.
 *
 * <p>There is normally one per id. There are two if a broker was restarted elsewhere before the failure of its old
 * incarnation was detected, or if an id is used twice by mistake. The removal of one must then not affect the other.
 *
 * @param <P> the type that identifies an incarnation
 */
final class BrokerIncarnations<P> {
    private final Map<Integer, Map<P, Boolean>> reachable = new HashMap<>();

    /** Records that an incarnation is a member, and whether it is reachable. */
    void update(int brokerId, P incarnation, boolean isReachable) {
        reachable.computeIfAbsent(brokerId, id -> new HashMap<>()).put(incarnation, isReachable);
    }

    /** Records that an incarnation is no longer a member. */
    void remove(int brokerId, P incarnation) {
        reachable.computeIfPresent(brokerId, (id, incarnations) -> {
            incarnations.remove(incarnation);
            return incarnations.isEmpty() ? null : incarnations;
        });
    }

    boolean hasAny(int brokerId) {
        return reachable.containsKey(brokerId);
    }

    boolean isReachable(int brokerId) {
        return reachable.getOrDefault(brokerId, Map.of()).containsValue(true);
    }
}
