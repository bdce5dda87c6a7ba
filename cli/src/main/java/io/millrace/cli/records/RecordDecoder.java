package io.millrace.cli.records;

import io.millrace.protocol.Bytes;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The conversion of keys and values to JSON for display. */
interface RecordDecoder {
    RecordDecoder RAW = data -> Optional.empty();

    /** Returns one line of JSON, or empty if the data has no schema id or cannot be decoded. */
    Optional<String> decode(@Nullable Bytes data);

    /** Returns the JSON if there is one, and otherwise the data. */
    default @Nullable Bytes display(@Nullable Bytes data) {
        return decode(data).map(Bytes::utf8).orElse(data);
    }
}
