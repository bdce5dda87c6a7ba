package io.millrace.client.serialization;

import org.jspecify.annotations.Nullable;

/** A key or value could not be converted to or from bytes. Retrying does not help. Thread-safe. */
public class SerializationException extends RuntimeException {
    /**
     * Creates an exception.
     *
     * @param message a human-readable description
     * @param cause the cause, or null
     */
    public SerializationException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
