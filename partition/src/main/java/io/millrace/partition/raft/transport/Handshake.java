package io.millrace.partition.raft.transport;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The first frame on a peer connection: a 4-byte magic number, then each field as a 2-byte length and UTF-8 bytes. The
 * receiver accepts with one byte or rejects by closing the connection.
 *
 * @param clusterId the sender's cluster id
 * @param from the Akka address of the sender
 * @param to the Akka address of the intended receiver
 */
record Handshake(String clusterId, String from, String to) {
    /** "MRL1" */
    private static final int MAGIC = 0x4D524C31;

    ByteBuffer toFrame() {
        byte[][] fields = {utf8(clusterId), utf8(from), utf8(to)};
        int bytes = Integer.BYTES;
        for (byte[] text : fields) {
            bytes += Short.BYTES + text.length;
        }
        ByteBuffer frame = ByteBuffer.allocate(bytes).putInt(MAGIC);
        for (byte[] text : fields) {
            frame.putShort((short) text.length).put(text);
        }
        return frame.flip();
    }

    /**
     * Parses a handshake frame.
     *
     * @param frame the frame without its length prefix
     * @throws IllegalArgumentException if the frame is not a valid handshake
     */
    static Handshake parse(ByteBuffer frame) {
        if (frame.remaining() < Integer.BYTES || frame.getInt() != MAGIC) {
            throw new IllegalArgumentException("Peer is not a Millrace broker, or uses another protocol version");
        }
        return new Handshake(readString(frame), readString(frame), readString(frame));
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static String readString(ByteBuffer from) {
        int length = from.remaining() < Short.BYTES ? -1 : from.getShort();
        if (length < 0 || length > from.remaining()) {
            throw new IllegalArgumentException("Truncated handshake");
        }
        byte[] utf8 = new byte[length];
        from.get(utf8);
        return new String(utf8, StandardCharsets.UTF_8);
    }
}
