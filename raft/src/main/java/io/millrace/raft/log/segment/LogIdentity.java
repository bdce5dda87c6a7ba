package io.millrace.raft.log.segment;

import io.millrace.raft.routing.MemberId;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The replica that a log belongs to, as recorded at the end of each {@link SegmentHeader}. It has its own checksum,
 * because a segment can be created without an identity, and these bytes are then filled in later.
 *
 * @param cluster a hash of the id with which the cluster was bootstrapped. A disaster recovery does not change it.
 * @param groupId the low 32 bits of the group's id, which is the topic id of a partition
 * @param groupIndex the number of the partition
 */
public record LogIdentity(int cluster, int groupId, int groupIndex, int brokerId) {
    /** The identity of a segment that names none. A log that is opened with it is neither checked nor stamped. */
    public static final LogIdentity NONE = new LogIdentity(0, 0, 0, -1);

    /** The position in the segment's file. */
    public static final int POSITION = 44;

    private static final int FIELD_BYTES = 4 * Integer.BYTES;

    public static LogIdentity of(String originalClusterId, MemberId member) {
        return new LogIdentity(
                originalClusterId.hashCode(),
                (int) member.groupKey().id(),
                member.groupKey().index(),
                member.brokerId());
    }

    /** Returns the bytes for {@link #POSITION}, which are zeros for {@link #NONE}. */
    public ByteBuffer encode() {
        ByteBuffer bytes = ByteBuffer.allocate(FIELD_BYTES + Integer.BYTES);
        if (!equals(NONE)) {
            bytes.putInt(cluster).putInt(groupId).putInt(groupIndex).putInt(brokerId);
            bytes.putInt(crcOf(bytes.array(), 0));
        }
        return bytes.clear();
    }

    /** Returns the identity in a complete segment header, or {@link #NONE} if its checksum is wrong. */
    public static LogIdentity decode(byte[] header) {
        ByteBuffer bytes = ByteBuffer.wrap(header).position(POSITION);
        LogIdentity identity = new LogIdentity(bytes.getInt(), bytes.getInt(), bytes.getInt(), bytes.getInt());
        return bytes.getInt() == crcOf(header, POSITION) ? identity : NONE;
    }

    /** Describes this identity for an error message. It mentions the cluster only if that differs. */
    public String describeFor(LogIdentity expected) {
        return (groupId == 0 ? "the metadata" : "partition " + groupIndex + " of the topic with id " + groupId)
                + " on broker " + brokerId + (cluster == expected.cluster ? "" : " of another cluster");
    }

    private static int crcOf(byte[] array, int from) {
        CRC32C crc = new CRC32C();
        crc.update(array, from, FIELD_BYTES);
        return (int) crc.getValue();
    }
}
