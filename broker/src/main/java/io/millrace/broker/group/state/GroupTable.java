package io.millrace.broker.group.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** The groups of one coordinator, which are the result of applying its log. */
public final class GroupTable {
    private final SortedMap<String, Group> groups = new TreeMap<>();

    /**
     * Applies a record. Accepts records in any state, because a truncated log may start in the middle of a group's
     * history.
     */
    public void apply(Fact fact) {
        if (fact instanceof Fact.GroupGone gone) {
            groups.remove(gone.group());
        } else if (fact instanceof Fact.MemberGone || fact instanceof Fact.OffsetGone) {
            group(fact.group()).ifPresent(known -> known.apply(fact));
        } else {
            groups.computeIfAbsent(fact.group(), Group::new).apply(fact);
        }
    }

    /** Returns the records that recreate this table from an empty one. */
    public List<Fact> facts() {
        List<Fact> facts = new ArrayList<>();
        groups.values().forEach(group -> facts.addAll(group.facts()));
        return facts;
    }

    public SortedMap<String, Group> groups() {
        return Collections.unmodifiableSortedMap(groups);
    }

    public Optional<Group> group(String name) {
        return Optional.ofNullable(groups.get(name));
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
