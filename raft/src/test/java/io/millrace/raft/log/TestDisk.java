package io.millrace.raft.log;

import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.routing.MemberId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** A disk for a broker with one replica. It supports the faults of {@link SimulatedStorage} and can also hang. */
public final class TestDisk implements Disk {
    public final SimulatedStorage storage = new SimulatedStorage();
    private final ReentrantReadWriteLock hanging = new ReentrantReadWriteLock();
    private volatile boolean onlyFsyncs;
    private volatile boolean hangsReads;
    private volatile boolean failing;
    private final AtomicInteger quarantineCount = new AtomicInteger();
    private volatile DiskSpace space = DiskSpace.NORMAL;

    public void failing(boolean now) {
        failing = now;
    }

    @Override
    public boolean isFailing() {
        return failing;
    }

    public void space(DiskSpace now) {
        space = now;
    }

    /** Blocks all modifications, but not reads, until the same thread calls {@link #resume()}. */
    public void hang() {
        onlyFsyncs = false;
        hanging.writeLock().lock();
    }

    /** Blocks only fsyncs. */
    public void hangFsyncs() {
        onlyFsyncs = true;
        hanging.writeLock().lock();
    }

    /** Blocks reads and fsyncs. */
    public void hangReads() {
        hangsReads = true;
        onlyFsyncs = true;
        hanging.writeLock().lock();
    }

    public void resume() {
        hangsReads = false;
        hanging.writeLock().unlock();
    }

    /** Returns the number of blocked operations. */
    public int blockedOperations() {
        return hanging.getQueueLength();
    }

    @Override
    public Storage storageOf(MemberId replica) {
        return new HangingStorage();
    }

    @Override
    public void quarantine(MemberId replica) throws IOException {
        for (String name : storage.list()) {
            storage.delete(name);
        }
        storage.syncDirectory();
        quarantineCount.incrementAndGet();
    }

    @Override
    public void delete(MemberId replica) throws IOException {
        for (String name : storage.list()) {
            storage.delete(name);
        }
    }

    /** Returns the number of logs that were quarantined. This disk deletes them. */
    public int quarantineCount() {
        return quarantineCount.get();
    }

    @Override
    public DiskSpace space() {
        return space;
    }

    private interface Operation {
        void run() throws IOException;
    }

    private void change(Operation operation) throws IOException {
        if (onlyFsyncs) {
            operation.run();
        } else {
            waitAndRun(operation);
        }
    }

    private void waitAndRun(Operation operation) throws IOException {
        hanging.readLock().lock();
        try {
            operation.run();
        } finally {
            hanging.readLock().unlock();
        }
    }

    private final class HangingStorage implements Storage {
        @Override
        public List<String> list() {
            return storage.list();
        }

        @Override
        public StorageFile create(String name) throws IOException {
            return new HangingFile(storage.create(name));
        }

        @Override
        public StorageFile open(String name) throws IOException {
            return new HangingFile(storage.open(name));
        }

        @Override
        public void delete(String name) throws IOException {
            change(() -> storage.delete(name));
        }

        @Override
        public void rename(String from, String to) throws IOException {
            change(() -> storage.rename(from, to));
        }

        @Override
        public void syncDirectory() throws IOException {
            change(storage::syncDirectory);
        }

        @Override
        public void deleteDirectory() throws IOException {
            storage.deleteDirectory();
        }

        @Override
        public String toString() {
            return storage.toString();
        }
    }

    private final class HangingFile implements StorageFile {
        private final StorageFile file;

        HangingFile(StorageFile file) {
            this.file = file;
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            if (!hangsReads) {
                return file.read(target, position);
            }
            int[] count = new int[1];
            waitAndRun(() -> count[0] = file.read(target, position));
            return count[0];
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            change(() -> file.write(source, position));
        }

        @Override
        public void flush() throws IOException {
            waitAndRun(file::flush);
        }

        @Override
        public void truncate(long sizeBytes) throws IOException {
            change(() -> file.truncate(sizeBytes));
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
