package io.millrace.raft.log;

import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * A file that records the intent to perform a multi-step operation. It is made durable before the first step and
 * removed after the last, so that recovery can repeat an interrupted operation. An incomplete intent file means that
 * the operation has not started.
 */
final class IntentFile {
    private static final int MAGIC = 0x4D4C_4901; // MLI, version 1

    private IntentFile() {}

    /**
     * Writes the intent durably. Must not be used when repeating an operation, because the existing file has to stay in
     * place until the operation completes.
     */
    static void write(Storage storage, String name, long... values) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(sizeOf(values.length));
        bytes.putInt(MAGIC);
        for (long value : values) {
            bytes.putLong(value);
        }
        bytes.putInt(crcOf(bytes));
        storage.delete(name);
        try (StorageFile file = storage.create(name)) {
            file.write(bytes.flip(), 0);
            file.flush();
        }
        storage.syncDirectory();
    }

    /**
     * Reads the intent and makes it durable. A readable file may not be durable yet if its writer crashed or failed
     * before the fsync.
     */
    static Optional<long[]> read(Storage storage, String name, int values) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(sizeOf(values));
        try (StorageFile file = storage.open(name)) {
            if (file.read(bytes, 0) < bytes.capacity()) {
                return Optional.empty();
            }
            bytes.flip();
            if (bytes.getInt(bytes.capacity() - Integer.BYTES) != crcOf(bytes)) {
                return Optional.empty();
            }
            if (bytes.getInt(0) != MAGIC) {
                throw new IOException(name + " has an unsupported format version; use the release that wrote it");
            }
            file.write(bytes.duplicate(), 0);
            file.flush();
        } catch (NoSuchFileException missing) {
            return Optional.empty();
        }
        storage.syncDirectory();
        bytes.position(Integer.BYTES);
        long[] found = new long[values];
        for (int i = 0; i < values; i++) {
            found[i] = bytes.getLong();
        }
        return Optional.of(found);
    }

    static void remove(Storage storage, String name) throws IOException {
        storage.delete(name);
        storage.syncDirectory();
    }

    private static int sizeOf(int values) {
        return Integer.BYTES + values * Long.BYTES + Integer.BYTES;
    }

    private static int crcOf(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate().clear().limit(bytes.capacity() - Integer.BYTES));
        return (int) crc.getValue();
    }
}
