package io.millrace.broker.coordinator.transaction.state;

import io.millrace.broker.coordinator.runtime.Effect;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.protocol.record.TransactionMarker;
import java.util.Optional;

/** An effect of the transaction coordinator. */
public sealed interface TransactionEffect extends Effect {
    /** Returns the command to handle when the effect has succeeded. */
    Optional<TransactionCommand> result();

    /** Writes a marker to a partition. It also succeeds if the topic has been deleted. */
    record PartitionMarker(String id, PartitionKey partition, TransactionMarker marker) implements TransactionEffect {
        @Override
        public Optional<TransactionCommand> result() {
            return written(id, marker, Participants.ofPartition(partition));
        }
    }

    /** Commits or discards a group's pending offsets. */
    record GroupMarker(String id, String group, TransactionMarker marker) implements TransactionEffect {
        @Override
        public Optional<TransactionCommand> result() {
            return written(id, marker, Participants.ofGroup(group));
        }
    }

    /** Counts a decided transaction in the metrics. */
    record CountOutcome(TransactionOutcome outcome) implements TransactionEffect {
        @Override
        public Optional<TransactionCommand> result() {
            return Optional.empty();
        }
    }

    private static Optional<TransactionCommand> written(String id, TransactionMarker marker, Participants done) {
        return Optional.of(
                new TransactionCommand.MarkerWritten(id, marker.producerId(), marker.transactionNumber(), done));
    }
}
