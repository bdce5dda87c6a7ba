package io.millrace.partition.routing;

import io.millrace.raft.message.Message;

/**
 * A message that can be sent to a replica by its {@link ReplicaId} through cluster sharding. Any such message starts
 * the replica on its broker. A replica that is not in its broker's metadata stops immediately.
 */
public interface ReplicaMessage {

    /** Starts the replica if it is not running. */
    enum Open implements ReplicaMessage {
        INSTANCE
    }

    /**
     * Stops a replica that has closed its files and has been replaced by a new instance. Sent only by its supervisor.
     */
    enum Stop implements ReplicaMessage {
        INSTANCE
    }

    /** Stops a replica that is no longer needed and deletes its files. Local only. */
    enum Delete implements ReplicaMessage {
        INSTANCE
    }

    /** A Raft message. It passes through sharding only while the receiving member is not running yet. */
    record PeerMessage(Message message) implements ReplicaMessage {}
}
