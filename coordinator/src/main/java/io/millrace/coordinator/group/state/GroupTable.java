package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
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

    /** Estimated heap. A member counts for its own principal, and offsets count for the group's creator. */
    final Capacity bytes = new Capacity("consumer_group_bytes", () -> bytesMax);

    /** The work for each character of a new topic's name. A principal pays once per group for each pattern. */
    final Capacity patternCost = new Capacity("subscription_pattern_cost", 4_000);

    void setLimits(GroupStateMachine.Limits limits) {
        groupsMax = limits.groupsMax();
        bytesMax = limits.bytesMax();
    }

    /** New partitions enlarge assignments without a request that could be refused. That stops at 60% of the limit. */
    boolean isFarAboveShare(Owner owner) {
        return !owner.exempt() && bytes.heldBy(owner) > bytesMax / 5 * 3;
    }

    /**
     * Applies a record. Accepts records in any state, because a truncated log may start in the middle of a group's
     * history.
     */
    public void apply(CoordinatorRecord record) {
        charge(record, -1);
        change(record);
        charge(record, 1);
    }

    /** Adds or subtracts the state that a record can change. */
    private void charge(CoordinatorRecord record, long sign) {
        ConsumerGroup group = groups.get(record.group());
        if (group == null) {
            return;
        }
        Owner creator = group.principalOf(ConsumerGroup.CREATOR);
        groupCount.add(creator, sign);
        bytes.add(
                creator,
                sign * (group.offsetBytes() + transactions(group.name()).heapBytes()));
        Set<String> memberIds = record instanceof CoordinatorRecord.OfMember it
                ? Set.of(it.memberId())
                : record instanceof CoordinatorRecord.GroupTombstone
                        ? group.members().keySet()
                        : Set.of();
        for (String id : memberIds) {
            group.member(id).ifPresent(member -> {
                bytes.add(group.principalOf(id), sign * member.heapBytes());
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

    private void change(CoordinatorRecord record) {
        if (record instanceof CoordinatorRecord.Transactional transactional) {
            GroupTransactions known = transactions.computeIfAbsent(record.group(), GroupTransactions::new);
            known.apply(transactional);
            if (known.isEmpty()) {
                transactions.remove(record.group());
            }
        } else if (record instanceof CoordinatorRecord.GroupTombstone tombstone) {
            groups.remove(tombstone.group());
        } else if (record instanceof CoordinatorRecord.MemberTombstone
                || record instanceof CoordinatorRecord.OffsetTombstone) {
            group(record.group()).ifPresent(known -> known.apply(record));
        } else if (!(record instanceof CoordinatorRecord.Barrier)) {
            groups.computeIfAbsent(record.group(), ConsumerGroup::new).apply(record);
        }
    }

    /** Returns the records that recreate this table from an empty one. */
    public List<CoordinatorRecord> records() {
        List<CoordinatorRecord> records = new ArrayList<>();
        groups.values().forEach(group -> records.addAll(group.records()));
        transactions.values().forEach(group -> records.addAll(group.records()));
        return records;
    }

    /** Returns the records that recreate everything that is stored under a group's name. */
    List<CoordinatorRecord> records(String name) {
        List<CoordinatorRecord> records = new ArrayList<>();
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
                .map(CoordinatorRecord::keyOf);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof GroupTable that && records().equals(that.records());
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
