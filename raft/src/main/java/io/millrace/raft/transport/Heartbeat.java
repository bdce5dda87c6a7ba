package io.millrace.raft.transport;

import io.millrace.raft.log.table.DirectoryAge;
import io.millrace.raft.model.DirectoryPosition;
import io.millrace.raft.model.Payload;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The response to any bytes on a peer connection. Nothing else travels in that direction of the connection, so a
 * heartbeat never waits behind data.
 *
 * @param state what the sender announces about itself; opaque to the transport
 * @param direct the brokers to which the sender has a working link
 * @param offers the sender's routes to the brokers to which the receiver has no working link
 * @param dataConnectionsMax the number of data connections that the sender accepts from one broker
 * @param windowBytes the limit for the receiver's {@link SendWindow} to the sender, which is sent in KiB; 0 for none
 */
record Heartbeat(
        long bootId,
        Payload state,
        Set<Integer> direct,
        List<Offer> offers,
        PeerHealth health,
        int dataConnectionsMax,
        int windowBytes,
        DirectoryAge.Report age) {
    static final int BYTES_MAX = 1 << 20;

    /** Replaces the size of {@code direct} if the set is that of the previous heartbeat on the connection. */
    private static final int UNCHANGED = -1;

    /** The response on a data connection, which only shows that this connection works. */
    static final Heartbeat EMPTY = new Heartbeat(0, Payload.EMPTY, Set.of(), List.of(), PeerHealth.UNKNOWN, 0, 0);

    /**
     * An offer to relay frames to a broker.
     *
     * @param relays the number of brokers between the sender and that broker
     * @param epoch the {@link PeerRoute#epoch} of the sender's route
     * @param silenceMillis the time since that broker was last heard on this route
     */
    record Offer(PeerId peer, Payload state, int relays, long epoch, int silenceMillis) {
        Offer {
            if (relays < 0 || silenceMillis < 0) {
                throw new IllegalArgumentException("Negative number in a heartbeat");
            }
        }
    }

    /** Creates a heartbeat that says nothing about the age of either directory. */
    Heartbeat(
            long bootId,
            Payload state,
            Set<Integer> direct,
            List<Offer> offers,
            PeerHealth health,
            int dataConnectionsMax,
            int windowBytes) {
        this(bootId, state, direct, offers, health, dataConnectionsMax, windowBytes, DirectoryAge.Report.NONE);
    }

    Heartbeat withAge(DirectoryAge.Report report) {
        return new Heartbeat(bootId, state, direct, offers, health, dataConnectionsMax, windowBytes, report);
    }

    /**
     * Returns the frame with its length prefix.
     *
     * @param previous the last one sent on this connection; null if there is none
     */
    @SuppressWarnings("ReferenceEquality") // An unchanged set is the same instance, which takes constant time to check.
    ByteBuffer toFrame(@Nullable Heartbeat previous) {
        boolean unchanged = previous != null && previous.direct == direct;
        Set<Integer> listed = unchanged ? Set.of() : direct;
        int offerBytes = offers.stream()
                .mapToInt(offer -> 20 + offer.peer.sizeBound() + offer.state.sizeBytes())
                .sum();
        ByteBuffer frame = ByteBuffer.allocate(
                59 + health.sizeBound() + state.sizeBytes() + Integer.BYTES * listed.size() + offerBytes);
        LengthPrefixed.putPayload(frame.putInt(0).putLong(bootId), state);
        frame.putInt(unchanged ? UNCHANGED : listed.size());
        listed.forEach(frame::putInt);
        frame.putInt(offers.size());
        for (Offer offer : offers) {
            offer.peer.write(frame);
            LengthPrefixed.putPayload(frame, offer.state);
            frame.putInt(offer.relays).putLong(offer.epoch).putInt(offer.silenceMillis);
        }
        health.write(frame);
        frame.put((byte) dataConnectionsMax)
                .putChar((char) Math.min(Character.MAX_VALUE, (windowBytes + 1_023L) / 1_024));
        frame.putLong(age.stored().run()).putLong(age.stored().count());
        frame.putLong(age.own().run()).putLong(age.own().count());
        return frame.putInt(0, frame.position() - Integer.BYTES).flip();
    }

    /**
     * Parses a frame without its length prefix.
     *
     * @param previous the last one received on this connection, if any
     * @throws IllegalArgumentException if the frame is not a valid heartbeat
     */
    static Heartbeat parse(ByteBuffer frame, @Nullable Heartbeat previous) {
        try {
            long bootId = frame.getLong();
            Payload state = readState(frame);
            Set<Integer> direct = readDirect(frame, previous);
            List<Offer> offers = new ArrayList<>();
            for (int left = checkCount(frame.getInt()); left > 0; left--) {
                offers.add(new Offer(
                        PeerId.read(frame), readState(frame), frame.getInt(), frame.getLong(), frame.getInt()));
            }
            PeerHealth health = PeerHealth.read(frame);
            int dataConnectionsMax = Byte.toUnsignedInt(frame.get());
            int windowBytes = frame.getChar() * 1_024;
            var age = new DirectoryAge.Report(readPosition(frame), readPosition(frame));
            return new Heartbeat(bootId, state, direct, offers, health, dataConnectionsMax, windowBytes, age);
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException(
                    "Truncated heartbeat; check that the peer runs release 3.0.0 or later", e);
        }
    }

    private static DirectoryPosition readPosition(ByteBuffer frame) {
        return new DirectoryPosition(frame.getLong(), frame.getLong());
    }

    private static Payload readState(ByteBuffer frame) {
        Payload state = LengthPrefixed.getPayload(frame);
        if (state.sizeBytes() > PeerLiveness.STATE_BYTES_MAX) {
            throw new IllegalArgumentException("A heartbeat has a state of " + state.sizeBytes() + " bytes");
        }
        return state;
    }

    private static Set<Integer> readDirect(ByteBuffer frame, @Nullable Heartbeat previous) {
        int count = frame.getInt();
        if (count == UNCHANGED && previous != null) {
            return previous.direct;
        }
        Set<Integer> direct = new TreeSet<>();
        for (int left = checkCount(count); left > 0; left--) {
            direct.add(frame.getInt());
        }
        return direct;
    }

    private static int checkCount(int count) {
        if (count < 0 || count > PeerLiveness.PEERS_MAX) {
            throw new IllegalArgumentException("A heartbeat lists " + count + " brokers");
        }
        return count;
    }
}
