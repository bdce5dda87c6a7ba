package io.millrace.raft.log;

import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.DiskReadException;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.log.table.LogBound;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory directory that simulates worst-case disk behavior. After a crash, each unflushed sector has any one of
 * the states it had since the last fsync, and each unsynced file creation or deletion may or may not have happened. All
 * randomness comes from the {@link Random} passed to {@link #crash}.
 *
 * <p>A truncation frees only whole blocks. The rest of the last block is zeroed like any other write, so a crash or a
 * failed fsync can leave its old bytes on disk. They can become visible again when the file grows.
 */
public final class SimulatedStorage implements Storage {
    private static final int SECTOR_BYTES = 512;
    private static final int BLOCK_BYTES = 4096;

    /** An operation that can be made to fail once. */
    private enum Fault {
        WRITE,
        FLUSH
    }

    private TreeMap<String, Inode> names = new TreeMap<>();
    private TreeMap<String, Inode> durableNames = new TreeMap<>();
    private int generation;
    private boolean tooManyOpenFiles;
    private int failedOpens;
    private long capacityBytes = Long.MAX_VALUE;
    private int writesUntilFault = -1;
    private int flushesUntilFault = -1;
    private int openFiles;
    private int operationsUntilHalt = -1;
    private int flushesUntilHalt = -1;
    private @Nullable Runnable beforeRead;
    private int flushes;
    private int writes;
    private long lastWritePosition;

    /** The contents of a file, both in the page cache and on disk. */
    private static final class Inode {
        byte[] content = new byte[0];
        int size;
        byte[] durable = new byte[0];
        int durableSize;
        /** The position of an unreadable byte, or -1. */
        int unreadable = -1;

        final TreeMap<Integer, List<byte[]>> dirtySectors = new TreeMap<>();
        final List<Integer> dirtySizes = new ArrayList<>();

        void markDirty(int from, int until) {
            for (int sector = from / SECTOR_BYTES; sector * SECTOR_BYTES < until; sector++) {
                dirtySectors.computeIfAbsent(sector, s -> new ArrayList<>()).add(sectorOf(content, sector));
            }
        }

        static byte[] sectorOf(byte[] bytes, int sector) {
            byte[] image = new byte[SECTOR_BYTES];
            int from = sector * SECTOR_BYTES;
            int length = Math.min(SECTOR_BYTES, bytes.length - from);
            if (length > 0) {
                System.arraycopy(bytes, from, image, 0, length);
            }
            return image;
        }

        void force() {
            if (durable.length < content.length) {
                durable = Arrays.copyOf(durable, content.length);
            }
            dirtySectors.forEach((sector, images) -> store(sector, images.get(images.size() - 1)));
            if (!dirtySizes.isEmpty()) {
                durableSize = dirtySizes.get(dirtySizes.size() - 1);
                Arrays.fill(durable, Math.min(endOfLastBlock(), durable.length), durable.length, (byte) 0);
            }
            clearDirty();
        }

        private int endOfLastBlock() {
            return durableSize + Math.floorMod(-durableSize, BLOCK_BYTES);
        }

        void clearDirty() {
            dirtySectors.clear();
            dirtySizes.clear();
        }

        private void store(int sector, byte[] image) {
            int from = sector * SECTOR_BYTES;
            if (durable.length < from + SECTOR_BYTES) {
                durable = Arrays.copyOf(durable, from + SECTOR_BYTES);
            }
            System.arraycopy(image, 0, durable, from, SECTOR_BYTES);
        }

        void crash(Random random) {
            byte[] before = durable.clone();
            int outcome =
                    random.nextInt(4); // 0: no write reached the disk; 1: all writes did; otherwise a random subset
            dirtySectors.forEach((sector, images) -> {
                int survivors = images.size();
                int chosen = outcome == 0 ? 0 : outcome == 1 ? survivors : random.nextInt(survivors + 1);
                if (chosen > 0) {
                    byte[] image = images.get(chosen - 1);
                    if (outcome == 3 && random.nextInt(8) == 0) { // torn within the sector
                        byte[] old = chosen > 1 ? images.get(chosen - 2) : sectorOf(durable, sector);
                        int torn = random.nextInt(SECTOR_BYTES);
                        image = image.clone();
                        System.arraycopy(old, torn, image, torn, SECTOR_BYTES - torn);
                    }
                    store(sector, image);
                }
            });
            if (!dirtySizes.isEmpty()) {
                int chosen =
                        outcome == 0 ? 0 : outcome == 1 ? dirtySizes.size() : random.nextInt(dirtySizes.size() + 1);
                durableSize = chosen == 0 ? durableSize : dirtySizes.get(chosen - 1);
            }
            clearDirty();
            durable = Arrays.copyOf(durable, Math.max(durable.length, durableSize));
            Arrays.fill(durable, durableSize, durable.length, (byte) 0);
            content = durable.clone();
            size = durableSize;
            for (int at = durableSize; at < Math.min(endOfLastBlock(), before.length); at++) {
                durable[at] = before[at];
            }
        }
    }

    /** Simulates a power failure. Open files become invalid, and unflushed data is lost at random. */
    public synchronized void crash(Random random) {
        generation++;
        TreeSet<String> all = new TreeSet<>(names.keySet());
        all.addAll(durableNames.keySet());
        TreeMap<String, Inode> survivors = new TreeMap<>();
        for (String name : all) {
            Inode before = durableNames.get(name);
            Inode after = names.get(name);
            Inode chosen = before == after || random.nextBoolean() ? after : before;
            if (chosen != null) {
                survivors.put(name, chosen);
            }
        }
        // A file that was being renamed can survive under both names.
        survivors.values().stream().distinct().forEach(inode -> inode.crash(random));
        names = survivors;
        durableNames = new TreeMap<>(survivors);
        clearFaults();
    }

    /** Simulates a process crash. Open files become invalid, but the page cache survives. */
    public synchronized void kill() {
        generation++;
        clearFaults();
    }

    /** Durably removes all files and faults. */
    public synchronized void wipe() {
        kill();
        names.clear();
        durableNames.clear();
    }

    /** Removes all injected faults and the capacity limit. */
    public synchronized void clearFaults() {
        writesUntilFault = -1;
        flushesUntilFault = -1;
        flushesUntilHalt = -1;
        operationsUntilHalt = -1;
        capacityBytes = Long.MAX_VALUE;
    }

    /** Makes one write fail halfway, after the given number of successful writes. */
    public synchronized void failWriteAfter(int writesBefore) {
        writesUntilFault = writesBefore;
    }

    /**
     * Makes one fsync fail, after the given number of successful ones. Its pages are then marked clean without being on
     * disk.
     */
    public synchronized void failFlushAfter(int flushesBefore) {
        flushesUntilFault = flushesBefore;
    }

    /**
     * Makes every modifying operation fail after the given number of them, as if the process had stopped at that point.
     */
    public synchronized void haltAfter(int operations) {
        operationsUntilHalt = operations;
    }

    /** Like {@link #haltAfter}, but stops at the start of an fsync, after the given number of successful ones. */
    public synchronized void haltAtFlush(int flushesBefore) {
        flushesUntilHalt = flushesBefore;
    }

    /** Returns whether operations fail because of {@link #haltAfter}. */
    public synchronized boolean isHalted() {
        return operationsUntilHalt == 0;
    }

    /** Opens a real log on this storage, with deterministic segment salts. */
    public SegmentedLog openLog(LogSettings settings, OffsetReader offsets, LongSupplier salts) throws IOException {
        return SegmentedLog.open(this, settings, offsets, salts);
    }

    public SegmentedLog openLog(
            LogSettings settings, OffsetReader offsets, LongSupplier salts, RedoLog.Handle redo, LogBound bound)
            throws IOException {
        return SegmentedLog.openShared(this, settings, offsets, salts, redo, bound, LogIdentity.NONE);
    }

    /** Returns the total size of all files. */
    public synchronized long usedBytes() {
        return names.values().stream().mapToLong(inode -> inode.size).sum();
    }

    /** Runs the action once, at the start of the next read. */
    public synchronized void beforeNextRead(Runnable action) {
        beforeRead = action;
    }

    public synchronized void limitTo(long bytes) {
        capacityBytes = bytes;
    }

    public synchronized void flipBit(String name, int position, int bit) {
        Inode inode = names.get(name);
        if (inode == null || position >= inode.size) {
            throw new IllegalArgumentException("no byte " + position + " in " + name);
        }
        inode.content[position] ^= (byte) (1 << bit);
        if (position < inode.durable.length) {
            inode.durable[position] ^= (byte) (1 << bit);
        }
    }

    public synchronized void makeUnreadable(String name, int position) {
        Objects.requireNonNull(names.get(name)).unreadable = position;
    }

    /** Truncates a file externally, both in the page cache and on disk. */
    public synchronized void truncateExternally(String name, int size) {
        Inode inode = names.get(name);
        if (inode == null) {
            throw new IllegalArgumentException("no such file: " + name);
        }
        inode.content = Arrays.copyOf(inode.content, size);
        inode.size = size;
        inode.durable = Arrays.copyOf(inode.durable, size);
        inode.durableSize = size;
        inode.clearDirty();
    }

    public synchronized byte[] contentOf(String name) {
        Inode inode = names.get(name);
        if (inode == null) {
            throw new IllegalArgumentException("no such file: " + name);
        }
        return Arrays.copyOf(inode.content, inode.size);
    }

    /** Returns a copy of this directory in which all contents are durable. */
    public synchronized SimulatedStorage copy() {
        SimulatedStorage copy = new SimulatedStorage();
        for (Map.Entry<String, Inode> file : names.entrySet()) {
            Inode inode = new Inode();
            inode.content = Arrays.copyOf(file.getValue().content, file.getValue().size);
            inode.size = file.getValue().size;
            inode.durable = inode.content.clone();
            inode.durableSize = inode.size;
            copy.names.put(file.getKey(), inode);
        }
        copy.durableNames = new TreeMap<>(copy.names);
        return copy;
    }

    /** Durably replaces a file by a copy of the one in another directory, or deletes it if there is none. */
    public synchronized void restore(String name, SimulatedStorage from) {
        Inode copy = from.copy().names.get(name);
        names.compute(name, (same, old) -> copy);
        durableNames.compute(name, (same, old) -> copy);
    }

    public synchronized int flushes() {
        return flushes;
    }

    public synchronized int writes() {
        return writes;
    }

    synchronized long lastWritePosition() {
        return lastWritePosition;
    }

    @Override
    public synchronized List<String> list() {
        return List.copyOf(names.keySet());
    }

    @Override
    public synchronized StorageFile create(String name) throws IOException {
        halt();
        if (names.containsKey(name)) {
            throw new FileAlreadyExistsException(name);
        }
        Inode inode = new Inode();
        names.put(name, inode);
        return new SimulatedFile(inode, generation);
    }

    @Override
    public synchronized StorageFile open(String name) throws IOException {
        Inode inode = names.get(name);
        if (inode == null) {
            throw new NoSuchFileException(name);
        }
        if (tooManyOpenFiles) {
            failedOpens++;
            throw new FileSystemException(name, null, "Too many open files");
        }
        return new SimulatedFile(inode, generation);
    }

    @Override
    public synchronized void delete(String name) throws IOException {
        halt();
        names.remove(name);
    }

    @Override
    public synchronized void rename(String from, String to) throws IOException {
        halt();
        Inode inode = names.remove(from);
        if (inode == null) {
            throw new NoSuchFileException(from);
        }
        names.put(to, inode);
    }

    @Override
    public synchronized void syncDirectory() throws IOException {
        halt();
        durableNames = new TreeMap<>(names);
    }

    @Override
    public synchronized void deleteDirectory() throws IOException {
        halt();
        if (!names.isEmpty()) {
            throw new IOException("not empty: " + names.keySet());
        }
    }

    @Override
    public String toString() {
        return "simulated storage";
    }

    private void halt() throws IOException {
        if (operationsUntilHalt == 0) {
            throw new IOException("halted");
        }
        if (operationsUntilHalt > 0) {
            operationsUntilHalt--;
        }
    }

    private boolean shouldFail(Fault fault) {
        return switch (fault) {
            case WRITE -> writesUntilFault >= 0 && writesUntilFault-- == 0;
            case FLUSH -> flushesUntilFault >= 0 && flushesUntilFault-- == 0;
        };
    }

    /** Sets whether opening a file fails with "Too many open files". */
    public synchronized void tooManyOpenFiles(boolean now) {
        tooManyOpenFiles = now;
    }

    /** Returns the number of opens that failed because of {@code tooManyOpenFiles}. */
    public synchronized int failedOpens() {
        return failedOpens;
    }

    public synchronized int openFiles() {
        return openFiles;
    }

    private final class SimulatedFile implements StorageFile {
        private final Inode inode;
        private final int openedIn;
        private boolean closed;

        SimulatedFile(Inode inode, int openedIn) {
            this.inode = inode;
            this.openedIn = openedIn;
            openFiles++;
        }

        private void check() throws IOException {
            if (closed || openedIn != generation) {
                throw new ClosedChannelException();
            }
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            synchronized (SimulatedStorage.this) {
                Runnable action = beforeRead;
                beforeRead = null;
                if (action != null) {
                    action.run();
                }
                check();
                int length = (int) Math.max(0, Math.min(target.remaining(), inode.size - position));
                if (position <= inode.unreadable && inode.unreadable < position + length) {
                    throw new DiskReadException("a file", inode.unreadable, new IOException("Input/output error"));
                }
                if (length > 0) {
                    target.put(inode.content, (int) position, length);
                }
                return length;
            }
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            synchronized (SimulatedStorage.this) {
                check();
                halt();
                writes++;
                lastWritePosition = position;
                boolean fails = shouldFail(Fault.WRITE);
                int length = fails ? source.remaining() / 2 : source.remaining();
                long freeBytes = capacityBytes == Long.MAX_VALUE
                        ? Long.MAX_VALUE
                        : Math.max(0, capacityBytes - usedBytes() + inode.size - position);
                boolean full = length > freeBytes;
                length = (int) Math.min(length, freeBytes);
                int end = Math.toIntExact(position + length);
                if (end > inode.content.length) {
                    inode.content = Arrays.copyOf(inode.content, Math.max(end, inode.content.length * 2));
                }
                source.get(inode.content, (int) position, length);
                if (end > inode.size) {
                    inode.size = end;
                    inode.dirtySizes.add(end);
                }
                inode.markDirty((int) position, end);
                if (fails || full) {
                    throw new IOException(full ? "No space left on device" : "Input/output error");
                }
            }
        }

        @Override
        public void flush() throws IOException {
            synchronized (SimulatedStorage.this) {
                check();
                if (flushesUntilHalt >= 0 && flushesUntilHalt-- == 0) {
                    operationsUntilHalt = 0;
                }
                halt();
                flushes++;
                if (shouldFail(Fault.FLUSH)) {
                    inode.dirtySectors.clear(); // the size is file system metadata and remains pending
                    throw new IOException("Input/output error");
                }
                inode.force();
            }
        }

        @Override
        public void truncate(long sizeBytes) throws IOException {
            synchronized (SimulatedStorage.this) {
                check();
                halt();
                if (sizeBytes < inode.size) {
                    int old = inode.size;
                    Arrays.fill(inode.content, (int) sizeBytes, old, (byte) 0);
                    inode.size = (int) sizeBytes;
                    inode.dirtySizes.add(inode.size);
                    inode.markDirty((int) sizeBytes, old);
                }
            }
        }

        @Override
        public long size() throws IOException {
            synchronized (SimulatedStorage.this) {
                check();
                return inode.size;
            }
        }

        @Override
        public void close() {
            synchronized (SimulatedStorage.this) {
                openFiles -= closed ? 0 : 1;
                closed = true;
            }
        }
    }
}
