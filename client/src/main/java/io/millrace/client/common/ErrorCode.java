package io.millrace.client.common;

/**
 * The machine-readable cause of a {@link MillraceException}. Most codes come from the broker and correspond to {@code
 * millrace.v1.ErrorReason} in the protocol. The codes from {@link #CONNECTION_FAILED} on are raised by the client.
 * "Metadata" lists the usual keys of {@link MillraceException#metadata()}; a key can be absent.
 */
public enum ErrorCode {
    /** The topic does not exist. Metadata: {@code topic}. */
    UNKNOWN_TOPIC(Effect.REFUSED),
    /** The topic has no such partition. Metadata: {@code topic}, {@code partition}, {@code partitions}. */
    UNKNOWN_PARTITION(Effect.REFUSED),
    /**
     * The offset is outside the partition's readable range. Metadata: {@code offset}, {@code earliest_offset},
     * {@code latest_offset}.
     */
    OFFSET_OUT_OF_RANGE(Effect.REFUSED),
    /** A record or a whole request exceeds a size limit. Metadata: {@code size_bytes}, {@code limit_bytes}. */
    MESSAGE_TOO_LARGE(Effect.REFUSED),
    /** The produce request has no records. */
    EMPTY_BATCH(Effect.REFUSED),
    /** A record batch is malformed or fails its CRC check. Metadata: {@code problem}, {@code position}. */
    CORRUPT_BATCH(Effect.REFUSED),
    /** The consumer's filter cannot be evaluated on the next record. Change the filter, or seek past the offset. */
    FILTER_FAILED(Effect.REFUSED),
    /** A field of the request is invalid, and no more specific code applies. Metadata: {@code field}. */
    INVALID_REQUEST(Effect.REFUSED),
    /** The topic name is invalid. Metadata: {@code topic}. */
    INVALID_TOPIC_NAME(Effect.REFUSED),
    /** The partition count is out of range. Metadata: {@code partitions}, {@code limit}. */
    INVALID_PARTITIONS(Effect.REFUSED),
    /**
     * The replication factor is out of range or exceeds the number of brokers. Metadata: {@code replication_factor},
     * {@code brokers}.
     */
    INVALID_REPLICATION_FACTOR(Effect.REFUSED),
    /** A topic with this name already exists. Metadata: {@code topic}. */
    TOPIC_ALREADY_EXISTS(Effect.REFUSED),
    /**
     * The partition has no state for this idempotent producer, for example because the state has expired. Metadata:
     * {@code topic}, {@code partition}, {@code producer_id}.
     */
    UNKNOWN_PRODUCER(Effect.REFUSED),
    /**
     * The producer has already used a higher epoch in this partition. Metadata: {@code topic}, {@code partition},
     * {@code producer_id}, {@code epoch}, {@code current_epoch}. For a transactional producer: another producer has
     * taken over the transactional id. Metadata: {@code transactional_id}.
     */
    PRODUCER_FENCED(Effect.REFUSED),
    /**
     * The batch does not have the sequence number that the partition expects. Metadata: {@code topic},
     * {@code partition}, {@code producer_id}, {@code sequence}, {@code expected_sequence}.
     */
    OUT_OF_ORDER_SEQUENCE(Effect.REFUSED),
    /**
     * The batch was already written, but too many batches have followed it for its offset to be known. Metadata:
     * {@code topic}, {@code partition}, {@code producer_id}, {@code sequence}.
     */
    DUPLICATE_TOO_OLD(Effect.FAULT),
    /**
     * The topic's {@code compression.types} setting does not allow the batch's codec. Metadata: {@code compression},
     * {@code allowed}.
     */
    COMPRESSION_NOT_ALLOWED(Effect.REFUSED),
    /** No broker with this id is registered. Metadata: {@code broker}. */
    UNKNOWN_BROKER(Effect.REFUSED),
    /** The broker that the request is about did not respond. Metadata: {@code broker}. */
    BROKER_UNREACHABLE(Effect.NOT_APPLIED),
    /**
     * The leadership transfer failed, and the current leader remains. Metadata: {@code topic}, {@code partition},
     * {@code broker}, {@code problem}.
     */
    LEADER_NOT_TRANSFERRED(Effect.REFUSED),
    /** The reassignment is not possible in the cluster's current state. Metadata: {@code problem}. */
    REASSIGNMENT_REFUSED(Effect.REFUSED),
    /**
     * The metadata voters cannot be changed now, for example because the quorum would be lost. Metadata:
     * {@code problem}.
     */
    VOTER_CHANGE_REFUSED(Effect.REFUSED),
    /** The topic's settings do not allow the operation. Metadata: {@code problem}. */
    POLICY_VIOLATION(Effect.REFUSED),
    /** The address belongs to a broker of another cluster. The client tries the other brokers of its own cluster. */
    INCONSISTENT_CLUSTER_ID(Effect.NOT_APPLIED),
    /** The broker denied the operation. Metadata: {@code operation}, {@code resource_type}, {@code resource}. */
    NOT_AUTHORIZED(Effect.REFUSED),
    /** The credentials are missing or invalid. A wrong password and an unknown user get the same error. */
    NOT_AUTHENTICATED(Effect.REFUSED),
    /** The credentials of an open connection are no longer valid. The client reconnects with its current ones. */
    SESSION_EXPIRED(Effect.NOT_APPLIED),
    /**
     * The broker cannot check the credentials now, or the client's token supplier has failed. Metadata:
     * {@code problem}.
     */
    AUTHENTICATION_UNAVAILABLE(Effect.NOT_APPLIED),
    /** The operation requires {@code millrace.security.enabled}. */
    SECURITY_DISABLED(Effect.REFUSED),
    /**
     * The principal has reached its connection quota, or its rate quota would delay the request beyond the deadline.
     * Metadata: {@code quota}, {@code limit}.
     */
    QUOTA_EXCEEDED(Effect.NOT_APPLIED),
    /** The topic's owner has used up its storage quota. Metadata: {@code topic}, {@code limit_bytes}. */
    STORAGE_QUOTA_EXCEEDED(Effect.REFUSED),
    /**
     * The partition has no leader, because an election is in progress or a majority of its replicas is down. Metadata:
     * {@code topic}, {@code partition}.
     */
    NO_LEADER(Effect.NOT_APPLIED),
    /**
     * The leader failed or the deadline expired after the request was proposed. The request may still be committed.
     * Metadata: {@code topic}, {@code partition}.
     */
    OUTCOME_UNKNOWN(Effect.UNKNOWN),
    /** A queue or memory limit on the broker has been reached. Metadata: {@code limit_bytes}. */
    OVERLOADED(Effect.NOT_APPLIED),
    /** The controller or a majority of the metadata quorum could not be reached in time. */
    CONTROLLER_UNAVAILABLE(Effect.NOT_APPLIED),
    /** The broker has not loaded the cluster metadata yet, or is shutting down. */
    BROKER_NOT_READY(Effect.NOT_APPLIED),
    /**
     * Free disk space on the partition's leader is below {@code millrace.disk-reserve}. Metadata: {@code topic},
     * {@code partition}.
     */
    DISK_FULL(Effect.NOT_APPLIED),
    /**
     * The partition has fewer in-sync replicas than the topic's {@code min.insync.replicas} setting requires. Metadata:
     * {@code topic}, {@code partition}, {@code in_sync}, {@code required}.
     */
    NOT_ENOUGH_REPLICAS(Effect.NOT_APPLIED),
    /**
     * The leader's replica has failed, for example on a disk error, and no other replica took over in time. Metadata:
     * {@code topic}, {@code partition}, {@code problem}.
     */
    REPLICA_FAILED(Effect.FAULT),
    /** The deadline expired on the broker before the request was proposed. Nothing was written. */
    REQUEST_TIMED_OUT(Effect.NOT_APPLIED),
    /**
     * An unexpected error occurred in the broker or the client, or a record handler threw an exception. For a broker
     * error, search the broker's log for the id in the metadata key {@code incident}.
     */
    INTERNAL_ERROR(Effect.FAULT),
    /** The consumer group does not exist. Metadata: {@code group}. */
    UNKNOWN_GROUP(Effect.REFUSED),
    /**
     * The member is not in the group, for example because its session expired. It has lost its partitions. Metadata:
     * {@code group}, {@code member_id}.
     */
    UNKNOWN_MEMBER(Effect.REFUSED),
    /**
     * The member's epoch is stale, so the member must join again. Metadata: {@code group}, {@code member_id},
     * {@code member_epoch}, {@code current_epoch}.
     */
    FENCED_MEMBER_EPOCH(Effect.REFUSED),
    /**
     * Another member of the group uses this instance id, until it leaves or its session expires. Metadata:
     * {@code group}, {@code instance_id}, {@code member_id}.
     */
    INSTANCE_ID_IN_USE(Effect.REFUSED),
    /** The operation requires a group without members. Metadata: {@code group}, {@code members}. */
    GROUP_NOT_EMPTY(Effect.REFUSED),
    /**
     * The member does not own the partition. Metadata: {@code group}, {@code member_id}, {@code topic},
     * {@code partition}.
     */
    PARTITION_NOT_OWNED(Effect.REFUSED),
    /**
     * The offset to commit is beyond the end of the partition. Metadata: {@code topic}, {@code partition},
     * {@code offset}, {@code latest_offset}.
     */
    OFFSET_BEYOND_LOG_END(Effect.REFUSED),
    /** The group's coordinator is unreachable or failing over. Metadata: {@code problem}. */
    COORDINATOR_UNAVAILABLE(Effect.NOT_APPLIED),
    /** The group has reached its member limit. Metadata: {@code group}, {@code limit}. */
    GROUP_FULL(Effect.REFUSED),
    /** The coordinator has reached its group limit. Delete unused groups. Metadata: {@code group}, {@code limit}. */
    TOO_MANY_GROUPS(Effect.REFUSED),
    /** The consumer no longer holds the lease of a queue message. The message may be delivered again. */
    LEASE_EXPIRED(Effect.REFUSED),
    /** The user does not exist. Metadata: {@code user}. */
    UNKNOWN_USER(Effect.REFUSED),
    /** A user with this name already exists. Metadata: {@code user}. */
    USER_ALREADY_EXISTS(Effect.REFUSED),
    /** The change would leave no super user. Metadata: {@code user}. */
    LAST_SUPER_USER(Effect.REFUSED),
    /**
     * The transaction was aborted, and none of its records or offsets will become visible. Metadata:
     * {@code transactional_id}, {@code cause}.
     */
    TRANSACTION_ABORTED(Effect.REFUSED),
    /** The transaction's state does not allow the request. Metadata: {@code transactional_id}, {@code problem}. */
    INVALID_TRANSACTION_STATE(Effect.REFUSED),
    /** The transactional id was never used or has expired. Metadata: {@code transactional_id}. */
    UNKNOWN_TRANSACTIONAL_ID(Effect.REFUSED),
    /** The previous transaction is still being completed. Metadata: {@code transactional_id}. */
    CONCURRENT_TRANSACTIONS(Effect.NOT_APPLIED),
    /** A limit on transactions has been reached. Metadata: {@code limit_name}, {@code limit}. */
    TRANSACTION_LIMIT_REACHED(Effect.REFUSED),
    /** An open transaction has an offset for one of the partitions. Metadata: {@code group}. */
    UNSTABLE_OFFSETS(Effect.NOT_APPLIED),
    /** The scheduled message never existed, or finished so long ago that its outcome is no longer known. */
    UNKNOWN_SCHEDULED_MESSAGE(Effect.REFUSED),
    /** The number of pending messages has reached the broker setting {@code millrace.scheduler.max-pending}. */
    TOO_MANY_SCHEDULED_MESSAGES(Effect.NOT_APPLIED),
    /** The route does not exist. Metadata: {@code route}. */
    UNKNOWN_ROUTE(Effect.REFUSED),
    /** A route with this name has other topics or another filter. Metadata: {@code route}. */
    ROUTE_ALREADY_EXISTS(Effect.REFUSED),
    /**
     * The records are only in the object store, which has failed or is too slow. Metadata: {@code topic},
     * {@code partition}, {@code problem}.
     */
    REMOTE_STORAGE_UNAVAILABLE(Effect.NOT_APPLIED),
    /**
     * An object of a tiered topic is missing or corrupt. Metadata: {@code topic}, {@code partition}, and
     * {@code problem}, which names the object.
     */
    REMOTE_OBJECT_DAMAGED(Effect.REFUSED),
    /** The schema registry has refused the request. Metadata: {@code code}, as in Confluent's Schema Registry. */
    SCHEMA_ERROR(Effect.REFUSED),
    /** The cluster is read-only. Metadata: {@code primary_cluster_id}, {@code primary_address}. */
    NOT_PRIMARY(Effect.REFUSED),
    /** Another copier or command has changed the role of a standby cluster. Metadata: {@code role_version}. */
    ROLE_CHANGED(Effect.REFUSED),

