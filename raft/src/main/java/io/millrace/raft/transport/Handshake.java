package io.millrace.raft.transport;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;

/**
 * The first frame on a peer connection. The receiver accepts with a {@link Heartbeat}, or closes the connection.
 *
 * @param to the broker id of the intended receiver
 */
record Handshake(String clusterId, PeerId from, int to) {
    /** "MRL2" */
    private static final int MAGIC = 0x4D524C32;

    ByteBuffer toFrame() {
        ByteBuffer frame = ByteBuffer.allocate(12 + 3 * clusterId.length() + from.sizeBound());
        LengthPrefixed.putString(frame.putInt(MAGIC), clusterId);
        from.write(frame);
        return frame.putInt(to).flip();
    }

    /**
     * Parses a frame without its length prefix.
     *
     * @throws IllegalArgumentException if the frame is not a valid handshake
     */
    static Handshake parse(ByteBuffer frame) {
        if (frame.remaining() < Integer.BYTES || frame.getInt() != MAGIC) {
            throw new IllegalArgumentException("Peer is not a Millrace broker, or uses another protocol version");
        }
        try {
            return new Handshake(LengthPrefixed.getString(frame), PeerId.read(frame), frame.getInt());
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("Truncated handshake", e);
        }
    }
}
