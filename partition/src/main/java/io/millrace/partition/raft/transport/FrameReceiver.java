package io.millrace.partition.raft.transport;

/**
 * Receives frames for the local member of a Raft group. Called on the event loop of all peer connections, so it must
 * not block.
 */
public interface FrameReceiver {
    /** Queues a frame. The member must {@linkplain InboundFrame#release release} it, unless it unregisters first. */
    void onFrame(InboundFrame frame);

    /**
     * Called when a peer closes the connection it was sending on, usually because its process exited. A killed process
     * is therefore detected immediately. A crashed host or a paused process closes nothing.
     */
    void onDisconnected(String peer);
}
