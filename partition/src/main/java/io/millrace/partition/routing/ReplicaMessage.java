package io.millrace.partition.routing;

import io.millrace.raft.message.Message;

/** A message that can be sent to a replica by its {@link ReplicaId}. */
public interface ReplicaMessage {

    /** Reports that the replica is needed. Its broker starts it, unless it runs or a summary can stand in for it. */
    enum Open implements ReplicaMessage {
        INSTANCE
    }

    /** Makes a replica fail its pending requests, close its log and stop. Only its supervisor sends this. */
    enum Stop implements ReplicaMessage {
        INSTANCE
    }

    /** A Raft message. It takes this form only while the receiving member is not running yet. */
    record PeerMessage(Message message) implements ReplicaMessage {}
}
