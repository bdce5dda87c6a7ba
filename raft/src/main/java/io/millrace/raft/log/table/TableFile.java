package io.millrace.raft.log.table;

import io.millrace.raft.log.storage.DiskReadException;
import io.millrace.raft.log.storage.StorageFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One file of the replica table. The package documentation has the format. One thread may append while another flushes.
 */
final class TableFile implements Closeable {
    private static final int MAGIC = 0x4d525431;
    private static final int HEADER_CRC = 4;
    private static final int HEADER_LENGTH = 8;
    private static final int HEADER_BYTES = 16;

    // The positions of the fields of a change.
    private static final int KIND = 4;
    private static final int EPOCH = 5;
    private static final int POSITION = 13;
    private static final int NAME_LENGTH = 21;
    private static final int NAME = 23;

    /** The identity of a row. It is comparable, because clients choose the names of topics and so their hash codes. */
    record RowKey(byte kind, String name) implements Comparable<RowKey> {
        @Override
        public int compareTo(RowKey other) {
            return kind == other.kind ? name.compareTo(other.name) : Byte.compare(kind, other.kind);
        }
    }

    private final StorageFile file;
    private volatile long sizeBytes;

    /** @param file must be empty */
    TableFile(StorageFile file) {
        this.file = file;
    }

    interface ChangeVisitor {
        void visit(RowKey key, LowerBound bound, byte @Nullable [] summary);
    }

    static byte[] encode(RowKey key, LowerBound bound, byte @Nullable [] summary) {
        byte[] name = key.name().getBytes(StandardCharsets.UTF_8);
        if (summary != null) {
            name = ByteBuffer.allocate(name.length + 1 + summary.length)
                    .put(name)
                    .put((byte) 0)
                    .put(summary)
                    .array();
        }
        ByteBuffer change = ByteBuffer.allocate(NAME + name.length)
                .put(KIND, key.kind())
                .putLong(EPOCH, bound.epoch())
                .putLong(POSITION, bound.position())
                .putShort(NAME_LENGTH, (short) name.length)
                .put(NAME, name);
        return change.putInt(0, checksum(change, KIND, change.capacity())).array();
    }

    /** Writes the header and the first changes. The file must be flushed before it gets the table's name. */
    void start(byte[] changes) throws IOException {
        append(header(HEADER_BYTES + changes.length));
        append(changes);
    }

    void append(byte[] bytes) throws IOException {
        long position = sizeBytes;
        file.write(ByteBuffer.wrap(bytes), position);
        sizeBytes = position + bytes.length;
    }

    /** Fsyncs the file, and then notes its durable length in the header. That note needs no fsync of its own. */
    void flush() throws IOException {
        long durableBytes = sizeBytes;
        file.flush();
        file.write(ByteBuffer.wrap(header(durableBytes)), 0);
    }

    long sizeBytes() {
        return sizeBytes;
    }

    private static byte[] header(long durableBytes) {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES).putInt(0, MAGIC).putLong(HEADER_LENGTH, durableBytes);
        return header.putInt(HEADER_CRC, checksum(header, HEADER_LENGTH, HEADER_BYTES))
                .array();
    }

    /** Visits the changes in order, up to the first invalid one. Returns what is wrong if the file is damaged. */
    static Optional<String> read(StorageFile file, ChangeVisitor changes) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(file.size()));
        try {
            file.read(bytes.duplicate(), 0);
        } catch (DiskReadException e) {
            return Optional.of("is unreadable: " + e.getMessage());
        }
        if (bytes.limit() < HEADER_BYTES || bytes.getInt(0) != MAGIC) {
            return Optional.of("has no valid header");
        }
        int at = HEADER_BYTES;
        while (at + NAME <= bytes.limit()) {
            int nameBytes = Short.toUnsignedInt(bytes.getShort(at + NAME_LENGTH));
            int end = at + NAME + nameBytes;
            if (end > bytes.limit() || bytes.getInt(at) != checksum(bytes, at + KIND, end)) {
                break;
            }
            int nameEnd = at + NAME;
            while (nameEnd < end && bytes.get(nameEnd) != 0) {
                nameEnd++;
            }
            changes.visit(
                    new RowKey(
                            bytes.get(at + KIND),
                            new String(bytes.array(), at + NAME, nameEnd - at - NAME, StandardCharsets.UTF_8)),
                    new LowerBound(bytes.getLong(at + EPOCH), bytes.getLong(at + POSITION)),
                    nameEnd == end ? null : Arrays.copyOfRange(bytes.array(), nameEnd + 1, end));
            at = end;
        }
        // The length is overwritten in place, so a power failure can tear it. It then proves nothing.
        boolean hasLength = bytes.getInt(HEADER_CRC) == checksum(bytes, HEADER_LENGTH, HEADER_BYTES);
        return hasLength && at < bytes.getLong(HEADER_LENGTH)
                ? Optional.of("is damaged at byte " + at + " of " + bytes.getLong(HEADER_LENGTH))
                : Optional.empty();
    }

    private static int checksum(ByteBuffer bytes, int from, int until) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.slice(from, until - from));
        return (int) crc.getValue();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
