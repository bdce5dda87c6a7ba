package io.millrace.raft.log;

import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The file that stores a {@link Snapshot} next to the segments, named {@code <index of its position, 20
 * digits>.snapshot}.
 */
final class SnapshotFile {
    private static final String SUFFIX = ".snapshot";

    /** The JDK copies each write into a direct buffer of the same size, which the thread then keeps. */
    private static final int WRITE_BYTES_MAX = 1 << 20;

    private SnapshotFile() {}

    static String nameOf(LogPosition position) {
        return SegmentHeader.digits(position.index()) + SUFFIX;
    }

    static boolean isFileName(String name) {
        return SegmentHeader.isNumbered(name, SUFFIX);
    }

    /** Returns the names of all snapshot files, including incomplete ones, latest first. */
    static List<String> names(Storage storage) throws IOException {
        List<String> names = new ArrayList<>();
        for (String name : storage.list()) {
            if (isFileName(name)) {
                names.add(name);
            }
        }
        names.sort(java.util.Comparator.reverseOrder());
        return names;
    }

    /** Writes the snapshot durably. */
    static void write(Storage storage, Snapshot snapshot) throws IOException {
        String name = nameOf(snapshot.position());
        storage.delete(name);
        try (StorageFile file = storage.create(name)) {
            writeAndFlush(file, SnapshotCodec.encode(snapshot));
        }
        storage.syncDirectory();
    }

    /** Rewrites the file with its current contents and makes it durable. */
    static void rewrite(Storage storage, String name) throws IOException {
        Payload bytes = read(storage, name);
        try (StorageFile file = storage.open(name)) {
            writeAndFlush(file, bytes);
        }
        storage.syncDirectory();
    }

    private static void writeAndFlush(StorageFile file, Payload bytes) throws IOException {
        for (int at = 0; at < bytes.sizeBytes(); at += WRITE_BYTES_MAX) {
            int length = Math.min(WRITE_BYTES_MAX, bytes.sizeBytes() - at);
            file.write(ByteBuffer.wrap(bytes.array(), bytes.arrayOffset() + at, length), at);
        }
        file.flush();
    }

    /**
     * Reads and verifies an encoded snapshot.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     * @throws LogCorruptedException if the file is corrupt
     */
    static Payload read(Storage storage, String name) throws IOException {
        Payload bytes;
        try (StorageFile file = storage.open(name)) {
            ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(file.size()));
            file.read(content, 0);
            bytes = Payload.wrap(content.array());
        }
        try {
            SnapshotCodec.decode(bytes);
        } catch (IllegalArgumentException e) {
            throw new LogCorruptedException(storage, name, 0, indexIn(name), String.valueOf(e.getMessage()));
        }
        return bytes;
    }

    /** Reads a part of the file without verifying it. Bytes beyond the end of the file are zero. */
    static Payload readPart(Storage storage, String name, long offset, int sizeBytes) throws IOException {
        try (StorageFile file = storage.open(name)) {
            byte[] bytes = new byte[sizeBytes];
            file.read(ByteBuffer.wrap(bytes), offset);
            return Payload.wrap(bytes);
        }
    }

    /**
     * Deletes all other snapshot files. The deletion is not durable; files that reappear are deleted when the log is
     * next opened.
     */
    static void deleteAllExcept(Storage storage, String kept) throws IOException {
        for (String name : names(storage)) {
            if (!name.equals(kept)) {
                storage.delete(name);
            }
        }
    }

    private static long indexIn(String name) {
        return Long.parseLong(name.substring(0, name.length() - SUFFIX.length()));
    }
}
