package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.node.error.ApiError;
import java.util.Optional;

/** The replies with which the transaction coordinator rejects requests. */
public final class Rejections {
    private Rejections() {}

    /** Rejects a write by an identity that is not the current one. */
    static TransactionReply rejectStaleWrite(String id, ProducerIdentity producer, TransactionMetadata state) {
        Optional<Outcome> outcome = state.outcomeOf(producer);
        return outcome.isPresent() && state.isOwnedBy(producer)
                ? rejectEnded(id, outcome.get())
                : rejected(new ApiError.TransactionFenced(id));
    }

    /** Rejects a request that contradicts the outcome of its transaction. */
    static TransactionReply rejectEnded(String id, Outcome outcome) {
        return rejected(
                switch (outcome) {
                    case COMMITTED -> new ApiError.InvalidTransactionState(id, "the transaction is already committed");
                    case ABORTED_BY_CLIENT ->
                        new ApiError.TransactionAborted(id, ApiError.TransactionAborted.Cause.CLIENT);
                    case ABORTED_BY_TIMEOUT ->
                        new ApiError.TransactionAborted(id, ApiError.TransactionAborted.Cause.TIMEOUT);
                    case ABORTED_BY_OPERATOR ->
                        new ApiError.TransactionAborted(id, ApiError.TransactionAborted.Cause.OPERATOR);
                    case ABORTED_BY_FENCING -> new ApiError.TransactionFenced(id);
                    case OUTCOME_UNSPECIFIED, UNRECOGNIZED -> throw new IllegalArgumentException("unknown outcome");
                });
    }

    static TransactionReply invalid(String id, String problem) {
        return rejected(new ApiError.InvalidTransactionState(id, problem));
    }

    public static TransactionReply rejected(ApiError error) {
        return TransactionReply.newBuilder()
                .setRejected(CommonMessages.encode(error))
                .build();
    }
}
