package io.millrace.raft.transport;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;

/**
 * The first frame on a peer connection. The receiver accepts with a {@link Heartbeat}, or closes the connection.
 *
 * @param to the broker id of the intended receiver
 */
record Handshake(String clusterId, PeerId from, int to, Kind kind) {
    /** The purpose of a connection. */
    enum Kind {
        MAIN(1),
        /** An additional connection for the frames of data groups. */
        DATA(2);

        private final int code;

        Kind(int code) {
            this.code = code;
        }
    }

    /** "MRL2" */
    private static final int MAGIC = 0x4D524C32;

    ByteBuffer toFrame() {
        ByteBuffer frame = ByteBuffer.allocate(13 + 3 * clusterId.length() + from.sizeBound());
        LengthPrefixed.putString(frame.putInt(MAGIC), clusterId);
        from.write(frame);
        return frame.putInt(to).put((byte) kind.code).flip();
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
            return new Handshake(LengthPrefixed.getString(frame), PeerId.read(frame), frame.getInt(), readKind(frame));
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("Truncated handshake", e);
        }
    }

    private static Kind readKind(ByteBuffer frame) {
        int code = Byte.toUnsignedInt(frame.get());
        for (Kind kind : Kind.values()) {
            if (kind.code == code) {
                return kind;
            }
        }
        throw new IllegalArgumentException("Unknown kind of connection: " + code);
    }
}
