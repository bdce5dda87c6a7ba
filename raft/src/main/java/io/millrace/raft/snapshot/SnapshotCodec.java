package io.millrace.raft.snapshot;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import java.util.zip.CRC32C;

/**
 * The encoding of a {@link Snapshot} on disk and on the wire. It is a persistent format, so any change requires a new
 * version. Numbers are big-endian, and sizes are given in bytes.
 *
 * <pre>
 * magic MLSN (4) │ version 1 (2) │ index (8) │ term (8) │ next offset (8)
 * │ configuration index (8) │ configuration term (8) │ membership length (4) │ membership
 * │ state │ CRC32C of all preceding bytes (4)
 * </pre>
 *
 * <p>The membership is encoded by {@link MembershipCodec}.
 */
public final class SnapshotCodec {
    private static final int MAGIC = 0x4D4C_534E; // MLSN
    private static final int VERSION = 1;
    private static final int POSITION_AT = 6;
    private static final int HEADER_BYTES = POSITION_AT + 8 + 8 + 8 + 8 + 8 + 4;
    private static final int CRC_BYTES = 4;

    private SnapshotCodec() {}

    public static Payload encode(Snapshot snapshot) {
        Payload membership = MembershipCodec.encode(snapshot.configuration().membership());
        Payload state = snapshot.state();
        Writer writer = new Writer(
                Math.toIntExact((long) HEADER_BYTES + membership.sizeBytes() + state.sizeBytes() + CRC_BYTES));
        writer.put(MAGIC, 4);
        writer.put(VERSION, 2);
        writer.put(snapshot.position());
        writer.put(snapshot.nextOffset(), 8);
        writer.put(snapshot.configuration().position());
        writer.put(membership.sizeBytes(), 4);
        writer.put(membership);
        writer.put(state);
        writer.put(crcOf(writer.bytes), CRC_BYTES);
        return Payload.wrap(writer.bytes);
    }

    /**
     * Decodes a snapshot. Its state shares the array of the payload, unless the payload is only a part of that array.
     *
     * @throws IllegalArgumentException if the payload is not a valid, intact snapshot
     */
    public static Snapshot decode(Payload encoded) {
        byte[] bytes = encoded.sizeBytes() == encoded.array().length ? encoded.array() : encoded.toByteArray();
        if (bytes.length < HEADER_BYTES + CRC_BYTES || get(bytes, 0, 4) != MAGIC) {
            throw new IllegalArgumentException("not a snapshot: " + encoded);
        }
        if ((int) get(bytes, bytes.length - CRC_BYTES, CRC_BYTES) != crcOf(bytes)) {
            throw new IllegalArgumentException("snapshot has an invalid checksum: " + encoded);
        }
        if (get(bytes, 4, 2) != VERSION) {
            throw new IllegalArgumentException(
                    "unsupported snapshot version " + get(bytes, 4, 2) + "; expected " + VERSION);
        }
        long membershipBytes = get(bytes, HEADER_BYTES - 4, 4);
        long stateBytes = bytes.length - CRC_BYTES - HEADER_BYTES - membershipBytes;
        if (stateBytes < 0) {
            throw new IllegalArgumentException(
                    "invalid membership length " + membershipBytes + " in snapshot: " + encoded);
        }
        Membership membership = MembershipCodec.decode(Payload.wrap(bytes, HEADER_BYTES, (int) membershipBytes));
        return new Snapshot(
                positionAt(bytes, POSITION_AT),
                get(bytes, POSITION_AT + 16, 8),
                new Configuration(positionAt(bytes, POSITION_AT + 24), membership),
                Payload.wrap(bytes, HEADER_BYTES + (int) membershipBytes, (int) stateBytes));
    }

    /** Returns the id of a snapshot that was encoded by {@link #encode}. */
    public static SnapshotId idOf(Payload encoded) {
        byte[] header = encoded.slice(0, HEADER_BYTES).toByteArray();
        byte[] crc = encoded.slice(encoded.sizeBytes() - CRC_BYTES, CRC_BYTES).toByteArray();
        return new SnapshotId(positionAt(header, POSITION_AT), encoded.sizeBytes(), (int) get(crc, 0, CRC_BYTES));
    }

    private static LogPosition positionAt(byte[] bytes, int at) {
        return new LogPosition(get(bytes, at, 8), get(bytes, at + 8, 8));
    }

    /** Reads a big-endian number. Numbers shorter than eight bytes are unsigned. */
    private static long get(byte[] bytes, int at, int length) {
        long value = 0;
        for (int i = 0; i < length; i++) {
            value = value << 8 | (bytes[at + i] & 0xFF);
        }
        return value;
    }

    private static int crcOf(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, bytes.length - CRC_BYTES);
        return (int) crc.getValue();
    }

    private static final class Writer {
        final byte[] bytes;
        private int at;

        Writer(int size) {
            bytes = new byte[size];
        }

        void put(long value, int length) {
            for (int shift = (length - 1) * 8; shift >= 0; shift -= 8) {
                bytes[at++] = (byte) (value >>> shift);
            }
        }

        void put(LogPosition position) {
            put(position.index(), 8);
            put(position.term(), 8);
        }

        void put(Payload payload) {
            System.arraycopy(payload.array(), payload.arrayOffset(), bytes, at, payload.sizeBytes());
            at += payload.sizeBytes();
        }
    }
}
