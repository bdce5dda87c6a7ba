package io.millrace.protocol.security;

/** What a caller wants to do with a resource. The names and their meanings are those of Kafka's ACL operations. */
public enum Operation {
    /** Matches all operations in an ACL rule. No request requires it. */
    ALL,
    READ,
    WRITE,
    CREATE,
    DELETE,
    ALTER,
    DESCRIBE,
    DESCRIBE_CONFIGS,
    ALTER_CONFIGS,
    /** Obtain a producer id. */
    IDEMPOTENT_WRITE,
    /** Send a request that only brokers send to each other. */
    CLUSTER_ACTION,
    /** Stored for Kafka's tools. No request requires it. */
    CREATE_TOKENS,
    /** Stored for Kafka's tools. No request requires it. */
    DESCRIBE_TOKENS,
    /** Stored for Kafka's tools. No request requires it. */
    TWO_PHASE_COMMIT
}
