package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Owner;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** A builder that collects the records of one decision of a {@link GroupStateMachine}. */
final class DecisionBuilder {
    private final GroupTable table;
    final long nowMillis;

    /** The sender of the command, if the decision has one. */
    Owner caller = Owner.NONE;

    /** The earlier state of each mixed group whose members this decision has changed. */
    final Map<String, MixedGroups.Before> mixedBefore = new TreeMap<>();

    private final Map<String, Long> epochs = new HashMap<>();
    /** The records by key. Only the last record for each key is written. */
    private final Map<Object, CoordinatorRecord> records = new LinkedHashMap<>();

    private final Map<Object, StateChange.Completion<GroupReply>> completions = new LinkedHashMap<>();
    private Optional<Decision.Deferral> deferral = Optional.empty();

    DecisionBuilder(GroupTable table, long nowMillis) {
        this.table = table;
        this.nowMillis = nowMillis;
    }

    /** Returns the group's new epoch. A decision increments the epoch only once, however much it changes. */
    long newEpoch(String group) {
        return epochs.computeIfAbsent(group, name -> {
            long next = table.group(name).map(ConsumerGroup::epoch).orElse(0L) + 1;
            emit(new CoordinatorRecord.GroupRecord(name, next, 0));
            return next;
        });
    }

    void emit(CoordinatorRecord record) {
        Optional<Owner> creator = table.group(record.group()).map(group -> group.principalOf(ConsumerGroup.CREATOR));
        // Without adoption, the offsets in a restored or operator-created group would count for no fair share.
        boolean adopts = !caller.exempt() && creator.filter(Owner::exempt).isPresent();
        boolean creates = creator.isEmpty() && record instanceof CoordinatorRecord.GroupRecord;
        if (adopts
                && (record instanceof CoordinatorRecord.OffsetRecord
                        || record instanceof CoordinatorRecord.PendingOffset)) {
            recordOwner(record.group(), ConsumerGroup.CREATOR);
        }
        table.group(record.group())
                .filter(group -> MixedGroups.isAffected(group, record))
                .ifPresent(group -> mixedBefore.computeIfAbsent(group.name(), name -> MixedGroups.Before.of(group)));
        table.apply(record);
        Object key = keyOf(record);
        records.remove(key);
        records.put(key, record);
        if (creates) {
            recordOwner(record.group(), ConsumerGroup.CREATOR);
        }
    }

    /** Binds a new member or group to the caller. */
    void recordOwner(String group, String memberId) {
        if (!caller.equals(Owner.NONE)) {
            emit(new CoordinatorRecord.OwnerRecord(group, memberId, caller));
        }
    }

    /** Supplies the reply for a deferred request, if one waits. A later call for the same key replaces the reply. */
    void complete(Object waitKey, GroupReply reply) {
        completions.put(waitKey, new StateChange.Completion<>(waitKey, reply));
    }

    /** Defers the response to the command. Its reply is sent only if the wait ends without a completion. */
    void defer(Object waitKey, long waitMillisMax) {
        deferral = Optional.of(new Decision.Deferral(waitKey, waitMillisMax));
    }

    /** Like {@link #defer}, for a command that fails if the coordinator moves. Only the caller limits the wait. */
    void deferUnrepeatable(Object waitKey) {
        deferral = Optional.of(new Decision.Deferral(waitKey, Long.MAX_VALUE, false));
    }

    Optional<Decision.Deferral> deferral() {
        return deferral;
    }

    StateChange<CoordinatorRecord, GroupReply> build() {
        return new StateChange<>(List.copyOf(records.values()), List.copyOf(completions.values()));
    }

    private static Object keyOf(CoordinatorRecord record) {
        if (record instanceof CoordinatorRecord.MemberRecord updated) {
            return new SessionTracker.Key(updated.group(), updated.memberId());
        } else if (record instanceof CoordinatorRecord.MemberTombstone removed) {
            return new SessionTracker.Key(removed.group(), removed.memberId());
        } else if (record instanceof CoordinatorRecord.OffsetRecord updated) {
            return List.of(updated.group(), updated.partition());
        } else if (record instanceof CoordinatorRecord.OffsetTombstone removed) {
            return List.of(removed.group(), removed.partition());
        } else if (record instanceof CoordinatorRecord.PendingOffset pending) {
            return List.of(pending.group(), pending.producerId(), pending.partition());
        } else if (record instanceof CoordinatorRecord.PendingOffsetTombstone removed) {
            return List.of(removed.group(), removed.producerId(), removed.partition());
        } else if (record instanceof CoordinatorRecord.Transactional marker) {
            return List.of(marker.group(), marker.producerId());
        } else if (record instanceof CoordinatorRecord.OwnerRecord owned) {
            return List.of(owned.group(), owned.memberId());
        } else if (record instanceof CoordinatorRecord.ClassicRecord
                || record instanceof CoordinatorRecord.TimeoutsRecord) {
            return List.of(record.group(), record.getClass());
        }
        return record.group();
    }
}
