package io.millrace.coordinator.group;

import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.format.PartitionRef;
import io.millrace.coordinator.format.StoredGroup;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.group.state.CoordinatorRecord;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.util.Optional;

/** The conversion between group records and the messages of {@code group_records.proto}. */
final class GroupRecordCodec implements RecordCodec<CoordinatorRecord> {
    @Override
    public String key(CoordinatorRecord record) {
        return CoordinatorRecord.keyOf(record.group());
    }

    @Override
    public CoordinatorRecord damaged(String key) {
        return new CoordinatorRecord.GroupDamaged(CoordinatorRecord.groupOf(key));
    }

    @Override
    public Bytes encode(CoordinatorRecord record) {
        StoredGroupRecord.Builder stored = StoredGroupRecord.newBuilder();
        if (record instanceof CoordinatorRecord.GroupRecord group) {
            stored.setGroup(StoredGroup.newBuilder().setEpoch(group.epoch()).setEmptyMillis(group.emptyMillis()));
        } else if (record instanceof CoordinatorRecord.GroupTombstone) {
            stored.setGroupTombstone(StoredMarker.getDefaultInstance());
        } else if (record instanceof CoordinatorRecord.MemberRecord member) {
            stored.setMember(member.member().toStored(member.memberId()));
        } else if (record instanceof CoordinatorRecord.MemberTombstone removed) {
            stored.setMemberTombstone(removed.memberId());
        } else if (record instanceof CoordinatorRecord.OffsetRecord offset) {
            stored.setOffset(encodeOffset(offset.partition(), offset.committed()));
        } else if (record instanceof CoordinatorRecord.ClassicRecord classic) {
            stored.setClassic(classic.metadata());
        } else if (record instanceof CoordinatorRecord.OffsetTombstone removed) {
            stored.setOffsetTombstone(encodePartition(removed.partition()));
        } else if (record instanceof CoordinatorRecord.GroupDamaged) {
            stored.setDamaged(StoredMarker.getDefaultInstance());
        } else if (record instanceof CoordinatorRecord.PendingOffset pending) {
            stored.setPendingOffset(StoredPendingOffset.newBuilder()
                    .setProducerId(pending.producerId())
                    .setTransactionNumber(pending.transactionNumber())
                    .setOffset(encodeOffset(pending.partition(), pending.offset()))
                    .setSequence(pending.sequence()));
        } else if (record instanceof CoordinatorRecord.PendingOffsetTombstone removed) {
            stored.setPendingOffsetTombstone(StoredPendingOffset.newBuilder()
                    .setProducerId(removed.producerId())
                    .setOffset(StoredOffset.newBuilder().setPartition(encodePartition(removed.partition()))));
        } else if (record instanceof CoordinatorRecord.MarkerRecord marker) {
            stored.setTransactionMarker(StoredLastMarker.newBuilder()
                    .setProducerId(marker.producerId())
                    .setTransactionNumber(marker.transactionNumber()));
        } else if (record instanceof CoordinatorRecord.MarkerTombstone removed) {
            stored.setTransactionMarkerTombstone(removed.producerId());
        } else if (record instanceof CoordinatorRecord.OwnerRecord it) {
            stored.getOwnerBuilder()
                    .setMemberId(it.memberId())
                    .setPrincipal(it.owner().principal())
                    .setExempt(it.owner().exempt());
        } else if (record instanceof CoordinatorRecord.TimeoutsRecord it) {
            stored.getTimeoutsBuilder()
                    .setSessionMillis(it.overrides().getSessionMillis())
                    .setHeartbeatMillis(it.overrides().getHeartbeatMillis());
        } else if (record instanceof CoordinatorRecord.Barrier) {
            stored.setBarrier(StoredMarker.getDefaultInstance());
        } else {
            throw new IllegalStateException("unexpected record: " + record);
        }
        return Bytes.wrap(stored.build().toByteArray());
    }

