package io.millrace.broker.listener.kafka.request;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.protocol.security.Resource;
import io.millrace.shaded.kafka.common.protocol.Errors;

/**
 * The default mapping from API errors to Kafka's error codes. Every temporary failure and every unknown outcome maps to
 * a retriable code (KAFKA-14034). Clients expect only certain codes in each response, so a handler overrides the
 * mapping where Kafka returns another code, as for fetches and coordinators.
 */
public final class KafkaErrors {
    private KafkaErrors() {}

    public static Errors of(ApiError error) {
        if (error instanceof SecurityError.NotAuthorized denied) {
            return switch (Resource.Type.valueOf(denied.resourceType())) {
                case TOPIC -> Errors.TOPIC_AUTHORIZATION_FAILED;
                case GROUP -> Errors.GROUP_AUTHORIZATION_FAILED;
                case CLUSTER, DELEGATION_TOKEN, USER, SUBJECT -> Errors.CLUSTER_AUTHORIZATION_FAILED;
                case TRANSACTIONAL_ID -> Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
            };
        }
        return switch (error.reason()) {
            case UNKNOWN_TOPIC, UNKNOWN_PARTITION -> Errors.UNKNOWN_TOPIC_OR_PARTITION;
            case OFFSET_OUT_OF_RANGE, OFFSET_BEYOND_LOG_END -> Errors.OFFSET_OUT_OF_RANGE;
            case MESSAGE_TOO_LARGE -> Errors.MESSAGE_TOO_LARGE;
            case EMPTY_BATCH -> Errors.INVALID_RECORD;
            case CORRUPT_BATCH -> Errors.CORRUPT_MESSAGE;
            case COMPRESSION_NOT_ALLOWED -> Errors.UNSUPPORTED_COMPRESSION_TYPE;
            case INVALID_REQUEST, FILTER_FAILED, VOTER_CHANGE_REFUSED -> Errors.INVALID_REQUEST;
            case INVALID_TOPIC_NAME -> Errors.INVALID_TOPIC_EXCEPTION;
            case INVALID_PARTITIONS -> Errors.INVALID_PARTITIONS;
            case INVALID_REPLICATION_FACTOR -> Errors.INVALID_REPLICATION_FACTOR;
            case TOPIC_ALREADY_EXISTS -> Errors.TOPIC_ALREADY_EXISTS;
            case UNKNOWN_PRODUCER -> Errors.UNKNOWN_PRODUCER_ID;
            case PRODUCER_FENCED -> Errors.INVALID_PRODUCER_EPOCH;
            case OUT_OF_ORDER_SEQUENCE -> Errors.OUT_OF_ORDER_SEQUENCE_NUMBER;
            case DUPLICATE_TOO_OLD -> Errors.DUPLICATE_SEQUENCE_NUMBER;
            case UNKNOWN_BROKER, REASSIGNMENT_REFUSED -> Errors.INVALID_REPLICA_ASSIGNMENT;
            case BROKER_UNREACHABLE -> Errors.BROKER_NOT_AVAILABLE;
            case LEADER_NOT_TRANSFERRED -> Errors.PREFERRED_LEADER_NOT_AVAILABLE;
            case NO_LEADER -> Errors.NOT_LEADER_OR_FOLLOWER;
            case REPLICA_FAILED, DISK_FULL, REMOTE_STORAGE_UNAVAILABLE -> Errors.KAFKA_STORAGE_ERROR;
            case NOT_ENOUGH_REPLICAS -> Errors.NOT_ENOUGH_REPLICAS;
            // After an expired session, the retry closes the connection, and the client authenticates again.
            case OUTCOME_UNKNOWN,
                    REQUEST_TIMED_OUT,
                    OVERLOADED,
                    QUOTA_EXCEEDED,
                    CONTROLLER_UNAVAILABLE,
                    BROKER_NOT_READY,
                    SESSION_EXPIRED,
                    AUTHENTICATION_UNAVAILABLE -> Errors.REQUEST_TIMED_OUT;
            case INCONSISTENT_CLUSTER_ID -> Errors.INCONSISTENT_CLUSTER_ID;
            case NOT_AUTHORIZED -> Errors.CLUSTER_AUTHORIZATION_FAILED;
            case NOT_AUTHENTICATED -> Errors.SASL_AUTHENTICATION_FAILED;
            case SECURITY_DISABLED -> Errors.SECURITY_DISABLED;
            case UNKNOWN_GROUP -> Errors.GROUP_ID_NOT_FOUND;
            case UNKNOWN_MEMBER -> Errors.UNKNOWN_MEMBER_ID;
            case FENCED_MEMBER_EPOCH -> Errors.FENCED_MEMBER_EPOCH;
            case INSTANCE_ID_IN_USE -> Errors.UNRELEASED_INSTANCE_ID;
            case LEASE_EXPIRED -> Errors.INVALID_RECORD_STATE;
            case GROUP_NOT_EMPTY -> Errors.NON_EMPTY_GROUP;
            case PARTITION_NOT_OWNED -> Errors.STALE_MEMBER_EPOCH;
            case COORDINATOR_UNAVAILABLE -> Errors.COORDINATOR_NOT_AVAILABLE;
            case TRANSACTION_ABORTED, INVALID_TRANSACTION_STATE -> Errors.INVALID_TXN_STATE;
            case UNKNOWN_TRANSACTIONAL_ID -> Errors.INVALID_PRODUCER_ID_MAPPING;
            case CONCURRENT_TRANSACTIONS -> Errors.CONCURRENT_TRANSACTIONS;
            case TRANSACTION_LIMIT_REACHED -> Errors.POLICY_VIOLATION;
            case UNSTABLE_OFFSETS -> Errors.UNSTABLE_OFFSET_COMMIT;
            case UNKNOWN_SCHEDULED_MESSAGE, TOO_MANY_SCHEDULED_MESSAGES -> Errors.INVALID_REQUEST;
            case GROUP_FULL -> Errors.GROUP_MAX_SIZE_REACHED;
            case UNKNOWN_ROUTE, ROUTE_ALREADY_EXISTS, SCHEMA_ERROR -> Errors.INVALID_REQUEST;
            case UNKNOWN_USER -> Errors.RESOURCE_NOT_FOUND;
            case USER_ALREADY_EXISTS -> Errors.DUPLICATE_RESOURCE;
            case LAST_SUPER_USER,
                    NOT_PRIMARY,
                    ROLE_CHANGED,
                    POLICY_VIOLATION,
                    STORAGE_QUOTA_EXCEEDED,
                    TOO_MANY_GROUPS -> Errors.POLICY_VIOLATION;
            case REMOTE_OBJECT_DAMAGED -> Errors.UNKNOWN_SERVER_ERROR;
            case INTERNAL_ERROR, ERROR_REASON_UNSPECIFIED, UNRECOGNIZED -> Errors.UNKNOWN_SERVER_ERROR;
        };
    }

    /** Returns whether an operation failed because its group does not exist. */
    public static boolean isUnknownGroup(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException failure
                && of(failure.error()) == Errors.GROUP_ID_NOT_FOUND;
    }

    /** Returns the text for a response's error message. It is truncated and escaped. */
    public static String message(ApiError error) {
        return error.describe().message();
    }
}