    /**
     * The client could not connect, so the request was not sent. Metadata: {@code address}. If any broker can serve the
     * request, and one returned a retriable error in an earlier attempt, the call fails with that error instead.
     */
    CONNECTION_FAILED(Effect.NOT_APPLIED),
    /**
     * The TLS handshake with every known broker failed for a reason that a retry cannot fix. Metadata: {@code address},
     * and {@code problem}, which is {@code untrusted_certificate}, {@code expired_certificate}, {@code wrong_host},
     * {@code client_certificate_rejected}, {@code handshake_rejected}, {@code tls_required} or
     * {@code tls_not_supported}.
     */
    TLS_HANDSHAKE_FAILED(Effect.REFUSED),
    /** The connection broke after the request was sent and before the response arrived. Metadata: {@code address}. */
    CONNECTION_LOST(Effect.UNKNOWN),
    /** The request was sent, but no response arrived before the timeout. Metadata: {@code address}. */
    NO_RESPONSE(Effect.UNKNOWN),
    /**
     * The peer uses another protocol, or a protocol version that this client does not support. Metadata:
     * {@code address}.
     */
    PROTOCOL_MISMATCH(Effect.FAULT),
    /** The producer's buffer stayed full for {@code ProducerSettings.blockMax}. Metadata: {@code limit_bytes}. */
    BUFFER_FULL(Effect.REFUSED),
    /**
     * The record was not written because another record of its atomic batch is invalid. Metadata: {@code record_index}.
     */
    BATCH_ABORTED(Effect.REFUSED),
    /**
     * The transaction cannot commit because one of its operations has failed, and must be aborted. The exception's
     * cause is that failure. Metadata: {@code transactional_id}.
     */
    TRANSACTION_ABORTABLE(Effect.REFUSED),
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
     * @return true for connection errors, failed TLS handshakes, timeouts and a broker of another cluster
     */
    public boolean isConnectionError() {
        return this == CONNECTION_FAILED
                || this == TLS_HANDSHAKE_FAILED
                || this == CONNECTION_LOST
                || this == NO_RESPONSE
                || this == INCONSISTENT_CLUSTER_ID;
    }
}
