package io.millrace.raft.transport;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The first frame on a peer connection. The receiver accepts with a {@link Heartbeat}, or closes the connection.
 *
 * @param to the broker id of the intended receiver
 * @param kind last in the frame, where release 2.0.0 ignores it
 */
record Handshake(String clusterId, PeerId from, int to, Kind kind) {
    /** The purpose of a connection. The ordinals are sent between brokers. */
    enum Kind {
        /**
         * The only connection of a broker of release 2.0.0, which sends no kind. It is accepted so that a new broker
         * can read the feature level of such a cluster, and exit with the instructions for an upgrade.
         */
        LEGACY,
        MAIN,
        /** An additional connection for the frames of data groups. */
        DATA
    }

    /** "MRL2" */
    private static final int MAGIC = 0x4D524C32;

    ByteBuffer toFrame() {
        ByteBuffer frame = ByteBuffer.allocate(13 + 3 * clusterId.length() + from.sizeBound());
        LengthPrefixed.putString(frame.putInt(MAGIC), clusterId);
        from.write(frame);
        return frame.putInt(to).put((byte) List.of(Kind.values()).indexOf(kind)).flip();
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
        int ordinal = frame.hasRemaining() ? Byte.toUnsignedInt(frame.get()) : 0;
        if (ordinal >= Kind.values().length) {
            throw new IllegalArgumentException("Unknown kind of connection: " + ordinal);
        }
        return Kind.values()[ordinal];
    }
}
