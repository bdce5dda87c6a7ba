package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;

/**
 * A record in a coordinator's log. Only the latest record for each group, member or offset counts. The log's prefix can
 * therefore be truncated once all records that are still current have been written again.
 */
public sealed interface CoordinatorRecord {
    /** The key for the empty group id, because a key cannot be empty. It sorts first, and is not a valid id. */
    String EMPTY_ID_KEY = "\0";

    static String keyOf(String group) {
        return group.isEmpty() ? EMPTY_ID_KEY : group;
    }

    static String groupOf(String key) {
        return key.equals(EMPTY_ID_KEY) ? "" : key;
    }

    String group();

    /**
     * The state of the group itself.
     *
     * @param epoch incremented whenever the members or their assignments change
     * @param emptyMillis a lower bound on how long the group has had no members
     */
    record GroupRecord(String group, long epoch, long emptyMillis) implements CoordinatorRecord {}

    /** A tombstone for a group, including its members and offsets. */
    record GroupTombstone(String group) implements CoordinatorRecord {}

    /** The mark of a group that has lost a record. The group rejects its clients until it is deleted. */
    record GroupDamaged(String group) implements CoordinatorRecord {}

    /** A record about one member. */
    sealed interface OfMember extends CoordinatorRecord {
        String memberId();
    }

    record MemberRecord(String group, String memberId, Member member) implements OfMember {}

    /** The principal that joined as a member or, if the member id is empty, that created the group. */
    record OwnerRecord(String group, String memberId, Owner owner) implements OfMember {}

    record MemberTombstone(String group, String memberId) implements OfMember {}

    /** The state of Kafka's classic protocol. If it has no members, any other member discards it. */
    record ClassicRecord(String group, ClassicGroupMetadata metadata) implements CoordinatorRecord {}

    record TimeoutsRecord(String group, StoredConsumerTimeouts overrides) implements CoordinatorRecord {}

    record OffsetRecord(String group, PartitionKey partition, OffsetAndMetadata committed)
            implements CoordinatorRecord {}

    record OffsetTombstone(String group, PartitionKey partition) implements CoordinatorRecord {}

    /** A record without effect. Its commit proves that the coordinator was not deposed when it wrote the record. */
    record Barrier(String group) implements CoordinatorRecord {}

    /** A record about the transactions of one producer in a group. */
    sealed interface Transactional extends CoordinatorRecord {
        long producerId();
    }

    /**
     * An offset of an open transaction.
     *
     * @param sequence the order in which transactions wrote their offsets for this partition
     */
    record PendingOffset(
            String group,
            long producerId,
            long transactionNumber,
            PartitionKey partition,
            OffsetAndMetadata offset,
            long sequence)
            implements Transactional {}

    record PendingOffsetTombstone(String group, long producerId, PartitionKey partition) implements Transactional {}

    /** The number of a producer's last marker. It discards the pending offsets up to that number. */
    record MarkerRecord(String group, long producerId, long transactionNumber) implements Transactional {}

    record MarkerTombstone(String group, long producerId) implements Transactional {}
}
