package io.millrace.broker.recovery;

import io.millrace.broker.recovery.RecoveryPlan.Action;
import io.millrace.broker.recovery.RecoveryPlan.PartitionPlan;
import io.millrace.partition.producer.OpenTransaction;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.record.TransactionMarker;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * The outcomes of the transactions that are open in the surviving logs
 * (docs/design/recovery.md#transactions-in-a-recovery). A recovered log may have lost an abort marker, and the
 * producer's next commit marker would then expose the aborted records.
 */
final class TransactionOutcomes {
    enum Outcome {
        /** A surviving log proves the commit. */
        COMMIT,
        /** The transaction was aborted, or its outcome is uncertain. */
        ABORT,
        /** The recovery writes no marker. The coordinator ends the transaction, or it is aborted as an orphan. */
        OPEN
    }

    private final List<SurvivorReport> survivors;
    /** The broker with the most recent log of each partition that keeps its majority, by group name. */
    private final Map<String, Integer> intact;

    TransactionOutcomes(List<SurvivorReport> survivors, List<PartitionPlan> partitions) {
        this.survivors = survivors;
        this.intact = partitions.stream()
                .filter(partition -> partition.action() == Action.KEEP)
                .map(PartitionPlan::source)
                .collect(Collectors.toMap(ReplicaId::group, ReplicaId::brokerId));
    }

    Outcome of(PartitionPlan partition, OpenTransaction open) {
        if (!partition.isForced()) {
            return Outcome.OPEN;
        }
        Outcome outcome = Outcome.ABORT;
        for (SurvivorReport survivor : survivors) {
            CommitEvidence.Decision decision = survivor.commits().decisions().get(open.producerId());
            if (decision == null || decision.epoch() != open.epoch()) {
                continue;
            }
            if (decision.completed() || hasMarker(open.producerId(), decision.marker())) {
                return Outcome.COMMIT;
            } else if (Objects.equals(intact.get(decision.group()), survivor.brokerId())) {
                outcome = Outcome.OPEN; // the coordinator's next marker belongs to this transaction
            }
        }
        return outcome;
    }

    /** Returns the markers to append to a partition's log. */
    List<TransactionMarker> markers(PartitionPlan partition) {
        return partition.log().open().stream()
                .filter(open -> of(partition, open) != Outcome.OPEN)
                .map(open -> TransactionMarker.resolving(
                        open.producerId(), open.epoch(), open.lastOffset(), of(partition, open) == Outcome.COMMIT))
                .toList();
    }

    private boolean hasMarker(long producerId, CommitEvidence.Marker marker) {
        return survivors.stream()
                .anyMatch(it -> marker.equals(it.commits().markers().get(producerId)));
    }
}
