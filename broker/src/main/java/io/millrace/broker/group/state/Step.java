package io.millrace.broker.group.state;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A builder that collects the records of one decision of a {@link GroupMachine}. */
final class Step {
    private final GroupTable table;
    final long nowMillis;
    private final Map<String, Long> epochs = new HashMap<>();
    /** The records by key. Only the last record for each key is written. */
    private final Map<Object, Fact> facts = new LinkedHashMap<>();

    Step(GroupTable table, long nowMillis) {
        this.table = table;
        this.nowMillis = nowMillis;
    }

    /** Returns the group's new epoch. A decision increments the epoch only once, however much it changes. */
    long newEpoch(String group) {
        return epochs.computeIfAbsent(group, name -> {
            long next = table.group(name).map(Group::epoch).orElse(0L) + 1;
            emit(new Fact.GroupIs(name, next, 0));
            return next;
        });
    }

    void emit(Fact fact) {
        table.apply(fact);
        Object about = about(fact);
        facts.remove(about);
        facts.put(about, fact);
    }

    GroupMachine.Decision decided(GroupReply reply) {
        return new GroupMachine.Decision(List.copyOf(facts.values()), reply);
    }

    private static Object about(Fact fact) {
        if (fact instanceof Fact.MemberIs is) {
            return new Sessions.Key(is.group(), is.memberId());
        } else if (fact instanceof Fact.MemberGone gone) {
            return new Sessions.Key(gone.group(), gone.memberId());
        } else if (fact instanceof Fact.OffsetIs is) {
            return List.of(is.group(), is.partition());
        } else if (fact instanceof Fact.OffsetGone gone) {
            return List.of(gone.group(), gone.partition());
        }
        return fact.group();
    }
}
