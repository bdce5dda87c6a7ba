package io.millrace.controller.quorum;

/** Thrown for bytes that are not a metadata command or snapshot that this version can read. */
public final class MetadataFormatException extends IllegalArgumentException {
    MetadataFormatException(String message) {
        super(message);
    }

    MetadataFormatException(String message, Throwable cause) {
        super(message, cause);
    }
}
