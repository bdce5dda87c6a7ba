package io.millrace.controller.liveness;

import akka.actor.typed.ActorSystem;
import java.util.Set;

/**
 * The brokers that this broker can reach over its peer connections, and that can host replicas. One actor updates it;
 * any thread may read it. It affects only how quickly the cluster reacts. Safety comes from Raft.
 */
public final class BrokerLiveness {
    private volatile LiveBrokers live = LiveBrokers.NONE;
    private volatile Set<Integer> stopping = Set.of();
    private volatile Set<Integer> catchingUp = Set.of();

    /** Returns this node's address as it appears in {@link LiveBrokers}. */
    public static String addressOf(ActorSystem<?> system) {
        return system.address().toString();
    }

    public LiveBrokers current() {
        return live;
    }

    public boolean isAlive(int brokerId) {
        return live.contains(brokerId);
    }

    public void publish(LiveBrokers next) {
        live = next;
    }

    /** Returns whether a broker has announced that it is about to stop. For this broker, that is final. */
    public boolean isStopping(int brokerId) {
        return stopping.contains(brokerId);
    }

    public void publishStopping(Set<Integer> brokerIds) {
        stopping = brokerIds;
    }

    /** Returns whether a broker has announced that some of its replicas have not caught up since its start. */
    public boolean isCatchingUp(int brokerId) {
        return catchingUp.contains(brokerId);
    }

    public void publishCatchingUp(Set<Integer> brokerIds) {
        catchingUp = brokerIds;
    }
}
