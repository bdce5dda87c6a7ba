package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.GroupState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** The state of one consumer group, built from its coordinator records. */
public final class ConsumerGroup {
    /** The name of Kafka's consumer protocol (KIP-848) in descriptions. */
    public static final String CONSUMER_PROTOCOL = "consumer";

    /** The name of the Millrace group protocol in descriptions. The value is part of the public API. */
    private static final String MILLRACE_PROTOCOL = "native";

    static final String CLASSIC_PREFIX = "classic/";

    /** The member id that stands for the principal that created the group. */
    static final String CREATOR = "";

    private final String name;
    private long epoch;
    private long emptyMillis;
    private boolean damaged;
    private StoredConsumerTimeouts timeouts = StoredConsumerTimeouts.getDefaultInstance();
    private Optional<ClassicGroupMetadata> classic = Optional.empty();
    private final SortedMap<String, Member> members = new TreeMap<>();
    private final SortedMap<PartitionKey, OffsetAndMetadata> offsets = new TreeMap<>();
    private final SortedMap<String, Owner> principals = new TreeMap<>();
    private long offsetBytes;

    /** A cache, which is not part of the stored state. */
    final SubscriptionPatterns patterns = new SubscriptionPatterns();

    /** The number of members by account and pattern. {@link GroupTable} maintains it. */
    final Map<String, Long> patternUses = new HashMap<>();

    ConsumerGroup(String name) {
        this.name = name;
    }

    /** Applies a record. This is the only method that changes the group. */
    void apply(CoordinatorRecord record) {
        if (record instanceof CoordinatorRecord.GroupRecord updated) {
            epoch = updated.epoch();
            emptyMillis = updated.emptyMillis();
        } else if (record instanceof CoordinatorRecord.MemberRecord updated) {
            members.put(updated.memberId(), updated.member());
            discardUnusedClassicState();
        } else if (record instanceof CoordinatorRecord.ClassicRecord updated) {
            classic = Optional.of(updated.metadata());
            if (!members.isEmpty()) {
                discardUnusedClassicState();
            }
        } else if (record instanceof CoordinatorRecord.TimeoutsRecord updated) {
            timeouts = updated.overrides();
        } else if (record instanceof CoordinatorRecord.MemberTombstone removed) {
            members.remove(removed.memberId());
            principals.remove(removed.memberId());
            discardUnusedClassicState(); // a truncated log may lack the member's other records
        } else if (record instanceof CoordinatorRecord.OwnerRecord owned) {
            principals.put(owned.memberId(), owned.owner());
        } else if (record instanceof CoordinatorRecord.OffsetRecord updated) {
            offsetBytes += updated.committed().heapBytes() - offsetBytes(updated.partition());
            offsets.put(updated.partition(), updated.committed());
        } else if (record instanceof CoordinatorRecord.OffsetTombstone removed) {
            offsetBytes -= offsetBytes(removed.partition());
            offsets.remove(removed.partition());
        } else if (record instanceof CoordinatorRecord.GroupDamaged) {
            damaged = true;
        } else {
            throw new IllegalStateException("unexpected record: " + record);
        }
    }

    private void discardUnusedClassicState() {
        classic = classic.filter(metadata -> !metadata.getMembersList().isEmpty());
    }

    /** Returns the records that recreate this group from scratch. */
    List<CoordinatorRecord> records() {
        List<CoordinatorRecord> records = new ArrayList<>();
        records.add(new CoordinatorRecord.GroupRecord(name, epoch, emptyMillis));
        if (damaged) {
            records.add(new CoordinatorRecord.GroupDamaged(name));
        }
        if (!timeouts.equals(StoredConsumerTimeouts.getDefaultInstance())) {
            records.add(new CoordinatorRecord.TimeoutsRecord(name, timeouts));
        }
        principals.forEach((id, owner) -> records.add(new CoordinatorRecord.OwnerRecord(name, id, owner)));
        classic.ifPresent(metadata -> records.add(new CoordinatorRecord.ClassicRecord(name, metadata)));
        members.forEach((id, member) -> records.add(new CoordinatorRecord.MemberRecord(name, id, member)));
        offsets.forEach(
                (partition, committed) -> records.add(new CoordinatorRecord.OffsetRecord(name, partition, committed)));
        return records;
    }

    public String name() {
        return name;
    }

    public long epoch() {
        return epoch;
    }

    Owner principalOf(String memberId) {
        return principals.getOrDefault(memberId, Owner.NONE);
    }

    long offsetBytes() {
        return offsetBytes;
    }

    long offsetBytes(PartitionKey partition) {
        OffsetAndMetadata offset = offsets.get(partition);
        return offset == null ? 0 : offset.heapBytes();
    }

    StoredConsumerTimeouts timeouts() {
        return timeouts;
    }

    boolean isDamaged() {
        return damaged;
    }

    /** Returns whether the group has no members. */
    boolean isEmpty() {
        return members.isEmpty() && !hasClassicMembers();
    }

    /** Returns the stored state of the classic protocol, or empty if the last member was not a classic one. */
    Optional<ClassicGroupMetadata> classic() {
        return classic;
    }

    boolean hasClassicMembers() {
        return classic.isPresent() && !classic.get().getMembersList().isEmpty();
    }

    /** Returns the name of the protocol that the members use, or an empty string if there are no members. */
    String protocol() {
        if (hasClassicMembers() && members.isEmpty()) {
            return CLASSIC_PREFIX + classic.orElseThrow().getProtocolType();
        }
        return members.values().stream()
                .findFirst()
                .map(member -> member.isKafkaConsumer() ? CONSUMER_PROTOCOL : MILLRACE_PROTOCOL)
                .orElse("");
    }

    long emptyMillis() {
        return emptyMillis;
    }

    public SortedMap<String, Member> members() {
        return Collections.unmodifiableSortedMap(members);
    }

    public SortedMap<PartitionKey, OffsetAndMetadata> offsets() {
        return Collections.unmodifiableSortedMap(offsets);
    }

    Optional<Member> member(String id) {
        return Optional.ofNullable(members.get(id));
    }

    /** Returns the member that owns each partition, or has not finished revoking it. */
    public Map<PartitionKey, String> owners() {
        Map<PartitionKey, String> owners = new HashMap<>();
        members.forEach((id, member) -> {
            member.owned().forEach(held -> owners.put(held.partition(), id));
            member.revoking().forEach(held -> owners.put(held.partition(), id));
        });
        return owners;
    }

    public GroupState state() {
        if (isEmpty()) {
            return GroupState.GROUP_STATE_EMPTY;
        } else if (classic.isPresent() && classic.get().getPhase() != ClassicGroupMetadata.Phase.STABLE) {
            return GroupState.GROUP_STATE_REBALANCING;
        }
        boolean stable = members.values().stream()
                .allMatch(member -> member.revoking().isEmpty()
                        && (member.temporarilyLeft()
                                || member.ownedSince().keySet().equals(member.target())));
        return stable ? GroupState.GROUP_STATE_STABLE : GroupState.GROUP_STATE_REBALANCING;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof ConsumerGroup that && records().equals(that.records());
    }

    @Override
    public int hashCode() {
        return Objects.hash(name, epoch, members, offsets);
    }

    @Override
    public String toString() {
        return records().toString();
    }
}
