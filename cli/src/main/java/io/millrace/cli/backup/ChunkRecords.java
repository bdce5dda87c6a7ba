package io.millrace.cli.backup;

import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Record;
import java.util.Optional;
import java.util.zip.CRC32C;

/** The conversions between records and their form in a chunk. */
final class ChunkRecords {
    private ChunkRecords() {}

    static Record encode(StoredRecord stored) {
        Record.Builder record =
                Record.newBuilder().setOffset(stored.offset()).setTimestampMillis(stored.timestampMillis());
        Optional.ofNullable(stored.key()).map(ByteStrings::wrap).ifPresent(record::setKey);
        Optional.ofNullable(stored.value()).map(ByteStrings::wrap).ifPresent(record::setValue);
        for (Header header : stored.headers()) {
            var added = record.addHeadersBuilder().setKey(header.key());
            Optional.ofNullable(header.value()).map(ByteStrings::wrap).ifPresent(added::setValue);
        }
        return record.build();
    }

    static StoredRecord decode(Record record) {
        return new StoredRecord(
                record.getOffset(),
                record.getTimestampMillis(),
                record.hasKey() ? ByteStrings.toBytes(record.getKey()) : null,
                record.hasValue() ? ByteStrings.toBytes(record.getValue()) : null,
                record.getHeadersList().stream()
                        .map(it -> new Header(it.getKey(), it.hasValue() ? ByteStrings.toBytes(it.getValue()) : null))
                        .toList());
    }

    static long checksum(StoredRecord record) {
        CRC32C checksum = new CRC32C();
        checksum.update(encode(record).toByteArray());
        return checksum.getValue();
    }
}
