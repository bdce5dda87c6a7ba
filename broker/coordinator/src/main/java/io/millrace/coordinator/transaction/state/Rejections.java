package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.TransactionError;
import java.util.Optional;

/** The replies with which the transaction coordinator rejects requests. */
public final class Rejections {
    private Rejections() {}

    /** Rejects a write by an identity that is not the current one. */
    static TransactionReply rejectStaleWrite(String id, ProducerIdentity producer, TransactionMetadata state) {
        Optional<Outcome> outcome = state.outcomeOf(producer);
        return outcome.isPresent() && state.isOwnedBy(producer)
                ? rejectEnded(id, outcome.get())
                : rejected(new TransactionError.TransactionFenced(id));
    }

    /** Rejects a request that contradicts the outcome of its transaction. */
    static TransactionReply rejectEnded(String id, Outcome outcome) {
        return rejected(
                switch (outcome) {
                    case COMMITTED ->
                        new TransactionError.InvalidTransactionState(id, "the transaction is already committed");
                    case ABORTED_BY_CLIENT ->
                        new TransactionError.TransactionAborted(id, TransactionError.TransactionAborted.Cause.CLIENT);
                    case ABORTED_BY_TIMEOUT ->
                        new TransactionError.TransactionAborted(id, TransactionError.TransactionAborted.Cause.TIMEOUT);
                    case ABORTED_BY_OPERATOR ->
                        new TransactionError.TransactionAborted(id, TransactionError.TransactionAborted.Cause.OPERATOR);
                    case ABORTED_BY_FENCING -> new TransactionError.TransactionFenced(id);
                    case OUTCOME_UNSPECIFIED, UNRECOGNIZED -> throw new IllegalArgumentException("unknown outcome");
                });
    }

    static TransactionReply invalid(String id, String problem) {
        return rejected(new TransactionError.InvalidTransactionState(id, problem));
    }

    public static TransactionReply rejected(ApiError error) {
        return TransactionReply.newBuilder()
                .setRejected(CommonMessages.encode(error))
                .build();
    }
}
