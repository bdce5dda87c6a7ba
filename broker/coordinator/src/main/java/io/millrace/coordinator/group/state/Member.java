package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.StoredClient;
import io.millrace.coordinator.format.StoredGrant;
import io.millrace.coordinator.format.StoredKafkaConsumer;
import io.millrace.coordinator.format.StoredMember;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.node.capacity.StateBytes;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The coordinator's state of one member.
 *
 * <pre>
 *          granted when no other             removed from                omitted from a heartbeat,
 *          member holds it                   the target                  or timed out
 *  target ───────────────────────▶ owned ───────────────▶ revoking ───────────────────────────▶ free
 * </pre>
 *
 * @param epoch the group epoch at the last change of {@code owned}
 * @param target the member's target assignment
 * @param owned the partitions that the member may process, each with the epoch of its grant
 * @param revoking the partitions that the member must release before another member gets them, each with the epoch of
 *     its grant
 * @param temporarilyLeft whether this static member has left temporarily; it keeps its target and owns nothing
 * @param kafkaConsumer present if the member uses Kafka's consumer protocol (KIP-848) instead of Millrace's
 * @param nativeClient the client that has joined with Millrace's protocol, if it is known
 */
public record Member(
        MemberSettings settings,
        long epoch,
        SortedSet<PartitionKey> target,
        List<HeldPartition> owned,
        List<HeldPartition> revoking,
        boolean temporarilyLeft,
        Optional<StoredKafkaConsumer> kafkaConsumer,
        Optional<StoredClient> nativeClient) {

    /** The heap size of a partition in the target, including its grant. */
    static final long TARGET_PARTITION_BYTES = 128;

    private static final long HELD_PARTITION_BYTES = 64;

    /** The heap size of a member with its session and principal, without other strings. */
    private static final long MEMBER_BYTES = 1_024;

    /** The session, its deadline and a waiting heartbeat each have a copy of the group's name and the member id. */
    private static final int KEY_COPIES = 3;

    /**
     * A partition that a member holds.
     *
     * @param grantEpoch the epoch in which it was granted
     */
    public record HeldPartition(PartitionKey partition, long grantEpoch) {
        private static HeldPartition of(StoredGrant grant) {
            return new HeldPartition(CommonMessages.decode(grant.getPartition()), grant.getEpoch());
        }

        private StoredGrant.Builder toStored() {
            return StoredGrant.newBuilder()
                    .setPartition(CommonMessages.encode(partition))
                    .setEpoch(grantEpoch);
        }
    }

    public Member {
        target = Collections.unmodifiableSortedSet(new TreeSet<>(target));
        owned = List.copyOf(owned);
        revoking = List.copyOf(revoking);
    }

    public static Member of(StoredMember stored) {
        return new Member(
                MemberSettings.of(stored),
                stored.getEpoch(),
                GroupMessages.keys(stored.getTargetList()),
                stored.getOwnedList().stream().map(HeldPartition::of).toList(),
                stored.getRevokingList().stream().map(HeldPartition::of).toList(),
                stored.getTemporarilyLeft(),
                stored.hasKafkaConsumer() ? Optional.of(stored.getKafkaConsumer()) : Optional.empty(),
                stored.hasNativeClient() ? Optional.of(stored.getNativeClient()) : Optional.empty());
    }

    public static SortedMap<String, Member> byId(List<StoredMember> stored) {
        SortedMap<String, Member> members = new TreeMap<>();
        stored.forEach(member -> members.put(member.getMemberId(), of(member)));
        return members;
    }

    public StoredMember toStored(String id) {
        StoredMember.Builder stored = settings.toStored()
                .setMemberId(id)
                .setEpoch(epoch)
                .addAllTarget(GroupMessages.refs(target))
                .setTemporarilyLeft(temporarilyLeft);
        owned.forEach(held -> stored.addOwned(held.toStored()));
        revoking.forEach(held -> stored.addRevoking(held.toStored()));
        kafkaConsumer.ifPresent(stored::setKafkaConsumer);
        nativeClient.ifPresent(stored::setNativeClient);
        return stored.build();
    }

    static Member joining(
            MemberSettings settings,
            long epoch,
            Optional<StoredKafkaConsumer> kafkaConsumer,
            Optional<StoredClient> nativeClient) {
        return new Member(
                settings,
                epoch,
                Collections.emptySortedSet(),
                List.of(),
                List.of(),
                false,
                kafkaConsumer,
                nativeClient);
    }

    Member with(MemberSettings changed) {
        return new Member(changed, epoch, target, owned, revoking, temporarilyLeft, kafkaConsumer, nativeClient);
    }

    Member withTarget(SortedSet<PartitionKey> changed) {
        return new Member(settings, epoch, changed, owned, revoking, temporarilyLeft, kafkaConsumer, nativeClient);
    }

    Member leftTemporarily() {
        return new Member(settings, epoch, target, List.of(), List.of(), true, kafkaConsumer, nativeClient);
    }

    /** Returns a copy with a new assignment and epoch. */
    Member withOwned(SortedMap<PartitionKey, Long> changed, SortedMap<PartitionKey, Long> toRevoke, long newEpoch) {
        Optional<StoredKafkaConsumer> consumer = kafkaConsumer.map(known -> newEpoch == epoch
                ? known
                : known.toBuilder().setPreviousEpoch(epoch).build());
        return new Member(
                settings, newEpoch, target, toList(changed), toList(toRevoke), temporarilyLeft, consumer, nativeClient);
    }

    Member withRevoking(SortedMap<PartitionKey, Long> remaining) {
        return new Member(
                settings, epoch, target, owned, toList(remaining), temporarilyLeft, kafkaConsumer, nativeClient);
    }

    public SortedMap<PartitionKey, Long> ownedSince() {
        return toMap(owned);
    }

    public SortedMap<PartitionKey, Long> revokingSince() {
        return toMap(revoking);
    }

    /** Returns the partitions that are owned or being revoked, each with the epoch of its grant. */
    public SortedMap<PartitionKey, Long> heldSince() {
        SortedMap<PartitionKey, Long> held = ownedSince();
        held.putAll(revokingSince());
        return held;
    }

    /** Returns the estimated heap size of a member that has no partitions. */
    static long heapBytes(String group, String id, MemberSettings settings, String clientId, String clientHost) {
        return MEMBER_BYTES
                + KEY_COPIES * (StateBytes.of(group) + StateBytes.of(id))
                + 2 * StateBytes.of(id) // in the group's members and principals
                + settings.heapBytes()
                + StateBytes.of(clientId)
                + StateBytes.of(clientHost);
    }

    long heapBytes(String group, String id) {
        long leaving = Stream.concat(owned.stream(), revoking.stream())
                .filter(held -> !target.contains(held.partition()))
                .count();
        return heapBytes(group, id, settings, clientId(), clientHost())
                + TARGET_PARTITION_BYTES * target.size()
                + HELD_PARTITION_BYTES * leaving;
    }

    /** Returns the client id in any protocol, or an empty string. */
    public String clientId() {
        return kafkaConsumer
                .map(StoredKafkaConsumer::getClientId)
                .or(() -> nativeClient.map(StoredClient::getId))
                .orElse("");
    }

    /** Returns the IP address from which the member has joined, or an empty string. */
    public String clientHost() {
        return kafkaConsumer
                .map(StoredKafkaConsumer::getClientHost)
                .or(() -> nativeClient.map(StoredClient::getHost))
                .orElse("");
    }

    boolean isKafkaConsumer() {
        return kafkaConsumer.isPresent();
    }

    private static SortedMap<PartitionKey, Long> toMap(List<HeldPartition> held) {
        SortedMap<PartitionKey, Long> map = new TreeMap<>();
        held.forEach(one -> map.put(one.partition(), one.grantEpoch()));
        return map;
    }

    private static List<HeldPartition> toList(SortedMap<PartitionKey, Long> held) {
        List<HeldPartition> list = new ArrayList<>();
        held.forEach((partition, grantEpoch) -> list.add(new HeldPartition(partition, grantEpoch)));
        return list;
    }
}