    @Override
    public Optional<CoordinatorRecord> decode(String key, Bytes value) throws IOException {
        String group = CoordinatorRecord.groupOf(key);
        StoredGroupRecord stored =
                StoredGroupRecord.parser().parseFrom(value.unsafeArray(), value.unsafeOffset(), value.size());
        return switch (stored.getTypeCase()) {
            case GROUP ->
                Optional.of(new CoordinatorRecord.GroupRecord(
                        group, stored.getGroup().getEpoch(), stored.getGroup().getEmptyMillis()));
            case GROUP_TOMBSTONE -> Optional.of(new CoordinatorRecord.GroupTombstone(group));
            case MEMBER ->
                Optional.of(new CoordinatorRecord.MemberRecord(
                        group, stored.getMember().getMemberId(), Member.of(stored.getMember())));
            case MEMBER_TOMBSTONE ->
                Optional.of(new CoordinatorRecord.MemberTombstone(group, stored.getMemberTombstone()));
            case OFFSET -> Optional.of(decodeOffset(group, stored.getOffset()));
            case OFFSET_TOMBSTONE ->
                Optional.of(new CoordinatorRecord.OffsetTombstone(group, decodePartition(stored.getOffsetTombstone())));
            case CLASSIC -> Optional.of(new CoordinatorRecord.ClassicRecord(group, validated(stored.getClassic())));
            case DAMAGED -> Optional.of(damaged(key));
            case PENDING_OFFSET -> Optional.of(decodePending(group, stored.getPendingOffset()));
            case PENDING_OFFSET_TOMBSTONE -> {
                CoordinatorRecord.PendingOffset removed = decodePending(group, stored.getPendingOffsetTombstone());
                yield Optional.of(
                        new CoordinatorRecord.PendingOffsetTombstone(group, removed.producerId(), removed.partition()));
            }
            case TRANSACTION_MARKER ->
                Optional.of(new CoordinatorRecord.MarkerRecord(
                        group,
                        stored.getTransactionMarker().getProducerId(),
                        stored.getTransactionMarker().getTransactionNumber()));
            case TRANSACTION_MARKER_TOMBSTONE ->
                Optional.of(new CoordinatorRecord.MarkerTombstone(group, stored.getTransactionMarkerTombstone()));
            case OWNER -> {
                var it = stored.getOwner();
                yield Optional.of(new CoordinatorRecord.OwnerRecord(
                        group, it.getMemberId(), new Owner(it.getPrincipal(), it.getExempt())));
            }
            case TIMEOUTS -> {
                var it = stored.getTimeouts();
                yield Optional.of(new CoordinatorRecord.TimeoutsRecord(group, it));
            }
            case BARRIER -> Optional.of(new CoordinatorRecord.Barrier(group));
            case TYPE_NOT_SET -> {
                // A later type is a field with a new number. A known number with another wire type is malformed.
                var unknown = stored.getUnknownFields().asMap().keySet();
                if (unknown.isEmpty()
                        || unknown.stream().anyMatch(number -> StoredGroupRecord.TypeCase.forNumber(number) != null)) {
                    throw new IOException("the record has no valid type");
                }
                yield Optional.empty();
            }
        };
    }

    private static StoredOffset encodeOffset(PartitionKey partition, OffsetAndMetadata committed) {
        StoredOffset.Builder stored = StoredOffset.newBuilder()
                .setPartition(encodePartition(partition))
                .setOffset(committed.offset())
                .setMetadata(committed.metadata());
        if (committed.leaderEpoch() != OffsetAndMetadata.NO_LEADER_EPOCH) {
            stored.setLeaderEpoch(committed.leaderEpoch());
        }
        return stored.build();
    }

    private static CoordinatorRecord.PendingOffset decodePending(String group, StoredPendingOffset stored) {
        CoordinatorRecord.OffsetRecord offset = decodeOffset(group, stored.getOffset());
        return new CoordinatorRecord.PendingOffset(
                group,
                stored.getProducerId(),
                stored.getTransactionNumber(),
                offset.partition(),
                offset.committed(),
                stored.getSequence());
    }

    private static CoordinatorRecord.OffsetRecord decodeOffset(String group, StoredOffset stored) {
        return new CoordinatorRecord.OffsetRecord(
                group,
                decodePartition(stored.getPartition()),
                new OffsetAndMetadata(
                        stored.getOffset(),
                        stored.getMetadata(),
                        stored.hasLeaderEpoch() ? stored.getLeaderEpoch() : OffsetAndMetadata.NO_LEADER_EPOCH));
    }

    private static PartitionRef encodePartition(PartitionKey partition) {
        return PartitionRef.newBuilder()
                .setTopicId(partition.topicId())
                .setPartition(partition.partition())
                .build();
    }

    private static PartitionKey decodePartition(PartitionRef stored) {
        return new PartitionKey(stored.getTopicId(), stored.getPartition());
    }

    private static ClassicGroupMetadata validated(ClassicGroupMetadata stored) throws IOException {
        if (stored.getPhase() == ClassicGroupMetadata.Phase.UNRECOGNIZED
                || stored.getMembersList().stream().anyMatch(member -> member.getProtocolsCount() == 0)) {
            throw new IOException("the classic group has an unknown phase, or a member without protocols");
        }
        return stored;
    }
}
