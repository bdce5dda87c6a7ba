package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.runtime.Effect;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.TransactionMarker;
import java.util.Optional;
import java.util.function.LongFunction;

/** An effect of the transaction coordinator. */
public sealed interface TransactionEffect extends Effect {
    /** Returns the command to handle when the effect has succeeded. */
    Optional<TransactionCommand> result();

    /** Writes a marker to a partition. It also succeeds if the topic has been deleted. */
    record PartitionMarker(String id, PartitionKey partition, TransactionMarker marker, String tenant)
            implements TransactionEffect {
        @Override
        public Optional<TransactionCommand> result() {
            return written(id, marker, Participants.ofPartition(partition));
        }

        @Override
        public int recordCount() {
            return 1;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            String topic = topicNames.apply(partition.topicId());
            return describeMarker(id, marker, topic, topic + "-" + partition.partition());
        }
    }

    /** Commits or discards a group's pending offsets. */
    record GroupMarker(String id, String group, TransactionMarker marker, String tenant) implements TransactionEffect {
        @Override
        public Optional<TransactionCommand> result() {
            return written(id, marker, Participants.ofGroup(group));
        }

        @Override
        public int recordCount() {
            return 1;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            return describeMarker(id, marker, TopicName.GROUPS, "group " + group);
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

    private static Description describeMarker(String id, TransactionMarker marker, String topic, String target) {
        String source = (marker.commit() ? "commit" : "abort") + " of producer " + marker.producerId();
        return new Description("transaction-marker", id, topic, source, target);
    }
}
