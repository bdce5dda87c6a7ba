package io.millrace.errors;

import static io.millrace.common.net.ClientText.escape;
import static io.millrace.errors.ErrorDescription.error;

import com.google.rpc.Code;
import io.millrace.common.memory.MemoryPool;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.v1.ErrorReason;
import java.util.OptionalInt;

/** An error that requests of any kind can have. */
public sealed interface RequestError extends ApiError {
    @SerialName("invalid-request")
    record InvalidRequest(String field, String problem) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.INVALID_REQUEST, field + ": " + problem)
                    .with("field", field);
        }
    }

    /** The topic's settings do not allow the operation. */
    @SerialName("policy-violation")
    record PolicyViolation(String problem) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(Code.FAILED_PRECONDITION, ErrorReason.POLICY_VIOLATION, problem)
                    .with("problem", problem);
        }
    }

    /**
     * The operation may or may not have taken effect.
     *
     * @param partition empty for a change to the topic itself
     */
    @SerialName("outcome-unknown")
    record OutcomeUnknown(String topic, OptionalInt partition, String problem) implements RequestError {
        @Override
        public ErrorDescription describe() {
            ErrorDescription description = error(
                            Code.UNAVAILABLE, ErrorReason.OUTCOME_UNKNOWN, "the outcome is unknown: " + problem)
                    .with("topic", escape(topic))
                    .retry(RetryClass.IF_REPEATABLE);
            return partition.isPresent() ? description.with("partition", partition.getAsInt()) : description;
        }
    }

    /**
     * A resource limit has been reached.
     *
     * @param limit a human-readable name of the exhausted resource
     */
    @SerialName("overloaded")
    record Overloaded(String limit, long limitBytes) implements RequestError {
        /** Returns the error for memory that the account cannot get now, but may get when its requests complete. */
        public static Overloaded ofMemory(MemoryPool.Kind kind, String account) {
            String holder = account.equals(MemoryPool.EXEMPT) ? "the broker" : escape(account);
            return new Overloaded(
                    holder + " has no more memory for " + kind.name() + ": it holds " + kind.heldBy(account)
                            + " bytes, and its share of " + kind.pool().name() + " is " + kind.shareOf(account)
                            + ". Retry later, or give the brokers more heap",
                    kind.pool().limit());
        }

        @Override
        public ErrorDescription describe() {
            return error(Code.RESOURCE_EXHAUSTED, ErrorReason.OVERLOADED, limit)
                    .with("limit_bytes", limitBytes)
                    .retry(RetryClass.AFTER_OVERLOAD);
        }
    }

    @SerialName("request-timed-out")
    record RequestTimedOut() implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.DEADLINE_EXCEEDED,
                            ErrorReason.REQUEST_TIMED_OUT,
                            "the request timed out before it was sent to the partition's leader")
                    .retry(RetryClass.AFTER_OVERLOAD);
        }
    }

    /** The client of a {@code Consume} stream has neither committed nor read for its processing timeout. */
    @SerialName("consumer-stalled")
    record ConsumerStalled(int timeoutMillis) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.DEADLINE_EXCEEDED,
                            ErrorReason.REQUEST_TIMED_OUT,
                            "the consumer was removed from its group because it did not commit its records or read the"
                                    + " stream for " + timeoutMillis + " ms; commit more often, lower"
                                    + " max_uncommitted_records, or increase processing_timeout_millis")
                    .retry(RetryClass.AFTER_OVERLOAD);
        }
    }

    @SerialName("coordinator-unavailable")
    record CoordinatorUnavailable(String problem) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(Code.UNAVAILABLE, ErrorReason.COORDINATOR_UNAVAILABLE, problem)
                    .with("problem", problem)
                    .retry(RetryClass.AFTER_ELECTION);
        }
    }

    /**
     * The principal has used up its fair share of a capacity.
     *
     * @param needed what the principal would hold after the request
     * @param cause the error for the exhausted total, which determines the reason
     */
    @SerialName("fair-share-exceeded")
    record FairShareExceeded(String capacity, String principal, long needed, long share, ApiError cause)
            implements RequestError {
        /** Returns the error for an account that may not take this many more bytes. */
        public static FairShareExceeded ofMemory(MemoryPool.Kind kind, String account, long bytes, ApiError cause) {
            return new FairShareExceeded(
                    kind.name(), account, kind.heldBy(account) + bytes, kind.shareOf(account), cause);
        }

        @Override
        public ErrorDescription describe() {
            String advice = capacity.endsWith("_bytes")
                    ? ". Delete what is no longer needed, or give the brokers more heap"
                    : ". Delete or release what is no longer needed";
            String message = principal.isEmpty()
                    ? "the broker has no more " + capacity + ": it needs " + needed + ", and the limit is " + share
                    : escape(principal) + " has used up its fair share of " + capacity + ": it needs " + needed
                            + ", and may hold " + share + ", which is nine tenths of what the others leave";
            return cause.describe().withMessage(message + advice).with("capacity", capacity);
        }
    }

    /**
     * The principal has reached a quota.
     *
     * @param quota the name of the limit, as in {@code QuotaListing}
     */
    @SerialName("quota-exceeded")
    record QuotaExceeded(String quota, long limit, long retryMillis) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.QUOTA_EXCEEDED,
                            "the quota " + quota + " is exceeded; the limit is " + limit + " on each broker")
                    .with("quota", quota)
                    .with("limit", limit)
                    .retry(retryMillis == 0 ? RetryClass.NEVER : RetryClass.afterMillis(retryMillis));
        }
    }

    /** The owner of a topic has used up its storage quota. */
    @SerialName("storage-quota-exceeded")
    record StorageQuotaExceeded(String topic, String owner, long storedBytes, long limitBytes) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.STORAGE_QUOTA_EXCEEDED,
                            "cannot write to topic " + escape(topic) + ": its owner " + escape(owner) + " stores "
                                    + ByteSize.format(storedBytes) + " in all replicas, and its storage quota is "
                                    + ByteSize.format(limitBytes)
                                    + ". Delete records or topics, or raise the quota with 'millrace quota set --storage'")
                    .with("topic", escape(topic))
                    .with("limit_bytes", limitBytes);
        }
    }

    @SerialName("internal-server-error")
    record InternalServerError(String incident) implements RequestError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INTERNAL,
                            ErrorReason.INTERNAL_ERROR,
                            "internal broker error; search the broker's log for incident " + incident)
                    .with("incident", incident);
        }
    }
}
