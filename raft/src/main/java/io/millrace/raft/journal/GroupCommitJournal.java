package io.millrace.raft.journal;

import akka.persistence.AtomicWrite;
import akka.persistence.PersistentRepr;
import akka.persistence.journal.japi.AsyncWriteJournal;
import akka.serialization.Serialization;
import akka.serialization.SerializationExtension;
import com.typesafe.config.Config;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.iq80.leveldb.WriteBatch;
import scala.concurrent.Future;
import scala.jdk.javaapi.FutureConverters;

/**
 * An Akka Persistence journal backed by a single LevelDB database. It is designed for many actors that write rarely but
 * simultaneously: a thousand elections share a few fsyncs instead of waiting for a thousand sequential ones (see
 * {@link GroupCommit}).
 *
 * <p>Akka instantiates it when it is selected by {@code akka.persistence.journal.plugin}. The {@code dir} setting in
 * the plugin's section specifies the directory.
 */
public final class GroupCommitJournal extends AsyncWriteJournal {
    /** The check for lost events waits this long, so that it does not slow the start of the broker. */
    private static final long CHECK_DELAY_SECONDS = 10;

    /** The number of deletions per batch in {@link #deleteAll}. */
    private static final int DELETIONS_PER_WRITE = 1_000;

    /** The free space that deletions need in addition to that of other writes. */
    private static final long DELETION_HEADROOM_BYTES = 16 << 20;

    private final File directory;
    private final Serialization serialization;
    private final Executor blocking;
    private final boolean replaysOnlyLast;
    /** Completed exceptionally if the database could not be opened. */
    private final CompletableFuture<LevelDb> db = new CompletableFuture<>();

    private final GroupCommit commits;
    private final Optional<JournalListener> listener;

    /** The write in flight of each persistence id. An actor has at most one, and its successor waits for that. */
    private final Map<String, CompletableFuture<?>> writesInFlight = new ConcurrentHashMap<>();

    /**
     * Loads LevelDB's native library now instead of at its first use.
     *
     * @throws LinkageError if the library cannot be loaded
     */
    public static void loadNativeLibrary() {
        LevelDb.loadNativeLibrary();
    }

    /**
     * Opens the journal. If that fails, every request fails with the cause. Throwing would stop this actor, and the
     * requests would get no reply.
     *
     * @param config the plugin's configuration section
     */
    public GroupCommitJournal(Config config) {
        this.directory = new File(config.getString("dir"));
        this.replaysOnlyLast = config.getBoolean("replay-only-last");
        this.serialization = SerializationExtension.get(context().system());
        this.blocking = context().system().dispatchers().lookup(config.getString("blocking-dispatcher"));
        try {
            db.complete(LevelDb.openOrRecreate(directory));
        } catch (IOException | RuntimeException e) {
            db.completeExceptionally(
                    new IOException("cannot open the journal in " + directory + ": " + e.getMessage(), e));
        }
        this.listener = context().system().settings().setup().get(JournalListener.class);
        this.commits = new GroupCommit(this::write, blocking);
        listener.ifPresent(present -> present.onOpened(this::deleteAll));
        // This fails only if the journal is closed or unusable, which the members then report.
        var _ = CompletableFuture.runAsync(
                () -> listener.ifPresent(
                        present -> present.findLostEvents(id -> highestSequenceNr(new JournalKey(id), 1))),
                CompletableFuture.delayedExecutor(CHECK_DELAY_SECONDS, TimeUnit.SECONDS, blocking));
    }

    private void write(Consumer<WriteBatch> changes) {
        Runnable write = () -> db.join().write(changes);
        try {
            listener.ifPresentOrElse(present -> present.observe(write), write);
        } catch (RuntimeException e) {
            throw new JournalWriteException(e);
        }
    }

    @Override
    public void postStop() throws Exception {
        if (!db.isCompletedExceptionally()) {
            db.join().close();
        }
        super.postStop();
    }

    /** Writes the events. An empty result means that all writes succeeded. */
    @Override
    public Future<Iterable<Optional<Exception>>> doAsyncWriteMessages(Iterable<AtomicWrite> writes) {
        List<Map.Entry<byte[], byte[]>> rows = new ArrayList<>();
        for (AtomicWrite write : writes) {
            JournalKey key = new JournalKey(write.persistenceId());
            for (PersistentRepr event : scala.jdk.javaapi.CollectionConverters.asJava(write.payload())) {
                rows.add(Map.entry(
                        key.at(event.sequenceNr()),
                        serialization.serialize(event).get()));
            }
        }
        CompletionStage<Iterable<Optional<Exception>>> written = commits.write(
                        batch -> rows.forEach(row -> batch.put(row.getKey(), row.getValue())))
                .thenApplyAsync(
                        done -> {
                            listener.ifPresent(present -> writes.forEach(
                                    write -> present.onDurable(write.persistenceId(), write.highestSequenceNr())));
                            return List.of();
                        },
                        blocking);
        writes.forEach(write -> track(write.persistenceId(), written.toCompletableFuture()));
        return FutureConverters.asScala(written);
    }

