package io.millrace.client.internal.admin;

import io.millrace.client.admin.TransactionDescription;
import io.millrace.client.admin.TransactionDescription.State;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.TransactionState;
import java.time.Duration;
import java.util.List;

/** The conversions from the responses of {@code TransactionService} to the public types. */
final class TransactionResponses {
    private TransactionResponses() {}

    static TransactionDescription description(io.millrace.protocol.v1.TransactionDescription response) {
        return new TransactionDescription(
                response.getTransactionalId(),
                state(response.getState()),
                response.getProducerId(),
                response.getProducerEpoch(),
                Duration.ofMillis(Integer.toUnsignedLong(response.getTimeoutMillis())),
                Duration.ofMillis(response.getOpenMillis()),
                response.getPartitionsList().stream()
                        .map(partition -> new TopicPartition(partition.getTopic(), partition.getPartition()))
                        .toList(),
                List.copyOf(response.getGroupsList()),
                response.getCoordinator());
    }

    private static State state(TransactionState state) {
        return switch (state) {
            case TRANSACTION_STATE_EMPTY -> State.EMPTY;
            case TRANSACTION_STATE_ONGOING -> State.ONGOING;
            case TRANSACTION_STATE_PREPARE_COMMIT -> State.PREPARE_COMMIT;
            case TRANSACTION_STATE_PREPARE_ABORT -> State.PREPARE_ABORT;
            case TRANSACTION_STATE_COMPLETE_COMMIT -> State.COMPLETE_COMMIT;
            case TRANSACTION_STATE_COMPLETE_ABORT -> State.COMPLETE_ABORT;
            case TRANSACTION_STATE_UNSPECIFIED, UNRECOGNIZED -> State.UNKNOWN;
        };
    }
}
