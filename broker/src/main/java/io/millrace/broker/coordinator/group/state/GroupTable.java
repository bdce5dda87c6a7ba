package io.millrace.broker.coordinator.group.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The groups of one coordinator, which are the result of applying its log. */
public final class GroupTable {
    private final TreeMap<String, ConsumerGroup> groups = new TreeMap<>();
    /** Kept apart from the groups, because a marker must be remembered even if its group does not exist. */
    private final TreeMap<String, GroupTransactions> transactions = new TreeMap<>();

    /**
     * Applies a record. Accepts records in any state, because a truncated log may start in the middle of a group's
     * history.
     */
    public void apply(CoordinatorRecord record) {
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

    public Optional<ConsumerGroup> group(String name) {
        return Optional.ofNullable(groups.get(name));
    }

    Optional<String> nameAfter(String name) {
        return Stream.of(groups, transactions)
                .flatMap(byName -> Stream.ofNullable(byName.higherKey(name)))
                .min(Comparator.naturalOrder());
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
