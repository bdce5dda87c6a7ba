package io.millrace.client.common;

/**
 * The machine-readable cause of a {@link MillraceException}. Most codes come from the broker;
 * {@code millrace.v1.ErrorReason} documents them and their metadata. The codes from {@link #CONNECTION_FAILED} on are
 * raised by the client.
 */
public enum ErrorCode {
    UNKNOWN_TOPIC(Effect.REFUSED),
    UNKNOWN_PARTITION(Effect.REFUSED),
    OFFSET_OUT_OF_RANGE(Effect.REFUSED),
    MESSAGE_TOO_LARGE(Effect.REFUSED),
    EMPTY_BATCH(Effect.REFUSED),
    CORRUPT_BATCH(Effect.REFUSED),
    INVALID_REQUEST(Effect.REFUSED),
    INVALID_TOPIC_NAME(Effect.REFUSED),
    INVALID_PARTITIONS(Effect.REFUSED),
    INVALID_REPLICATION_FACTOR(Effect.REFUSED),
    TOPIC_ALREADY_EXISTS(Effect.REFUSED),
    UNKNOWN_PRODUCER(Effect.REFUSED),
    PRODUCER_FENCED(Effect.REFUSED),
    OUT_OF_ORDER_SEQUENCE(Effect.REFUSED),
    DUPLICATE_TOO_OLD(Effect.FAULT),
    COMPRESSION_NOT_ALLOWED(Effect.REFUSED),
    UNKNOWN_BROKER(Effect.REFUSED),
    LEADER_NOT_TRANSFERRED(Effect.REFUSED),
    REASSIGNMENT_REFUSED(Effect.REFUSED),
    VOTER_CHANGE_REFUSED(Effect.REFUSED),
    /** The address belongs to a broker of another cluster. The client tries the other brokers of its own cluster. */
    INCONSISTENT_CLUSTER_ID(Effect.NOT_APPLIED),
    NO_LEADER(Effect.NOT_APPLIED),
    OUTCOME_UNKNOWN(Effect.UNKNOWN),
    OVERLOADED(Effect.NOT_APPLIED),
    CONTROLLER_UNAVAILABLE(Effect.NOT_APPLIED),
    BROKER_NOT_READY(Effect.NOT_APPLIED),
    DISK_FULL(Effect.NOT_APPLIED),
    NOT_ENOUGH_REPLICAS(Effect.NOT_APPLIED),
    REPLICA_FAILED(Effect.FAULT),
    REQUEST_TIMED_OUT(Effect.NOT_APPLIED),
    INTERNAL_ERROR(Effect.FAULT),
    UNKNOWN_GROUP(Effect.REFUSED),
    UNKNOWN_MEMBER(Effect.REFUSED),
    FENCED_MEMBER_EPOCH(Effect.REFUSED),
    INSTANCE_ID_IN_USE(Effect.REFUSED),
    GROUP_NOT_EMPTY(Effect.REFUSED),
    PARTITION_NOT_OWNED(Effect.REFUSED),
    OFFSET_BEYOND_LOG_END(Effect.REFUSED),
    COORDINATOR_UNAVAILABLE(Effect.NOT_APPLIED),
    GROUP_FULL(Effect.REFUSED),
    TOO_MANY_GROUPS(Effect.REFUSED),

    /** The client could not connect, so the request was not sent. Metadata: {@code address}. */
    CONNECTION_FAILED(Effect.NOT_APPLIED),
    /** The connection broke after the request was sent and before the response arrived. Metadata: {@code address}. */
    CONNECTION_LOST(Effect.UNKNOWN),
    /** The request was sent, but no response arrived before the timeout. Metadata: {@code address}. */
    NO_RESPONSE(Effect.UNKNOWN),
    /**
     * The peer uses another protocol, or a protocol version that this client does not support. Metadata:
     * {@code address}.
     */
    PROTOCOL_MISMATCH(Effect.FAULT),
    /** The producer's buffer stayed full for {@link ProducerSettings#blockMax}. Metadata: {@code limit_bytes}. */
    BUFFER_FULL(Effect.REFUSED),
    /**
     * The record was not written because another record of its atomic batch is invalid. Metadata: {@code record_index}.
     */
    BATCH_ABORTED(Effect.REFUSED),
    /** The library of a compression codec cannot be loaded in this process. The records themselves are intact. */
    COMPRESSION_UNAVAILABLE(Effect.REFUSED),
    /** The client or the producer was closed before the operation completed. */
    CLOSED(Effect.REFUSED),
    /** The calling thread was interrupted while waiting. The operation itself may still complete. */
    INTERRUPTED(Effect.FAULT);

    /** What an error implies about the request. */
    private enum Effect {
        /** The request was definitely not applied, and a retry may succeed. */
        NOT_APPLIED,
        /** The outcome is unknown. A retry may succeed, but may apply the request twice. */
        UNKNOWN,
        /** The request was definitely not applied, and cannot succeed unchanged. */
        REFUSED,
        /** The outcome is unknown, and a retry will not help. */
        FAULT
    }

    private final Effect effect;

    ErrorCode(Effect effect) {
        this.effect = effect;
    }

    /**
     * Returns whether the same request may succeed later.
     *
     * @return true if the error is transient
     */
    public boolean isRetriable() {
        return effect == Effect.NOT_APPLIED || effect == Effect.UNKNOWN;
    }

    /**
     * Returns whether the request may have been applied despite the error.
     *
     * @return true if the outcome is unknown, false if this error implies that the request was not applied
     */
    public boolean isOutcomeUnknown() {
        return effect == Effect.UNKNOWN || effect == Effect.FAULT;
    }

    /**
     * Returns whether the error concerns one broker or the connection to it, so that another broker may succeed.
     *
     * @return true for connection errors, timeouts and a broker of another cluster
     */
    public boolean isConnectionError() {
        return this == CONNECTION_FAILED
                || this == CONNECTION_LOST
                || this == NO_RESPONSE
                || this == INCONSISTENT_CLUSTER_ID;
    }
}
