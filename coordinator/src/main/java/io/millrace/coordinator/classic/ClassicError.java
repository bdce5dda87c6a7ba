package io.millrace.coordinator.classic;

/** The result of a classic group request. Each constant has the name and the meaning of a Kafka error code. */
public enum ClassicError {
    NONE,
    UNKNOWN_MEMBER_ID,
    ILLEGAL_GENERATION,
    REBALANCE_IN_PROGRESS,
    FENCED_INSTANCE_ID,
    MEMBER_ID_REQUIRED,
    INCONSISTENT_GROUP_PROTOCOL,
    INVALID_SESSION_TIMEOUT,
    GROUP_MAX_SIZE_REACHED
}
