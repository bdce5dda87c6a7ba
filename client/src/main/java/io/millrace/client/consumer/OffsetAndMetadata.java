package io.millrace.client.consumer;

import java.util.Objects;

/**
 * A committed offset and the application's metadata for it. Each commit replaces both, so a commit without metadata
 * clears it. Turn off automatic commits if every committed offset needs metadata. Immutable.
 *
 * @param offset the offset of the next record to read
 * @param metadata any text, not null; the broker rejects more than 4,096 characters with INVALID_REQUEST
 */
public record OffsetAndMetadata(long offset, String metadata) {
    /**
     * Creates an offset with metadata.
     *
     * @param offset the offset of the next record to read
     * @param metadata any text, not null
     * @throws NullPointerException if the metadata is null
     */
    public OffsetAndMetadata {
        Objects.requireNonNull(metadata, "metadata is null; use an empty string");
    }

    /**
     * Creates an offset with empty metadata.
     *
     * @param offset the offset of the next record to read
     */
    public OffsetAndMetadata(long offset) {
        this(offset, "");
    }
}
