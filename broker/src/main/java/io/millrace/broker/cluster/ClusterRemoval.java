package io.millrace.broker.cluster;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Down;
import java.util.Optional;

/**
 * The removal of this broker from the cluster because a majority could not reach it. A removed broker stops and
 * restarts.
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

    /** Downs this broker, which then stops as if it had been removed. {@code Main} restarts it. */
    static void downSelf(ActorSystem<?> system) {
        Cluster cluster = Cluster.get(system);
        cluster.manager().tell(Down.apply(cluster.selfMember().address()));
    }
}
