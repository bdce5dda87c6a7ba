package io.millrace.schema.format;

/** An invalid schema or payload, or one that exceeds a limit. It has no stack trace, because clients can cause many. */
public final class SchemaException extends RuntimeException {
    private static final int MESSAGE_LENGTH_MAX = 500;

    public SchemaException(String message) {
        super(message.substring(0, Math.min(message.length(), MESSAGE_LENGTH_MAX)), null, false, false);
    }
}
