package io.millrace.broker.listener.sqs;

import io.millrace.errors.ErrorDescription;

/** The error types of SQS. SDKs retry every status from 500 on. */
enum SqsError {
    ACCESS_DENIED(403, "AccessDeniedException", "AccessDenied"),
    BATCH_ENTRY_IDS_NOT_DISTINCT(400, "BatchEntryIdsNotDistinct", "AWS.SimpleQueueService.BatchEntryIdsNotDistinct"),
    BATCH_REQUEST_TOO_LONG(400, "BatchRequestTooLong", "AWS.SimpleQueueService.BatchRequestTooLong"),
    EMPTY_BATCH_REQUEST(400, "EmptyBatchRequest", "AWS.SimpleQueueService.EmptyBatchRequest"),
    INTERNAL_FAILURE(500, "InternalFailure", "InternalFailure"),
    INVALID_ACTION(400, "InvalidAction", "InvalidAction"),
    INVALID_ATTRIBUTE_NAME(400, "InvalidAttributeName", "InvalidAttributeName"),
    INVALID_ATTRIBUTE_VALUE(400, "InvalidAttributeValue", "InvalidAttributeValue"),
    INVALID_BATCH_ENTRY_ID(400, "InvalidBatchEntryId", "AWS.SimpleQueueService.InvalidBatchEntryId"),
    INVALID_CLIENT_TOKEN_ID(403, "InvalidClientTokenId", "InvalidClientTokenId"),
    INVALID_MESSAGE_CONTENTS(400, "InvalidMessageContents", "InvalidMessageContents"),
    INVALID_PARAMETER_VALUE(400, "InvalidParameterValueException", "InvalidParameterValue"),
    MISSING_ACTION(400, "MissingAction", "MissingAction"),
    MISSING_PARAMETER(400, "MissingRequiredParameterException", "MissingParameter"),
    OVER_LIMIT(403, "OverLimit", "OverLimit"),
    QUEUE_DOES_NOT_EXIST(400, "QueueDoesNotExist", "AWS.SimpleQueueService.NonExistentQueue"),
    QUEUE_NAME_EXISTS(400, "QueueNameExists", "QueueAlreadyExists"),
    RECEIPT_HANDLE_IS_INVALID(404, "ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid"),
    /** SQS returns 400, but a Celery worker exits if a long poll gets that. SDKs recognize throttling by the code. */
    REQUEST_THROTTLED(503, "RequestThrottled", "RequestThrottled"),
    RESOURCE_NOT_FOUND(404, "ResourceNotFoundException", "ResourceNotFoundException"),
    SERVICE_UNAVAILABLE(503, "ServiceUnavailable", "ServiceUnavailable"),
    /** SDKs compare their clock with the response's {@code Date} after this error, and correct their next request. */
    SIGNATURE_DOES_NOT_MATCH(403, "SignatureDoesNotMatch", "SignatureDoesNotMatch"),
    TOO_MANY_ENTRIES_IN_BATCH_REQUEST(
            400, "TooManyEntriesInBatchRequest", "AWS.SimpleQueueService.TooManyEntriesInBatchRequest"),
    UNSUPPORTED_OPERATION(400, "UnsupportedOperation", "AWS.SimpleQueueService.UnsupportedOperation");

    private final int status;
    private final String type;
    private final String code;

    SqsError(int status, String type, String code) {
        this.status = status;
        this.type = type;
        this.code = code;
    }

    /** Returns the type for an error of the request layer. Every temporary error gets a type that SDKs retry. */
    static SqsError of(ErrorDescription error) {
        return switch (error.reason()) {
            case UNKNOWN_TOPIC -> QUEUE_DOES_NOT_EXIST;
            case TOPIC_ALREADY_EXISTS -> QUEUE_NAME_EXISTS;
            case NOT_AUTHORIZED -> ACCESS_DENIED;
            case NOT_AUTHENTICATED -> INVALID_CLIENT_TOKEN_ID;
            case QUOTA_EXCEEDED, OVERLOADED -> REQUEST_THROTTLED;
            case STORAGE_QUOTA_EXCEEDED, TOO_MANY_SCHEDULED_MESSAGES, TOO_MANY_GROUPS, GROUP_FULL -> OVER_LIMIT;
            case NOT_PRIMARY -> UNSUPPORTED_OPERATION;
            case INTERNAL_ERROR, REPLICA_FAILED, REMOTE_OBJECT_DAMAGED -> INTERNAL_FAILURE;
            case SESSION_EXPIRED -> SERVICE_UNAVAILABLE; // The retry is authenticated again.
            default -> error.retryClass().temporary() ? SERVICE_UNAVAILABLE : INVALID_PARAMETER_VALUE;
        };
    }

    int status() {
        return status;
    }

    /** Returns the name in {@code __type}, from which SDKs choose the class of their exception. */
    String type() {
        return type;
    }

    /** Returns the code of the query protocol, which all SDKs report and batch results use. */
    String code() {
        return code;
    }

    /** Returns whether the same request would fail again. */
    boolean isSenderFault() {
        return status < 500;
    }

    /** Creates an exception of this type. The message may quote the request, because it is escaped and truncated. */
    SqsException exception(String message) {
        return new SqsException(this, message);
    }
}
