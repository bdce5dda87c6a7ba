package io.millrace.cli;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/** A record that may be invalid, with an encoder that is independent of the one under test. */
record ExtremeRecord(
        long timestampMillis, @Nullable Bytes key, @Nullable Bytes value, List<RawHeader> headers, boolean padded) {
    static final int HEADER_KINDS = 10;

    record RawHeader(Bytes key, @Nullable Bytes value) {}

    /** @param full whether the value fills the record up to the default size limit */
    static ExtremeRecord generate(Random random, int headerKind, boolean full) {
        long timestamp = List.of(0L, 1L, 1_700_000_000_000L, Long.MAX_VALUE).get(random.nextInt(4));
        var record = new ExtremeRecord(
                timestamp, small(random), small(random), headers(random, headerKind), random.nextBoolean());
        if (!full) {
            return record;
        }
        int probe = 10_000; // Its length fields are as long as those of the result.
        byte[] value =
                new byte[probe + (1 << 20) - record.withValue(new byte[probe]).batch(false).length];
        if (random.nextBoolean()) {
            random.nextBytes(value);
        }
        return record.withValue(value);
    }

    private ExtremeRecord withValue(byte[] bytes) {
        return new ExtremeRecord(timestampMillis, key, Bytes.wrap(bytes), headers, padded);
    }

    private static List<RawHeader> headers(Random random, int kind) {
        return switch (kind) {
            case 0 -> List.of();
            case 1 ->
                Stream.of("", "a", "a", "", "\0", "\ufffd", "\ud83d\ude00")
                        .map(key -> new RawHeader(Bytes.utf8(key), small(random)))
                        .toList();
            case 2 ->
                Stream.of(
                                "consumer.group",
                                "original.topic",
                                "original.partition",
                                "original.offset",
                                "failure.reason",
                                "retry.count")
                        .map(key -> new RawHeader(Bytes.utf8("dlq." + key), Bytes.utf8("0")))
                        .toList();
            case 3 -> List.of(new RawHeader(Bytes.utf8("topic"), Bytes.utf8("1")));
            case 4 -> List.of(new RawHeader(Bytes.utf8("\ufffd".repeat(300_000)), null));
            case 5 -> Collections.nCopies(10_000, new RawHeader(Bytes.EMPTY, null));
            case 6 -> Collections.nCopies(10_001, new RawHeader(Bytes.EMPTY, Bytes.EMPTY));
            case 7 -> Collections.nCopies(200_000, new RawHeader(Bytes.EMPTY, null));
            case 8 -> List.of(new RawHeader(Bytes.wrap(HexFormat.of().parseHex("eda080")), null));
            default -> List.of(new RawHeader(Bytes.wrap(HexFormat.of().parseHex("ff".repeat(900_000))), null));
        };
    }

    private static @Nullable Bytes small(Random random) {
        int kind = random.nextInt(5);
        return kind == 0 ? null : kind == 1 ? Bytes.EMPTY : Bytes.wrap(new byte[] {-1, (byte) random.nextInt(9)});
    }

    StoredRecord at(long offset) {
        return new StoredRecord(
                offset,
                timestampMillis,
                key,
                value,
                headers.stream()
                        .map(it -> new Header(it.key.toUtf8(), it.value))
                        .toList());
    }

    byte[] batch(boolean gzip) {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        body.write(0);
        varint(body, 0);
        varint(body, 0);
        field(body, key);
        field(body, value);
        varint(body, headers.size());
        for (RawHeader header : headers) {
            field(body, header.key);
            field(body, header.value);
        }
        ByteArrayOutputStream record = new ByteArrayOutputStream();
        field(record, Bytes.wrap(body.toByteArray()));
        ByteArrayOutputStream section = new ByteArrayOutputStream();
        try (OutputStream out = gzip ? new GZIPOutputStream(section) : section) {
            record.writeTo(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        byte[] bytes = new byte[RecordBatch.HEADER_SIZE + section.size()];
        ByteBuffer batch = ByteBuffer.wrap(bytes);
        batch.putLong(0).putInt(bytes.length - 12).putInt(-1).put((byte) 2).putInt(0);
        batch.putShort((short) (gzip ? 1 : 0))
                .putInt(0)
                .putLong(timestampMillis)
                .putLong(timestampMillis);
        batch.putLong(-1).putShort((short) -1).putInt(-1).putInt(1).put(section.toByteArray());
        CRC32C crc = new CRC32C();
        crc.update(bytes, 21, bytes.length - 21);
        batch.putInt(17, (int) crc.getValue());
        return bytes;
    }

    private void field(ByteArrayOutputStream out, @Nullable Bytes bytes) {
        varint(out, bytes == null ? -1 : bytes.size());
        out.writeBytes(bytes == null ? new byte[0] : bytes.toByteArray());
    }

    /** A padded varint ends with a redundant zero byte. */
    private void varint(ByteArrayOutputStream out, int number) {
        int rest = (number << 1) ^ (number >> 31);
        for (; rest >= (padded ? 1 : 0x80); rest >>>= 7) {
            out.write(rest | 0x80);
        }
        out.write(rest);
    }
}
