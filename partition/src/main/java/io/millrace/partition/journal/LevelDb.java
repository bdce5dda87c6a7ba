package io.millrace.partition.journal;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.fusesource.leveldbjni.JniDBFactory;
import org.fusesource.leveldbjni.internal.NativeDB;
import org.iq80.leveldb.DB;
import org.iq80.leveldb.DBIterator;
import org.iq80.leveldb.Options;
import org.iq80.leveldb.ReadOptions;
import org.iq80.leveldb.WriteBatch;
import org.iq80.leveldb.WriteOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A LevelDB handle that prevents use after close, which would crash the process in native code. Reads verify checksums
 * and writes are fsynced. All methods block.
 */
final class LevelDb implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LevelDb.class);

    /** The text that identifies corruption in LevelDB's error messages. */
    private static final String CORRUPTION = "Corruption";

    private static final ReadOptions CHECKED = new ReadOptions().verifyChecksums(true);
    private static final WriteOptions FORCED = new WriteOptions().sync(true);

    private final DB db;
    private final LongSupplier freeBytes;
    /** Operations hold the read lock, and {@code close()} takes the write lock. */
    private final ReadWriteLock use = new ReentrantReadWriteLock();

    private boolean closed;

    private LevelDb(DB db, LongSupplier freeBytes) {
        this.db = db;
        this.freeBytes = freeBytes;
    }

    static void loadNativeLibrary() {
        NativeDB.LIBRARY.load();
    }

    /**
     * Opens the database, creating it if it does not exist. The disk must have the free space given by
     * {@link JournalRoom}.
     */
    static LevelDb open(File directory) throws IOException {
        return open(directory, directory::getUsableSpace);
    }

    /**
     * Opens the database. If even one row is corrupt, moves the database aside and creates an empty one. Replicas
     * detect the loss by comparing the journal with their logs.
     */
    static LevelDb openOrBeginAnew(File directory) throws IOException {
        try {
            return openWhole(directory);
        } catch (IOException | RuntimeException e) {
            if (!String.valueOf(e.getMessage()).contains(CORRUPTION)) {
                throw e;
            }
            File aside = new File(directory.getPath() + "-damaged-" + System.currentTimeMillis());
            LOG.error("The journal is corrupt; moving it to {} and creating an empty one", aside, e);
            Files.move(directory.toPath(), aside.toPath());
            return open(directory);
        }
    }

    /**
     * Opens the database and verifies all of it. LevelDB reads its tables lazily, so a replica with corrupt rows would
     * otherwise fail on every start. LevelDB also silently skips corrupt records in its log.
     */
    private static LevelDb openWhole(File directory) throws IOException {
        File[] logs = directory.listFiles((parent, name) -> name.endsWith(".log"));
        for (File log : logs == null ? new File[0] : logs) {
            if (LevelDbLog.isDamaged(contentOf(log))) {
                throw new IOException(CORRUPTION + " in " + log);
            }
        }
        LevelDb opened = open(directory);
        try {
            opened.scan(new byte[0], row -> true);
            return opened;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private static byte[] contentOf(File log) throws IOException {
        try {
            return Files.readAllBytes(log.toPath());
        } catch (IOException e) {
            // subclasses indicate other problems, such as missing permissions
            boolean isOfDisk = e.getClass() == IOException.class;
            throw isOfDisk ? new IOException(CORRUPTION + ": " + log + " cannot be read", e) : e;
        }
    }

    /**
     * Opens the database, creating it if it does not exist.
     *
     * @param freeBytes supplies the current free space on its disk
     */
    static LevelDb open(File directory, LongSupplier freeBytes) throws IOException {
        return new LevelDb(JniDBFactory.factory.open(directory, new Options().createIfMissing(true)), freeBytes);
    }

    byte @Nullable [] get(byte[] key) {
        use.readLock().lock();
        try {
            checkOpen();
            return db.get(key, CHECKED);
        } finally {
            use.readLock().unlock();
        }
    }

    /**
     * Visits rows in key order.
     *
     * @param visitor returns whether to continue
     */
    void scan(byte[] from, Predicate<Map.Entry<byte[], byte[]>> visitor) {
        use.readLock().lock();
        try {
            checkOpen();
            try (DBIterator rows = db.iterator(CHECKED)) {
                rows.seek(from);
                while (rows.hasNext() && visitor.test(rows.next())) {
                    // continue until the visitor returns false
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            use.readLock().unlock();
        }
    }

    /** Writes a batch atomically. */
    void write(Consumer<WriteBatch> content) {
        use.readLock().lock();
        try {
            checkOpen();
            JournalRoom.check(freeBytes.getAsLong());
            try (WriteBatch batch = db.createWriteBatch()) {
                content.accept(batch);
                db.write(batch, FORCED);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            use.readLock().unlock();
        }
    }

    /** Closes the database after all operations in progress have finished. */
    @Override
    public void close() throws IOException {
        use.writeLock().lock();
        try {
            if (!closed) {
                closed = true;
                db.close();
            }
        } finally {
            use.writeLock().unlock();
        }
    }

    private void checkOpen() {
        if (closed) {
            throw new IllegalStateException("the journal is closed");
        }
    }
}
