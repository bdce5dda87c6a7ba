package io.millrace.partition.raft.transport;

import java.nio.ByteBuffer;

/** A frame from another broker. It counts as queued for its receiver until it is released. Thread-safe. */
public interface InboundFrame {
    /** Returns the Akka address of the broker that the connection belongs to. */
    String peer();

    /** Returns the id of that broker, according to the cluster membership. */
    int brokerId();

    /** Returns a heap buffer that the receiver may keep. */
    ByteBuffer bytes();

    /** Reports that the frame has left the receiver's queue. Must be called at most once. */
    void release();

    /** Closes the connection because the frame is invalid, and counts and logs the problem. */
    void reject(String problem);
}
