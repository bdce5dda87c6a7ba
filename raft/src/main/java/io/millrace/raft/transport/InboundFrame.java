package io.millrace.raft.transport;

import io.millrace.raft.message.Message;
import io.millrace.raft.routing.GroupKey;
import java.nio.ByteBuffer;

/** A frame from another broker. It counts as queued for its receiver until it is released. Thread-safe. */
public interface InboundFrame {
    GroupKey group();

    /** Returns the id of the broker that created the frame. */
    int brokerId();

    /** Returns a heap buffer that the receiver may keep. */
    ByteBuffer bytes();

    /** Reports that the frame has left the receiver's queue. Must be called at most once. */
    void release();

    /** Counts and logs an invalid frame. The connection stays open, because other groups share it. */
    void reject(String problem);

    /**
     * Decodes the frame, without copying its entries.
     *
     * @throws IllegalArgumentException if it is not a Raft message from the broker that created the frame
     */
    default Message toRaftMessage() {
        Message message = RaftMessageCodec.readWithoutCopy(bytes());
        if (message.from().value() != brokerId()) {
            throw new IllegalArgumentException(
                    "the sender is broker " + message.from() + ", but the connection belongs to broker " + brokerId());
        }
        return message;
    }
}
