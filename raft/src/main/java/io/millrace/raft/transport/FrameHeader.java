package io.millrace.raft.transport;

import io.millrace.raft.routing.GroupKey;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The start of every frame after the handshake, except for the empty frames that serve as pings.
 *
 * @param from the broker that created the frame
 * @param relays the number of brokers that have relayed it
 */
record FrameHeader(int from, int to, int relays, GroupKey group) {
    static final int BYTES = 21;

    /** Returns this header followed by the message. */
    List<ByteBuffer> prependTo(List<ByteBuffer> message) {
        List<ByteBuffer> parts = new ArrayList<>(1 + message.size());
        parts.add(ByteBuffer.allocate(BYTES)
                .putInt(from)
                .putInt(to)
                .put((byte) relays)
                .putLong(group.id())
                .putInt(group.index())
                .flip());
        parts.addAll(message);
        return parts;
    }

    /** @throws IllegalArgumentException if the frame is too short */
    static FrameHeader read(ByteBuffer frame) {
        if (frame.remaining() < BYTES) {
            throw new IllegalArgumentException("Frame of " + frame.remaining() + " bytes is too short to name a group");
        }
        return new FrameHeader(
                frame.getInt(),
                frame.getInt(),
                Byte.toUnsignedInt(frame.get()),
                new GroupKey(frame.getLong(), frame.getInt()));
    }
}
