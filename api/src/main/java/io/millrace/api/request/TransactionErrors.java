package io.millrace.api.request;

import static io.millrace.api.request.ErrorDescriptions.description;
import static io.millrace.partition.net.ClientText.escape;

import com.google.rpc.Code;
import io.millrace.api.request.ErrorDescriptions.ErrorDescription;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.v1.ErrorReason;
import java.time.Duration;
import java.util.Optional;

/** The part of {@link ErrorDescriptions} that covers transactions. */
final class TransactionErrors {
    /** The approximate time to write a transaction's markers. */
    private static final Duration COMPLETION_RETRY_DELAY = Duration.ofMillis(20);

    private TransactionErrors() {}

    /** Returns empty if the error is not about a transaction. */
    static Optional<ErrorDescription> describe(ApiError apiError) {
        if (apiError instanceof ApiError.TransactionFenced f) {
            return Optional.of(about(
                    f.transactionalId(),
                    Code.FAILED_PRECONDITION,
                    ErrorReason.PRODUCER_FENCED,
                    "the producer epoch is no longer current; another producer has taken over the id, or the request"
                            + " belongs to an earlier transaction"));
        } else if (apiError instanceof ApiError.TransactionAborted f) {
            return Optional.of(about(f.transactionalId(), Code.ABORTED, ErrorReason.TRANSACTION_ABORTED, aborted(f))
                    .with("cause", f.cause().name()));
        } else if (apiError instanceof ApiError.InvalidTransactionState f) {
            return Optional.of(about(
                            f.transactionalId(),
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INVALID_TRANSACTION_STATE,
                            f.problem())
                    .with("problem", f.problem()));
        } else if (apiError instanceof ApiError.UnknownTransactionalId f) {
            return Optional.of(about(
                    f.transactionalId(),
                    Code.NOT_FOUND,
                    ErrorReason.UNKNOWN_TRANSACTIONAL_ID,
                    "the id was never used or has expired"));
        } else if (apiError instanceof ApiError.ConcurrentTransactions f) {
            return Optional.of(about(
                            f.transactionalId(),
                            Code.UNAVAILABLE,
                            ErrorReason.CONCURRENT_TRANSACTIONS,
                            "the previous transaction is still being completed; retry the request")
                    .retryAfter(COMPLETION_RETRY_DELAY));
        } else if (apiError instanceof ApiError.TransactionLimitReached f) {
            return Optional.of(description(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TRANSACTION_LIMIT_REACHED,
                            "too many " + f.limitName() + "; the limit is " + f.limit())
                    .with("limit_name", f.limitName())
                    .with("limit", f.limit()));
        } else if (apiError instanceof ApiError.UnstableOffsets f) {
            return Optional.of(description(
                            Code.UNAVAILABLE,
                            ErrorReason.UNSTABLE_OFFSETS,
                            "an open transaction has offsets for group '" + escape(f.group())
                                    + "'; retry when it has ended")
                    .with("group", escape(f.group()))
                    .retryAfter(COMPLETION_RETRY_DELAY));
        }
        return Optional.empty();
    }

    private static String aborted(ApiError.TransactionAborted error) {
        return switch (error.cause()) {
            case CLIENT -> "the transaction was aborted by its producer";
            case TIMEOUT -> "the transaction was aborted by its timeout; commit sooner, or increase the timeout";
            case OPERATOR -> "the transaction was aborted by an operator";
        };
    }

    /** @param id empty if a partition has rejected a batch, which does not contain the id */
    private static ErrorDescription about(String id, Code code, ErrorReason reason, String problem) {
        String message = id.isEmpty() ? problem : "transactional id '" + escape(id) + "': " + problem;
        return description(code, reason, message).with("transactional_id", id);
    }
}
