package io.millrace.errors;

/** The error codes of Confluent's Schema Registry API. The first three digits are the HTTP status. */
public enum SchemaErrorCode {
    SUBJECT_NOT_FOUND(40401),
    VERSION_NOT_FOUND(40402),
    SCHEMA_NOT_FOUND(40403),
    SUBJECT_SOFT_DELETED(40404),
    SUBJECT_NOT_SOFT_DELETED(40405),
    VERSION_SOFT_DELETED(40406),
    VERSION_NOT_SOFT_DELETED(40407),
    NO_SUBJECT_CONFIG(40408),
    NO_SUBJECT_MODE(40409),
    INCOMPATIBLE(409),
    INVALID_SCHEMA(42201),
    INVALID_VERSION(42202),
    INVALID_COMPATIBILITY(42203),
    INVALID_MODE(42204),
    NOT_PERMITTED(42205),
    REFERENCED(42206),
    INVALID_SUBJECT(42208),
    STORE_ERROR(50001);

    private final int code;

    SchemaErrorCode(int code) {
        this.code = code;
    }

    public ApiException exception(String problem) {
        return new RecordError.SchemaError(code, problem).asException();
    }
}
