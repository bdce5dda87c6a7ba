package io.millrace.node.cluster.membership;

import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * What a broker announces about itself in the heartbeats of its peer connections.
 *
 * @param address its Akka address
 * @param generation the Akka cluster that it has joined or is joining, or {@link #NONE}, or {@link #DETACHED}
 * @param needsController whether it has requests that wait for a controller
 * @param settled whether it is not shutting down, has working links to all live brokers, and leads no partition that
 *     lags on one of them
 * @param lacksStore whether it has no object store for tiered topics
 * @param catchingUp whether some of its replicas have not caught up since its start
 */
record MemberState(
        String address,
        long generation,
        Phase phase,
        boolean hostsController,
        boolean needsController,
        boolean settled,
        boolean lacksStore,
        boolean catchingUp,
        Restart restart) {
    /** The broker has not tried to join yet. */
    static final long NONE = -1;

    /** The broker is alone in an Akka cluster of its own. It does everything except host the controller. */
    static final long DETACHED = -2;

    static final MemberState BOOTING =
            new MemberState("", NONE, Phase.BOOTING, false, false, false, false, true, Restart.NONE);

    private static final int FIXED_BYTES = 10;

    /** The ordinals are sent between brokers. */
    enum Phase {
        /** The broker has not loaded the metadata yet. */
        BOOTING,
        NOT_JOINED,
        JOINING,
        /** The broker can host replicas. */
        UP,
        LEAVING
    }

    /** Whether the broker intends to stop. The ordinals are sent between brokers, in two bits. */
    enum Restart {
        /** Never sent. It keeps the other ordinals unchanged. */
        RESERVED,
        NONE,
        /** The broker is detached, and its {@link RejoinPolicy} allows a restart. */
        WANTED,
        /** The broker is about to stop, so no other broker may count on it. */
        IMMINENT
    }

    Payload encode() {
        byte[] utf8 = address.getBytes(StandardCharsets.UTF_8);
        int flags = (hostsController ? 1 : 0)
                | (needsController ? 2 : 0)
                | (settled ? 4 : 0)
                | (lacksStore ? 8 : 0)
                | (List.of(Restart.values()).indexOf(restart) << 5)
                | (catchingUp ? 128 : 0);
        return Payload.wrap(ByteBuffer.allocate(FIXED_BYTES + utf8.length)
                .putLong(generation)
                .put((byte) List.of(Phase.values()).indexOf(phase))
                .put((byte) flags)
                .put(utf8)
                .array());
    }

    /** Returns {@link #BOOTING} for an empty or invalid payload. */
    static MemberState decode(Payload payload) {
        if (payload.sizeBytes() < FIXED_BYTES) {
            return BOOTING;
        }
        ByteBuffer bytes = ByteBuffer.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
        long generation = bytes.getLong();
        int phase = Byte.toUnsignedInt(bytes.get());
        int flags = bytes.get();
        return phase >= Phase.values().length
                ? BOOTING
                : new MemberState(
                        StandardCharsets.UTF_8.decode(bytes).toString(),
                        generation,
                        Phase.values()[phase],
                        (flags & 1) != 0,
                        (flags & 2) != 0,
                        (flags & 4) != 0,
                        (flags & 8) != 0,
                        (flags & 128) != 0,
                        Restart.values()[(flags >> 5) & 3]);
    }
}
