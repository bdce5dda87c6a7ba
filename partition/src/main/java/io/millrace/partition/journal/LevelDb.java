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
 * An open LevelDB that nobody uses any more once it is closed: the native library would take the process with it. What is
 * read has good checksums; what is written is forced to disk. All of it blocks.
 */
final class LevelDb implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LevelDb.class);

    /** In what LevelDB says of a damaged one. */
    private static final String CORRUPTION = "Corruption";

    private static final ReadOptions CHECKED = new ReadOptions().verifyChecksums(true);
    private static final WriteOptions FORCED = new WriteOptions().sync(true);

    private final DB db;
    private final LongSupplier freeBytes;
    /** Read by who uses the database, written by who closes it. */
    private final ReadWriteLock use = new ReentrantReadWriteLock();

    private boolean closed;

    private LevelDb(DB db, LongSupplier freeBytes) {
        this.db = db;
        this.freeBytes = freeBytes;
    }

    static void loadNativeLibrary() {
        NativeDB.LIBRARY.load();
    }

    /** Made if there is none. Its disk must have {@link JournalRoom}. */
    static LevelDb open(File directory) throws IOException {
        return open(directory, directory::getUsableSpace);
    }

    /** The same; one that is damaged, be it in a single row, is set aside. Replicas find that by their logs. */
    static LevelDb openOrBeginAnew(File directory) throws IOException {
        try {
            return openWhole(directory);
        } catch (IOException | RuntimeException e) {
            if (!String.valueOf(e.getMessage()).contains(CORRUPTION)) {
                throw e;
            }
            File aside = new File(directory.getPath() + "-damaged-" + System.currentTimeMillis());
            LOG.error("The journal is damaged: it is set aside as {}, and begins anew", aside, e);
            Files.move(directory.toPath(), aside.toPath());
            return open(directory);
        }
    }

    /** LevelDB looks at its tables only when it needs them: a replica whose rows are damaged would fail at each start. And of its log it leaves out what is. */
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
            boolean isOfDisk = e.getClass() == IOException.class; // others tell of rights, for example
            throw isOfDisk ? new IOException(CORRUPTION + ": " + log + " cannot be read", e) : e;
        }
    }

    /** @param freeBytes on its disk, now */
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
     * Visits rows in the order of their keys.
     *
     * @param visitor tells whether to go on
     */
    void scan(byte[] from, Predicate<Map.Entry<byte[], byte[]>> visitor) {
        use.readLock().lock();
        try {
            checkOpen();
            try (DBIterator rows = db.iterator(CHECKED)) {
                rows.seek(from);
                while (rows.hasNext() && visitor.test(rows.next())) {
                    // until the visitor has seen enough
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            use.readLock().unlock();
        }
    }

    /** All of it or nothing. */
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

    /** Waits for those that use it. */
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
