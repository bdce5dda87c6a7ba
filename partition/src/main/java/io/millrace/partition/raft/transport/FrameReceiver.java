package io.millrace.partition.raft.transport;

import java.nio.ByteBuffer;

/**
 * Receives frames for the local member of a Raft group. Called on the event loop of all peer connections, so it must
 * not block.
 */
public interface FrameReceiver {
    /**
     * Handles a frame.
     *
     * @param peer the Akka address of the sending broker
     * @param frame a heap buffer that the receiver may keep
     */
    void onFrame(String peer, ByteBuffer frame);

    /**
     * Called when a peer closes the connection it was sending on, usually because its process exited. A killed process
     * is therefore detected immediately. A crashed host or a paused process closes nothing.
     */
    void onDisconnected(String peer);
}
