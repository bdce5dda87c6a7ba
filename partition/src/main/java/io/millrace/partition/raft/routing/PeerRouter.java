package io.millrace.partition.raft.routing;

import java.util.OptionalLong;

/** Routes messages to replicas on any broker. */
public interface PeerRouter {
    /**
     * Sends a message, starting the destination replica if necessary. The message is dropped, never queued, if the
     * broker is not alive.
     *
     * @return whether the message was sent
     */
    boolean send(ReplicaId to, ReplicaMessage message);

    /** Returns whether the broker is alive, according to the peer connections. */
    boolean isReachable(int brokerId);

    /** Returns a number that changes when another broker restarts, or empty if that broker is not reachable. */
    default OptionalLong bootId(int brokerId) {
        return isReachable(brokerId) ? OptionalLong.of(0) : OptionalLong.empty();
    }
}
