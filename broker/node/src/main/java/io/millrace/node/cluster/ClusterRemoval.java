package io.millrace.node.cluster;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import java.util.Optional;

/**
 * The shutdown of a broker that has received gossip in which it is Down. The other brokers avoid sending that (decision
 * 061), so this is rare. The broker restarts.
 */
public final class ClusterRemoval {
    private ClusterRemoval() {}

    /**
     * Returns whether the broker is stopping because it was removed. None of its requests in flight can succeed then.
     */
    public static boolean isShutdownReason(ActorSystem<?> system) {
        return CoordinatedShutdown.get(system)
                .getShutdownReason()
                .equals(Optional.of(CoordinatedShutdown.clusterDowningReason()));
    }
}
