package io.millrace.raft.log.segment;

import io.millrace.raft.log.storage.DiskReadException;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.TermStart;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The contents of an {@code .index} file. It describes the frames of a segment up to {@code end}, all of which were
 * durable when it was written. The file is written once and never modified. A checksum detects incomplete files, and
 * the salt ties the file to its segment.
 */
public record SegmentIndex(
        long salt,
        long end,
        LogPosition last,
        long nextOffset,
        long maxTimestamp,
        List<TermStart> termStarts,
        SparseIndex sparse) {
    private static final int MAGIC = 0x4D4C_4958; // MLIX
    private static final int VERSION = 1;
    private static final int FIXED_BYTES = 4 + 4 + 6 * Long.BYTES + 4 + 4;
    private static final int TERM_BYTES = 2 * Long.BYTES;
    private static final int SLOT_BYTES = SparseIndex.SLOT_LONGS * Long.BYTES;

    private static final String SUFFIX = ".index";

    public static String fileName(long firstIndex) {
        return SegmentHeader.digits(firstIndex) + SUFFIX;
    }

    /** Returns the name of the index file for a segment file. */
    public static String fileNameFor(String segmentFileName) {
        return segmentFileName.substring(0, segmentFileName.indexOf('.')) + SUFFIX;
    }

    public static boolean isFileName(String name) {
        return name.endsWith(SUFFIX);
    }

    /** Writes the file without an fsync. A torn file is detected and rebuilt. */
    public void write(Storage storage, long firstIndex) throws IOException {
        int slots = sparse.count();
        int size = FIXED_BYTES + termStarts.size() * TERM_BYTES + slots * SLOT_BYTES + Integer.BYTES;
        ByteBuffer bytes = ByteBuffer.allocate(size);
        bytes.putInt(MAGIC).putInt(VERSION).putLong(salt).putLong(end);
        bytes.putLong(last.index()).putLong(last.term());
        bytes.putLong(nextOffset).putLong(maxTimestamp);
        bytes.putInt(termStarts.size()).putInt(slots);
        for (TermStart start : termStarts) {
            bytes.putLong(start.term()).putLong(start.firstIndex());
        }
        for (int i = 0; i < slots; i++) {
            SparseIndex.Slot slot = sparse.slot(i);
            bytes.putLong(slot.index()).putLong(slot.offsetBefore());
            bytes.putLong(slot.maxTimestampBefore()).putLong(slot.position());
        }
        CRC32C crc = new CRC32C();
        crc.update(bytes.array(), 0, bytes.position());
        bytes.putInt((int) crc.getValue());
        String name = fileName(firstIndex);
        storage.delete(name);
        try (StorageFile file = storage.create(name)) {
            file.write(bytes.flip(), 0);
        }
    }

    /** Reads the index of a segment. Returns null if it is missing, invalid, or belongs to another segment. */
    public static @Nullable SegmentIndex read(Storage storage, SegmentHeader header) throws IOException {
        byte[] array;
        try (StorageFile file = storage.open(fileName(header.firstIndex()))) {
            long size = file.size();
            if (size < FIXED_BYTES + Integer.BYTES || size > Integer.MAX_VALUE) {
                return null;
            }
            array = new byte[(int) size];
            if (file.read(ByteBuffer.wrap(array), 0) < array.length) {
                return null;
            }
        } catch (NoSuchFileException | DiskReadException missing) {
            return null; // the index can be rebuilt
        }
        ByteBuffer bytes = ByteBuffer.wrap(array);
        CRC32C crc = new CRC32C();
        crc.update(array, 0, array.length - Integer.BYTES);
        if (bytes.getInt(array.length - Integer.BYTES) != (int) crc.getValue()
                || bytes.getInt() != MAGIC
                || bytes.getInt() != VERSION
                || bytes.getLong() != header.salt()) {
            return null;
        }
        long end = bytes.getLong();
        LogPosition last = new LogPosition(bytes.getLong(), bytes.getLong());
        long nextOffset = bytes.getLong();
        long maxTimestamp = bytes.getLong();
        int terms = bytes.getInt();
        int slots = bytes.getInt();
        if (array.length != FIXED_BYTES + (long) terms * TERM_BYTES + (long) slots * SLOT_BYTES + Integer.BYTES) {
            return null;
        }
        List<TermStart> termStarts = new ArrayList<>(terms);
        for (int i = 0; i < terms; i++) {
            termStarts.add(new TermStart(bytes.getLong(), bytes.getLong()));
        }
        SparseIndex sparse = new SparseIndex();
        for (int i = 0; i < slots; i++) {
            sparse.add(bytes.getLong(), bytes.getLong(), bytes.getLong(), bytes.getLong());
        }
        return new SegmentIndex(header.salt(), end, last, nextOffset, maxTimestamp, termStarts, sparse);
    }
}
