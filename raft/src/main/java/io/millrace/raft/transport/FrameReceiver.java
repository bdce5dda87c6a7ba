package io.millrace.raft.transport;

/**
 * Receives frames for the local member of a Raft group. Called on the event loops of the peer connections, so it must
 * be thread-safe and must not block.
 */
public interface FrameReceiver {
    /** Queues a frame. The member must {@linkplain InboundFrame#release release} it, unless it unregisters first. */
    void onFrame(InboundFrame frame);

    /**
     * Reports that a broker is no longer alive, or that it has a new route. A restart is reported as both, in that
     * order. Earlier frames to and from the broker may be lost in either case.
     */
    default void onReachabilityChanged(int brokerId, boolean reachable) {}
}
