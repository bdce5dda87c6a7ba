package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.coordinator.format.StoredGroup;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.format.StoredOwner;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;
import java.util.Optional;

/**
 * Factories for the records of {@code group_records.proto}. Only the latest record for each group, member or offset
 * counts. The log's prefix can therefore be truncated once all records that are still current have been written again.
 */
public final class GroupRecords {
    /** The key for the empty group id, because a key cannot be empty. It sorts first, and is not a valid id. */
    private static final String EMPTY_ID_KEY = "\0";

    public static final RecordCodec<KeyedRecord<StoredGroupRecord>> CODEC =
            RecordCodec.of(damaged("").value(), GroupRecords::validate);

    private GroupRecords() {}

    static String keyOf(String group) {
        return group.isEmpty() ? EMPTY_ID_KEY : group;
    }

    static String groupOf(String key) {
        return key.equals(EMPTY_ID_KEY) ? "" : key;
    }

    /** Returns the member that a record is about, if any. */
    static Optional<String> memberIdOf(StoredGroupRecord record) {
        return switch (record.getTypeCase()) {
            case MEMBER -> Optional.of(record.getMember().getMemberId());
            case MEMBER_TOMBSTONE -> Optional.of(record.getMemberTombstone());
            case OWNER -> Optional.of(record.getOwner().getMemberId());
            default -> Optional.empty();
        };
    }

    private static void validate(StoredGroupRecord record) {
        ClassicGroupMetadata classic = record.getClassic();
        if (classic.getPhase() == ClassicGroupMetadata.Phase.UNRECOGNIZED
                || classic.getMembersList().stream().anyMatch(member -> member.getProtocolsCount() == 0)) {
            throw new IllegalArgumentException("the classic group has an unknown phase, or a member without protocols");
        }
    }

    public static KeyedRecord<StoredGroupRecord> group(String group, long epoch, long emptyMillis) {
        return group(group, epoch, emptyMillis, 0);
    }

    static KeyedRecord<StoredGroupRecord> group(String group, long epoch, long emptyMillis, long emptySinceMillis) {
        return of(
                group,
                record().setGroup(StoredGroup.newBuilder()
                        .setEpoch(epoch)
                        .setEmptyMillis(emptyMillis)
                        .setEmptySinceMillis(emptySinceMillis)));
    }

    public static KeyedRecord<StoredGroupRecord> groupTombstone(String group) {
        return of(group, record().setGroupTombstone(StoredMarker.getDefaultInstance()));
    }

    public static KeyedRecord<StoredGroupRecord> damaged(String group) {
        return of(group, record().setDamaged(StoredMarker.getDefaultInstance()));
    }

    public static KeyedRecord<StoredGroupRecord> barrier(String group) {
        return of(group, record().setBarrier(StoredMarker.getDefaultInstance()));
    }

    public static KeyedRecord<StoredGroupRecord> member(String group, String memberId, Member member) {
        return of(group, record().setMember(member.toStored(memberId)));
    }

    public static KeyedRecord<StoredGroupRecord> memberTombstone(String group, String memberId) {
        return of(group, record().setMemberTombstone(memberId));
    }

    public static KeyedRecord<StoredGroupRecord> owner(String group, String memberId, Owner owner) {
        var stored = StoredOwner.newBuilder()
                .setMemberId(memberId)
                .setPrincipal(owner.principal())
                .setExempt(owner.exempt());
        return of(group, record().setOwner(stored));
    }

    public static KeyedRecord<StoredGroupRecord> classic(String group, ClassicGroupMetadata metadata) {
        return of(group, record().setClassic(metadata));
    }

    public static KeyedRecord<StoredGroupRecord> timeouts(String group, StoredConsumerTimeouts overrides) {
        return of(group, record().setTimeouts(overrides));
    }

    public static KeyedRecord<StoredGroupRecord> offset(String group, StoredOffset offset) {
        return of(group, record().setOffset(offset));
    }

    public static KeyedRecord<StoredGroupRecord> offsetTombstone(String group, PartitionKey partition) {
        return of(group, record().setOffsetTombstone(CommonMessages.encode(partition)));
    }

    public static KeyedRecord<StoredGroupRecord> pendingOffset(String group, StoredPendingOffset pending) {
        return of(group, record().setPendingOffset(pending));
    }

    public static KeyedRecord<StoredGroupRecord> pendingOffsetTombstone(
            String group, long producerId, PartitionKey partition) {
        var removed = StoredPendingOffset.newBuilder().setProducerId(producerId);
        removed.getOffsetBuilder().setPartition(CommonMessages.encode(partition));
        return of(group, record().setPendingOffsetTombstone(removed));
    }

    public static KeyedRecord<StoredGroupRecord> marker(String group, StoredLastMarker marker) {
        return of(group, record().setTransactionMarker(marker));
    }

    public static KeyedRecord<StoredGroupRecord> markerTombstone(String group, long producerId) {
        return of(group, record().setTransactionMarkerTombstone(producerId));
    }

    private static StoredGroupRecord.Builder record() {
        return StoredGroupRecord.newBuilder();
    }

    private static KeyedRecord<StoredGroupRecord> of(String group, StoredGroupRecord.Builder value) {
        return new KeyedRecord<>(keyOf(group), value.build());
    }
}
