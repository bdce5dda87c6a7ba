package io.millrace.raft.membership;

import io.millrace.raft.membership.Membership.Member;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import java.util.TreeMap;

/**
 * The encoding of a {@link Membership}, used in {@link EntryType#CONFIGURATION} entries and wherever else it is
 * persisted. The format is big-endian: the version (1 byte) and the member count (4), followed by each member in
 * ascending id order. A member is its id (4), its type (1; voter = 1, learner = 2, rejoining = 3) and its incarnation
 * (8).
 */
public final class MembershipCodec {
    private static final byte VERSION = 1;
    private static final int HEADER_BYTES = 5;
    private static final int MEMBER_BYTES = 13;

    private MembershipCodec() {}

    public static Payload encode(Membership membership) {
        byte[] bytes =
                new byte[HEADER_BYTES + MEMBER_BYTES * membership.members().size()];
        bytes[0] = VERSION;
        put(bytes, 1, 4, membership.members().size());
        int at = HEADER_BYTES;
        for (var member : membership.members().entrySet()) {
            put(bytes, at, 4, member.getKey().value());
            bytes[at + 4] = codeOf(member.getValue().type());
            put(bytes, at + 5, 8, member.getValue().incarnation());
            at += MEMBER_BYTES;
        }
        return Payload.wrap(bytes);
    }

    /**
     * Decodes a membership.
     *
     * @throws IllegalArgumentException if the payload is not a valid encoding
     */
    public static Membership decode(Payload payload) {
        byte[] bytes = payload.toByteArray();
        if (bytes.length < HEADER_BYTES || bytes[0] != VERSION) {
            throw new IllegalArgumentException("not a configuration of version " + VERSION + ": " + payload);
        }
        long count = get(bytes, 1, 4);
        if (bytes.length != HEADER_BYTES + count * MEMBER_BYTES) {
            throw new IllegalArgumentException(
                    "member count " + count + " does not match the payload size: " + payload);
        }
        TreeMap<NodeId, Member> members = new TreeMap<>();
        for (int at = HEADER_BYTES; at < bytes.length; at += MEMBER_BYTES) {
            NodeId node = new NodeId((int) get(bytes, at, 4));
            members.put(node, new Member(typeOf(bytes[at + 4]), get(bytes, at + 5, 8)));
        }
        return new Membership(members);
    }

    private static byte codeOf(MemberType type) {
        return switch (type) {
            case VOTER -> 1;
            case LEARNER -> 2;
            case REJOINING -> 3;
        };
    }

    private static MemberType typeOf(byte code) {
        return switch (code) {
            case 1 -> MemberType.VOTER;
            case 2 -> MemberType.LEARNER;
            case 3 -> MemberType.REJOINING;
            default -> throw new IllegalArgumentException("unknown member type code " + code);
        };
    }

    private static void put(byte[] bytes, int at, int length, long value) {
        for (int i = 0; i < length; i++) {
            bytes[at + i] = (byte) (value >>> (8 * (length - 1 - i)));
        }
    }

    private static long get(byte[] bytes, int at, int length) {
        long value = 0;
        for (int i = 0; i < length; i++) {
            value = value << 8 | (bytes[at + i] & 0xFF);
        }
        return value;
    }
}
