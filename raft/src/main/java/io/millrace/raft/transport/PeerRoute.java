package io.millrace.raft.transport;

import io.millrace.raft.model.Payload;

/**
 * The route to a live broker.
 *
 * @param state what that broker last announced about itself; empty until it announces something
 * @param via the broker to send frames to: that broker itself, or the first relay
 * @param epoch increases whenever the route or one of its connections is replaced, which may lose frames
 * @param suspected whether the broker has been silent for half of the timeout
 */
public record PeerRoute(PeerId peer, Payload state, int via, long epoch, boolean suspected) {
    public boolean isDirect() {
        return via == peer.brokerId();
    }
}
