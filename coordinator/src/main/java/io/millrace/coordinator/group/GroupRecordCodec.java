package io.millrace.coordinator.group;

import io.millrace.coordinator.format.StoredGrant;
import io.millrace.coordinator.format.StoredGroup;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredKafkaConsumer;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.format.StoredMember;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.format.StoredPartition;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.format.StoredSubscriber;
import io.millrace.coordinator.group.state.ConsumerTimeouts;
import io.millrace.coordinator.group.state.CoordinatorRecord;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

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
            stored.setMember(encodeMember(member.memberId(), member.member()));
        } else if (record instanceof CoordinatorRecord.MemberTombstone removed) {
            stored.setMemberTombstone(removed.memberId());
        } else if (record instanceof CoordinatorRecord.OffsetRecord offset) {
            stored.setOffset(encodeOffset(offset.partition(), offset.committed()));
        } else if (record instanceof CoordinatorRecord.ClassicRecord classic) {
            stored.setClassic(ClassicGroupCodec.encode(classic.metadata()));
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
                    .setSessionMillis(it.overrides().sessionMillis())
                    .setHeartbeatMillis(it.overrides().heartbeatMillis());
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
                        group, stored.getMember().getMemberId(), decodeMember(stored.getMember())));
            case MEMBER_TOMBSTONE ->
                Optional.of(new CoordinatorRecord.MemberTombstone(group, stored.getMemberTombstone()));
            case OFFSET -> Optional.of(decodeOffset(group, stored.getOffset()));
            case OFFSET_TOMBSTONE ->
                Optional.of(new CoordinatorRecord.OffsetTombstone(group, decodePartition(stored.getOffsetTombstone())));
            case CLASSIC ->
                Optional.of(new CoordinatorRecord.ClassicRecord(group, ClassicGroupCodec.decode(stored.getClassic())));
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
                yield Optional.of(new CoordinatorRecord.TimeoutsRecord(
                        group, new ConsumerTimeouts(it.getSessionMillis(), it.getHeartbeatMillis())));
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

    private static StoredMember encodeMember(String id, Member member) {
        MemberSettings settings = member.settings();
        StoredMember.Builder stored = StoredMember.newBuilder()
                .setMemberId(id)
                .setEpoch(member.epoch())
                .setTemporarilyLeft(member.temporarilyLeft())
                .addAllTopics(settings.topics())
                .setPattern(settings.pattern())
                .setInstanceId(settings.instanceId())
                .setRack(settings.rack())
                .setAssignor(settings.assignor())
                .setSessionTimeoutMillis(settings.sessionTimeoutMillis())
                .setRebalanceTimeoutMillis(settings.rebalanceTimeoutMillis());
        member.target().forEach(partition -> stored.addTarget(encodePartition(partition)));
        member.owned().forEach(held -> stored.addOwned(encodeGrant(held)));
        member.revoking().forEach(held -> stored.addRevoking(encodeGrant(held)));
        settings.subscriber()
                .ifPresent(subscriber -> stored.setSubscriber(
                        StoredSubscriber.newBuilder().setUser(subscriber.user()).setHost(subscriber.host())));
        member.kafkaConsumer()
                .ifPresent(consumer -> stored.setKafkaConsumer(StoredKafkaConsumer.newBuilder()
                        .setClientId(consumer.clientId())
                        .setClientHost(consumer.clientHost())
                        .setPreviousEpoch(consumer.previousEpoch())));
        return stored.build();
    }

    private static Member decodeMember(StoredMember stored) {
        MemberSettings settings = new MemberSettings(
                new TreeSet<>(stored.getTopicsList()),
                stored.getPattern(),
                stored.getInstanceId(),
                stored.getRack(),
                stored.getAssignor(),
                stored.getSessionTimeoutMillis(),
                stored.getRebalanceTimeoutMillis(),
                Optional.of(stored.getSubscriber())
                        .filter(subscriber -> stored.hasSubscriber())
                        .map(subscriber -> new MemberSettings.Subscriber(subscriber.getUser(), subscriber.getHost())));
        TreeSet<PartitionKey> target = new TreeSet<>();
        stored.getTargetList().forEach(partition -> target.add(decodePartition(partition)));
        return new Member(
                settings,
                stored.getEpoch(),
                target,
                decodeGrants(stored.getOwnedList()),
                decodeGrants(stored.getRevokingList()),
                stored.getTemporarilyLeft(),
                Optional.of(stored.getKafkaConsumer())
                        .filter(consumer -> stored.hasKafkaConsumer())
                        .map(consumer -> new Member.KafkaConsumer(
                                consumer.getClientId(), consumer.getClientHost(), consumer.getPreviousEpoch())));
    }

    private static StoredGrant encodeGrant(Member.HeldPartition held) {
        return StoredGrant.newBuilder()
                .setPartition(encodePartition(held.partition()))
                .setEpoch(held.grantEpoch())
                .build();
    }

    private static List<Member.HeldPartition> decodeGrants(List<StoredGrant> grants) {
        return grants.stream()
                .map(grant -> new Member.HeldPartition(decodePartition(grant.getPartition()), grant.getEpoch()))
                .toList();
    }

    private static StoredPartition encodePartition(PartitionKey partition) {
        return StoredPartition.newBuilder()
                .setTopicId(partition.topicId())
                .setPartition(partition.partition())
                .build();
    }

    private static PartitionKey decodePartition(StoredPartition stored) {
        return new PartitionKey(stored.getTopicId(), stored.getPartition());
    }
}