    private void track(String persistenceId, CompletableFuture<?> write) {
        writesInFlight.put(persistenceId, write);
        var _ = write.whenComplete((done, failure) -> writesInFlight.remove(persistenceId, write));
    }

    @Override
    public Future<Void> doAsyncDeleteMessagesTo(String persistenceId, long toSequenceNr) {
        JournalKey key = new JournalKey(persistenceId);
        return FutureConverters.asScala(commits.write(batch -> {
            long deleted = deletedUpTo(key);
            long last = Math.min(toSequenceNr, highestSequenceNr(key, deleted + 1));
            for (long sequenceNr = deleted + 1; sequenceNr <= last; sequenceNr++) {
                batch.delete(key.at(sequenceNr));
            }
            if (last > deleted) {
                batch.put(
                        key.deletedUpTo(),
                        ByteBuffer.allocate(Long.BYTES).putLong(last).array());
            }
        }));
    }

    /**
     * Deletes every trace of the selected persistence ids, whose actors must never run again. Blocks, so it must not
     * run on the journal's own threads.
     */
    private void deleteAll(Predicate<String> isSelected) {
        List<byte[]> keys = new ArrayList<>();
        for (Optional<String> id = firstIdFrom(new byte[0]); id.isPresent(); ) {
            JournalKey key = new JournalKey(id.get());
            if (isSelected.test(id.get())) {
                scan(key, 0, (sequenceNr, _) -> keys.add(key.at(sequenceNr)));
            }
            id = firstIdFrom(key.end());
            if (keys.size() >= DELETIONS_PER_WRITE || (id.isEmpty() && !keys.isEmpty())) {
                if (directory.getUsableSpace() < JournalFreeSpace.BYTES_MIN + DELETION_HEADROOM_BYTES) {
                    return; // A write that finds the disk full fails all later ones, and this one can wait.
                }
                commits.write(batch -> keys.forEach(batch::delete))
                        .toCompletableFuture()
                        .join();
                keys.clear();
            }
        }
    }

    private Optional<String> firstIdFrom(byte[] key) {
        List<String> first = new ArrayList<>();
        db.join().scan(key, row -> {
            first.add(JournalKey.persistenceIdOf(row.getKey()));
            return false;
        });
        return first.stream().findFirst();
    }

    @Override
    public Future<Void> doAsyncReplayMessages(
            String persistenceId,
            long fromSequenceNr,
            long toSequenceNr,
            long max,
            Consumer<PersistentRepr> replayCallback) {
        JournalKey key = new JournalKey(persistenceId);
        return FutureConverters.asScala(CompletableFuture.runAsync(
                () -> {
                    long[] left = {max};
                    // Akka limits the range to the highest sequence number.
                    scan(key, Math.max(1, replaysOnlyLast ? toSequenceNr : fromSequenceNr), (sequenceNr, event) -> {
                        if (sequenceNr > toSequenceNr || left[0]-- <= 0) {
                            return false;
                        }
                        replayCallback.accept(serialization
                                .deserialize(event, PersistentRepr.class)
                                .get());
                        return true;
                    });
                },
                blocking));
    }

    /**
     * Starts every recovery, and first waits for a write that the actor's previous instance has left in flight. The new
     * instance would otherwise reuse that sequence number. It could also find the write in the replica table, and
     * conclude that the journal has lost a vote.
     */
    @Override
    public Future<Long> doAsyncReadHighestSequenceNr(String persistenceId, long fromSequenceNr) {
        JournalKey key = new JournalKey(persistenceId);
        return FutureConverters.asScala(writesInFlight
                .getOrDefault(persistenceId, CompletableFuture.completedFuture(null))
                .handleAsync((done, failure) -> highestSequenceNr(key, Math.max(1, fromSequenceNr)), blocking));
    }

    private long highestSequenceNr(JournalKey key, long from) {
        long[] highest = {deletedUpTo(key)};
        scan(key, from, (sequenceNr, event) -> {
            highest[0] = sequenceNr;
            return true;
        });
        return highest[0];
    }

    private long deletedUpTo(JournalKey key) {
        byte[] value = db.join().get(key.deletedUpTo());
        return value == null ? 0 : ByteBuffer.wrap(value).getLong();
    }

    private interface Visitor {
        /** Visits one event and returns whether to continue the scan. */
        boolean visit(long sequenceNr, byte[] event);
    }

    private void scan(JournalKey key, long from, Visitor visitor) {
        db.join()
                .scan(
                        key.at(from),
                        row -> key.matches(row.getKey())
                                && visitor.visit(key.sequenceNrOf(row.getKey()), row.getValue()));
    }
}
