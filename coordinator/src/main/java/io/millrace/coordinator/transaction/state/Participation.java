package io.millrace.coordinator.transaction.state;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** An open transaction as a participant knows it: by its producer, and without its transactional id. */
public record Participation(ProducerIdentity producer, Participants participants) {
    /** What a coordinator knows about a participation. If coordinators differ, the status declared last wins. */
    public enum Status {
        UNKNOWN,
        /** The producer committed a transaction that had this epoch to itself, and no marker is outstanding. */
        COMMITTED,
        /** A marker is still to come, or the coordinator's state is damaged and it cannot tell. */
        IN_PROGRESS;

        public Status combine(Status other) {
            return compareTo(other) >= 0 ? this : other;
        }
    }

    /** Returns the status of each participation, with one pass over the table. */
    static List<Status> statusesOf(List<Participation> participations, TransactionTable table) {
        Map<Long, Participants> inProgress = new HashMap<>();
        Map<Long, ProducerIdentity> committed = new HashMap<>();
        boolean damaged = false;
        for (TransactionMetadata state : table.all().values()) {
            damaged |= state.damaged();
            if (state.status().isInProgress()) {
                inProgress.put(
                        state.transaction().producer().producerId(),
                        state.transaction().participants());
            }
            state.lastEnded()
                    .filter(ended -> ended.bumpedEpoch() && ended.outcome() == TransactionOutcome.COMMITTED)
                    .ifPresent(ended -> committed.put(ended.producer().producerId(), ended.producer()));
        }
        List<Status> statuses = new ArrayList<>();
        for (Participation each : participations) {
            long id = each.producer().producerId();
            if (damaged || inProgress.getOrDefault(id, Participants.NONE).containsAll(each.participants())) {
                statuses.add(Status.IN_PROGRESS);
            } else {
                statuses.add(each.producer().equals(committed.get(id)) ? Status.COMMITTED : Status.UNKNOWN);
            }
        }
        return statuses;
    }
}
