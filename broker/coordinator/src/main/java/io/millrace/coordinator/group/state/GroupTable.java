package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The groups of one coordinator, which are the result of applying its log. */
public final class GroupTable {
    private final TreeMap<String, ConsumerGroup> groups = new TreeMap<>();
    /** Kept apart from the groups, because a marker must be remembered even if its group does not exist. */
    private final TreeMap<String, GroupTransactions> transactions = new TreeMap<>();

    private long groupsMax;
    private long bytesMax;

    final Capacity groupCount = new Capacity("consumer_groups", () -> groupsMax);

    /**
     * The estimated heap size of all state. A member and a marker count for their own principals, a classic group for
     * its oldest member, and the rest of a group for its creator.
     */
    final Capacity bytes = new Capacity("consumer_group_bytes", () -> bytesMax, 1);

    /** The work for each character of a new topic's name. A principal pays once per group for each pattern. */
    final Capacity patternCost = new Capacity("subscription_pattern_cost", 4_000);

    void setLimits(GroupStateMachine.Limits limits) {
        groupsMax = limits.groupsMax();
        bytesMax = limits.bytesMax();
    }

    /**
     * Applies a record. Accepts records in any state, because a truncated log may start in the middle of a group's
     * history.
     */
    public void apply(KeyedRecord<StoredGroupRecord> record) {
        String name = GroupRecords.groupOf(record.key());
        // Other threads read the pool, so it gets only the differences.
        Map<Owner, Long> growth = new HashMap<>();
        charge(name, record.value(), -1, growth);
        change(name, record.value());
        charge(name, record.value(), 1, growth);
        growth.values().removeIf(amount -> amount == 0);
        growth.forEach(bytes::add);
    }

    /** Adds or subtracts the state that a record can change. Its bytes are collected in {@code growth}. */
    private void charge(String name, StoredGroupRecord record, long sign, Map<Owner, Long> growth) {
        if (record.hasTransactionMarker() || record.hasTransactionMarkerTombstone()) {
            long producerId = record.hasTransactionMarker()
                    ? record.getTransactionMarker().getProducerId()
                    : record.getTransactionMarkerTombstone();
            transactions(name)
                    .marker(producerId)
                    .ifPresent(marker -> growth.merge(
                            Owner.ofAccount(marker.getAccount()),
                            sign * GroupTransactions.markerBytes(name, marker),
                            Long::sum));
        }
        ConsumerGroup group = groups.get(name);
        if (group == null) {
            return;
        }
        Owner creator = group.principalOf(ConsumerGroup.CREATOR);
        groupCount.add(creator, sign);
        growth.merge(creator, sign * (group.heapBytes() + transactions(name).heapBytes()), Long::sum);
        Set<String> memberIds = record.hasGroupTombstone()
                ? group.members().keySet()
                : GroupRecords.memberIdOf(record).map(Set::of).orElse(Set.of());
        for (String id : memberIds) {
            group.member(id).ifPresent(member -> {
                growth.merge(group.principalOf(id), sign * member.heapBytes(name, id), Long::sum);
                chargePattern(group, group.principalOf(id), member.settings().pattern(), sign);
            });
        }
    }

    private void chargePattern(ConsumerGroup group, Owner owner, String pattern, long sign) {
        String key = patternKey(owner, pattern);
        if (!pattern.isEmpty() && group.patternUses.merge(key, sign, Long::sum) == (sign > 0 ? 1 : 0)) {
            patternCost.add(owner, sign * SubscriptionPatterns.cost(pattern));
            group.patternUses.remove(key, 0L);
        }
    }

    static String patternKey(Owner owner, String pattern) {
        return owner.account() + "\n" + pattern;
    }

    private void change(String name, StoredGroupRecord record) {
        switch (record.getTypeCase()) {
            case GROUP, MEMBER, OWNER, CLASSIC, OFFSET, TIMEOUTS, DAMAGED ->
                groups.computeIfAbsent(name, ConsumerGroup::new).apply(record);
            case MEMBER_TOMBSTONE, OFFSET_TOMBSTONE -> group(name).ifPresent(known -> known.apply(record));
            case GROUP_TOMBSTONE -> groups.remove(name);
            case PENDING_OFFSET, PENDING_OFFSET_TOMBSTONE, TRANSACTION_MARKER, TRANSACTION_MARKER_TOMBSTONE -> {
                GroupTransactions known = transactions.computeIfAbsent(name, GroupTransactions::new);
                known.apply(record);
                if (known.isEmpty()) {
                    transactions.remove(name);
                }
            }
            case BARRIER -> {}
            case TYPE_NOT_SET -> throw new IllegalStateException("the record has no type");
        }
    }

    /** Returns the records that recreate this table from an empty one. */
    public List<KeyedRecord<StoredGroupRecord>> records() {
        List<KeyedRecord<StoredGroupRecord>> records = new ArrayList<>();
        groups.values().forEach(group -> records.addAll(group.records()));
        transactions.values().forEach(group -> records.addAll(group.records()));
        return records;
    }

    /** Returns the records that recreate everything that is stored under a group's name. */
    List<KeyedRecord<StoredGroupRecord>> records(String name) {
        List<KeyedRecord<StoredGroupRecord>> records = new ArrayList<>();
        group(name).ifPresent(group -> records.addAll(group.records()));
        records.addAll(transactions(name).records());
        return records;
    }

    /** Returns the current transactions of a group. The result is not valid after the next record. */
    GroupTransactions transactions(String group) {
        return transactions.getOrDefault(group, GroupTransactions.NONE);
    }

    List<GroupTransactions> transactions() {
        return List.copyOf(transactions.values());
    }

    public SortedMap<String, ConsumerGroup> groups() {
        return Collections.unmodifiableSortedMap(groups);
    }

    StoredConsumerTimeouts timeouts(String name) {
        return group(name).map(ConsumerGroup::timeouts).orElse(StoredConsumerTimeouts.getDefaultInstance());
    }

    public Optional<ConsumerGroup> group(String name) {
        return Optional.ofNullable(groups.get(name));
    }

    Optional<String> keyAfter(String key) {
        return Stream.of(groups, transactions)
                .flatMap(byName -> Stream.ofNullable(key.isEmpty() ? byName.ceilingKey(key) : byName.higherKey(key)))
                .min(Comparator.naturalOrder())
                .map(GroupRecords::keyOf);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof GroupTable that
                && groups.equals(that.groups)
                && transactions.keySet().equals(that.transactions.keySet())
                && transactions.keySet().stream().allMatch(name -> records(name).equals(that.records(name)));
    }

    @Override
    public int hashCode() {
        return groups.hashCode();
    }

    @Override
    public String toString() {
        return records().toString();
    }
}
