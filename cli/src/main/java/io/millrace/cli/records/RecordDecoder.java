package io.millrace.cli.records;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.schema.WireFormat;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The conversion of keys and values to JSON for display. */
public interface RecordDecoder {
    RecordDecoder RAW = data -> Optional.empty();

    /** Returns one line of JSON, or empty if the data cannot be decoded. */
    Optional<String> decode(WireFormat.Framed data);

    /** Returns the JSON if there is one, and otherwise the data. */
    default @Nullable Bytes display(WireFormat.Part part, @Nullable Bytes data, List<Header> headers) {
        return Optional.ofNullable(WireFormat.parse(part, data, headers))
                .flatMap(this::decode)
                .map(Bytes::utf8)
                .orElse(data);
    }
}
