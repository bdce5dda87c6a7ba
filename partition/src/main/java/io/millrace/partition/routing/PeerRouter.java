package io.millrace.partition.routing;

import io.millrace.raft.message.Message;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.MemberRouter;

/** Routes messages to replicas on any broker. */
public interface PeerRouter extends MemberRouter {
    /**
     * Sends a message, starting the destination replica if necessary. The message is dropped, never queued, if the
     * broker is not alive.
     *
     * @return whether the message was sent
     */
    boolean send(ReplicaId to, ReplicaMessage message);

    @Override
    default void sendRaftMessage(MemberId to, GroupKey address, Message message) {
        send(ReplicaId.of(to), new ReplicaMessage.PeerMessage(message));
    }
}
