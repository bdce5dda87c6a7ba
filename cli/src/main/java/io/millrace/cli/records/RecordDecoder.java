package io.millrace.cli.records;

import com.google.protobuf.ByteString;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.protobuf.ByteStrings;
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

    /** Returns the key or the value of a record in a response, as JSON if it can be decoded. */
    default @Nullable Bytes display(WireFormat.Part part, io.millrace.protocol.v1.Record record) {
        Bytes data = part == WireFormat.Part.KEY
                ? bytes(record.hasKey(), record.getKey())
                : bytes(record.hasValue(), record.getValue());
        List<Header> headers = record.getHeadersList().stream()
                .map(header -> new Header(header.getKey(), bytes(header.hasValue(), header.getValue())))
                .toList();
        return display(part, data, headers);
    }

    private static @Nullable Bytes bytes(boolean isPresent, ByteString content) {
        return isPresent ? ByteStrings.toBytes(content) : null;
    }
}
