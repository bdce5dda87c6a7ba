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
final class BrokerProcesses<P> {
    private final Map<Integer, Map<P, Boolean>> reachable = new HashMap<>();

    /** Records that an incarnation is a member, and whether it is reachable. */
    void seen(int brokerId, P process, boolean canBeReached) {
        reachable.computeIfAbsent(brokerId, id -> new HashMap<>()).put(process, canBeReached);
    }

    /** Records that an incarnation is no longer a member. */
    void left(int brokerId, P process) {
        reachable.computeIfPresent(brokerId, (id, processes) -> {
            processes.remove(process);
            return processes.isEmpty() ? null : processes;
        });
    }

    boolean hasAny(int brokerId) {
        return reachable.containsKey(brokerId);
    }

    boolean canBeReached(int brokerId) {
        return reachable.getOrDefault(brokerId, Map.of()).containsValue(true);
    }
}
