package io.millrace.partition.raft.routing;

/** Routes messages to the other members of a group when their ActorRefs are not known. */
public interface PeerRouter {
    /**
     * Sends a message, starting the destination replica if necessary. The message is dropped, never queued, if the
     * broker is not a reachable cluster member.
     *
     * @return whether the message was sent
     */
    boolean send(ReplicaId to, ReplicaMessage message);

    /** Returns whether the broker is currently a reachable cluster member. */
    boolean isReachable(int brokerId);
}
