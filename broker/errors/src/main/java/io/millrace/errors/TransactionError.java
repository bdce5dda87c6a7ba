package io.millrace.errors;

import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.quote;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.v1.ErrorReason;

/** An error of a transaction or a transactional id. */
public sealed interface TransactionError extends ApiError {
    /** Another producer has taken over the transactional id. The request was not applied. */
    @SerialName("transaction-fenced")
    record TransactionFenced(String transactionalId) implements TransactionError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                    transactionalId,
                    Code.FAILED_PRECONDITION,
                    ErrorReason.PRODUCER_FENCED,
                    "the producer epoch is no longer current; another producer has taken over the id, or the request"
                            + " belongs to an earlier transaction");
        }
    }

    /** The transaction is known to be aborted. */
    @SerialName("transaction-aborted")
    record TransactionAborted(String transactionalId, Cause cause) implements TransactionError {
        public enum Cause {
            CLIENT,
            TIMEOUT,
            OPERATOR
        }

        @Override
        public ErrorDescription describe() {
            String origin = switch (cause) {
                case CLIENT -> "its producer";
                case TIMEOUT -> "its timeout; commit sooner, or increase the timeout";
                case OPERATOR -> "an operator";
            };
            return transactionError(
                            transactionalId,
                            Code.ABORTED,
                            ErrorReason.TRANSACTION_ABORTED,
                            "the transaction was aborted by " + origin)
                    .with("cause", cause.name());
        }
    }

    @SerialName("invalid-transaction-state")
    record InvalidTransactionState(String transactionalId, String problem) implements TransactionError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                            transactionalId, Code.FAILED_PRECONDITION, ErrorReason.INVALID_TRANSACTION_STATE, problem)
                    .with("problem", problem);
        }
    }

    @SerialName("unknown-transactional-id")
    record UnknownTransactionalId(String transactionalId) implements TransactionError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                    transactionalId,
                    Code.NOT_FOUND,
                    ErrorReason.UNKNOWN_TRANSACTIONAL_ID,
                    "the id was never used or has expired");
        }
    }

    /** The previous transaction of the transactional id is still being completed. */
    @SerialName("concurrent-transactions")
    record ConcurrentTransactions(String transactionalId) implements TransactionError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                            transactionalId,
                            Code.UNAVAILABLE,
                            ErrorReason.CONCURRENT_TRANSACTIONS,
                            "the previous transaction is still being completed; retry the request")
                    .retry(RetryClass.AFTER_TRANSACTION);
        }
    }

    /** @param limitName what is limited, such as "partitions in a transaction" */
    @SerialName("transaction-limit-reached")
    record TransactionLimitReached(String limitName, long limit) implements TransactionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TRANSACTION_LIMIT_REACHED,
                            "too many " + limitName + "; the limit is " + limit)
                    .with("limit_name", limitName)
                    .with("limit", limit);
        }
    }

    /** @param id empty if a partition has rejected a batch, which does not contain the id */
    private static ErrorDescription transactionError(String id, Code code, ErrorReason reason, String problem) {
        String message = id.isEmpty() ? problem : "transactional id " + quote(id) + ": " + problem;
        return error(code, reason, message).with("transactional_id", id);
    }
}
