package io.millrace.broker.coordinator.group.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** The groups of one coordinator, which are the result of applying its log. */
public final class GroupTable {
    private final TreeMap<String, ConsumerGroup> groups = new TreeMap<>();

    /**
     * Applies a record. Accepts records in any state, because a truncated log may start in the middle of a group's
     * history.
     */
    public void apply(CoordinatorRecord record) {
        if (record instanceof CoordinatorRecord.GroupTombstone tombstone) {
            groups.remove(tombstone.group());
        } else if (record instanceof CoordinatorRecord.MemberTombstone
                || record instanceof CoordinatorRecord.OffsetTombstone) {
            group(record.group()).ifPresent(known -> known.apply(record));
        } else {
            groups.computeIfAbsent(record.group(), ConsumerGroup::new).apply(record);
        }
    }

    /** Returns the records that recreate this table from an empty one. */
    public List<CoordinatorRecord> records() {
        List<CoordinatorRecord> records = new ArrayList<>();
        groups.values().forEach(group -> records.addAll(group.records()));
        return records;
    }

    public SortedMap<String, ConsumerGroup> groups() {
        return Collections.unmodifiableSortedMap(groups);
    }

    public Optional<ConsumerGroup> group(String name) {
        return Optional.ofNullable(groups.get(name));
    }

    Optional<String> nameAfter(String name) {
        return Optional.ofNullable(groups.higherKey(name));
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof GroupTable that && groups.equals(that.groups);
    }

    @Override
    public int hashCode() {
        return groups.hashCode();
    }

    @Override
    public String toString() {
        return groups.toString();
    }
}
