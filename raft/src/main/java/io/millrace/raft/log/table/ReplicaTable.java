package io.millrace.raft.log.table;

import io.millrace.common.net.PeriodicTask;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.log.table.TableFile.RowKey;
import io.millrace.raft.model.DirectoryPosition;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A broker's table of lower bounds on what its replicas have made durable. A replica that starts with less than its
 * row says has lost data.
 *
 * <p><b>Invariant: a row on disk never exceeds what is durable.</b> The owner of a row raises it after its own fsync
 * and before it acknowledges anything. That costs one write, but no fsync. The rows are therefore exact after a crash
 * of the process, and about one second old after a power failure. The owner lowers its row durably before it removes
 * anything, so that a correct truncation never looks like damage.
 *
 * <p>A failed write does not fail the replicas, because an old row is still a lower bound. The next {@link #flush}
 * writes all rows to a new file.
 *
 * <p>The table also stores the history of its directory, and the positions of the peers, for {@link DirectoryAge}.
 *
 * <p>Thread-safe. Reading a row never blocks, and changing one can block on the disk.
 */
public final class ReplicaTable implements AutoCloseable {
    public static final String FILE = "replica-table";

    private static final Logger LOG = LoggerFactory.getLogger(ReplicaTable.class);
    private static final String TEMPORARY_FILE = FILE + ".tmp";
    private static final long FLUSH_INTERVAL_MILLIS = 1_000;

    /** The file is replaced when it exceeds twice its initial size by this much. */
    static final long GROWTH_BYTES_MAX = 1 << 20;

    /** The number of broker ids for which positions are stored. A cluster has at most 1,024 brokers at a time. */
    private static final int PEERS_MAX = 4_096;

    private final Storage directory;
    private final Optional<String> damage;

    /** Changed only under the lock of this object, which also guards the next six fields. */
    private final Map<RowKey, LowerBound> rows = new ConcurrentHashMap<>();

    private final Map<RowKey, byte[]> summaries = new ConcurrentHashMap<>();
    private final ByteArrayOutputStream stagedChanges = new ByteArrayOutputStream();

    /** The files that have all written changes. There are two while one replaces the other, and none after an error. */
    private final List<TableFile> files = new ArrayList<>();

    private long changeCount;

    /** The current run, or 0 if an offline tool uses the table. */
    private long run;

    /** Whether a replica has changed a row since the count of the run was last raised. */
    private boolean replicasChanged;

    private volatile DirectoryPosition durablePosition = DirectoryPosition.NONE;

    /** The peers' positions, by broker id. Event loops change them, so they reach their rows only in the next flush. */
    private final Map<Integer, DirectoryPosition> peerPositions = new ConcurrentHashMap<>();

    /** Guards the fields below. Changes do not take it, so they never wait for an fsync of the table. */
    private final Object flushLock = new Object();

    private long flushedChangeCount = -1;
    private long replaceAtBytes;
    private boolean failing;
    private boolean closed;
    private @Nullable ScheduledExecutorService flusher;

    private ReplicaTable(Storage directory) throws IOException {
        this.directory = directory;
        this.damage = load();
        if (damage.isPresent()) {
            summaries.clear(); // The lost changes may have removed them.
            // A history without its end would look like that of an old copy.
            rows.keySet().removeIf(ReplicaTable::isPosition);
        }
        for (String peer : names(RowKind.PEER)) {
            peerPositions.put(Integer.valueOf(peer), positionIn(row(RowKind.PEER, peer)));
        }
    }

    /** Reads the table in a directory, as far as it is readable. It changes no file before the first {@link #flush}. */
    public static ReplicaTable read(Storage directory) throws IOException {
        return new ReplicaTable(directory);
    }

    private Optional<String> load() throws IOException {
        try (StorageFile file = directory.open(FILE)) {
            return TableFile.read(file, this::apply);
        } catch (NoSuchFileException e) {
            return Optional.of("is missing");
        }
    }

    /** Returns what was wrong with the file when it was read, such as "is missing". Rows may then be absent or old. */
    public Optional<String> damage() {
        return damage;
    }

    /** Flushes the table now, and then once per second until it is closed. */
    public void start() throws IOException {
        synchronized (flushLock) {
            flush();
            flusher = Executors.newSingleThreadScheduledExecutor(new DefaultThreadFactory(FILE, true));
            var _ = PeriodicTask.retrying("replica-table-flush", this::flushOrWarn)
                    .start(flusher, Duration.ofMillis(FLUSH_INTERVAL_MILLIS));
        }
    }

    public Row row(RowKind kind, String name) {
        return new Row(new RowKey(kind.code, name));
    }

    /** Returns the names of the existing rows of one kind, sorted. */
    public List<String> names(RowKind kind) {
        return rows.keySet().stream()
                .filter(key -> key.kind() == kind.code)
                .map(RowKey::name)
                .sorted()
                .toList();
    }

    /** Durably removes all summaries, so that every replica opens and checks its log. */
    public void clearSummaries() throws IOException {
        synchronized (this) {
            if (summaries.isEmpty()) {
                return;
            }
            List.copyOf(summaries.keySet()).forEach(key -> stage(key, new Row(key).get(), null));
        }
        flush();
    }

    /** Returns the runs in the directory's history, the oldest first. */
    List<Long> runs() {
        return names(RowKind.RUN).stream().map(Long::valueOf).sorted().toList();
    }

    Row runRow(long number) {
        return row(RowKind.RUN, Long.toString(number));
    }

    /** Adds a run to the history. Its count rises with each flush that covers a change of a replica. */
    synchronized void beginRun(long number) {
        run = number;
        runRow(number).stageRaise(new LowerBound(number, 0));
    }

    /** Returns the position of the current run that the last flush has made durable. Does not block. */
    DirectoryPosition durablePosition() {
        return durablePosition;
    }

    /** Returns the last position that a peer has announced. Does not block. */
    DirectoryPosition positionOf(int peer) {
        return peerPositions.getOrDefault(peer, DirectoryPosition.NONE);
    }

    /** Stores a peer's position in the next flush. Does not block. */
    void notePosition(int peer, DirectoryPosition position) {
        if (!position.equals(DirectoryPosition.NONE)
                && (peerPositions.size() < PEERS_MAX || peerPositions.containsKey(peer))) {
            peerPositions.put(peer, position);
        }
    }

    /** Returns this directory's position, which the flush in progress will make durable. */
    private DirectoryPosition stagePositions() {
        peerPositions.forEach((peer, position) ->
                row(RowKind.PEER, peer.toString()).stageRaise(new LowerBound(position.run(), position.count())));
        Row own = runRow(run);
        // Positions do not count as changes. Otherwise idle brokers would make each other flush for ever.
        if (replicasChanged && run != 0) {
            own.stageRaise(new LowerBound(run, own.get().position() + 1));
            replicasChanged = false;
        }
        return positionIn(own);
    }

    private static DirectoryPosition positionIn(Row row) {
        LowerBound bound = row.get();
        return new DirectoryPosition(bound.epoch(), bound.position());
    }

    private static boolean isPosition(RowKey key) {
        return key.kind() == RowKind.RUN.code || key.kind() == RowKind.PEER.code;
    }

    /** The access to one row, which need not exist. */
    public final class Row {
        private final RowKey key;

        private Row(RowKey key) {
            this.key = key;
        }

        public LowerBound get() {
            return rows.getOrDefault(key, LowerBound.ZERO);
        }

        /**
         * Raises the row unless it is higher already. A crash of the process cannot undo this after it has returned.
         */
        public void raise(LowerBound durable) {
            stageRaise(durable);
            writeStaged();
        }

        /** Like {@link #raise}, but the caller must call {@link #writeStaged}, which can cover many rows. */
        public void stageRaise(LowerBound durable) {
            synchronized (ReplicaTable.this) {
                if (durable.exceeds(get())) {
                    stage(key, durable, null);
                }
            }
        }

        /** Lowers the row unless it is lower already, and flushes the table. After a failure, the row is unchanged. */
        public void lower(LowerBound remaining) throws IOException {
            LowerBound before = get();
            set(before.exceeds(remaining) ? remaining : before);
            try {
                flush();
            } catch (IOException e) {
                set(before); // The disk may still have this value, so the owner's next attempt must see it.
                throw e;
            }
        }

        /** Replaces the row without an fsync. Use it only where the old value does no harm after a power failure. */
        public void set(LowerBound bound) {
            synchronized (ReplicaTable.this) {
                if (!bound.equals(get())) {
                    stage(key, bound, null);
                    writeStaged();
                }
            }
        }

        /** Returns the summary of the row's owner. Any change of the bound removes it. */
        Optional<byte[]> summary() {
            return Optional.ofNullable(summaries.get(key));
        }

        /** Stores a summary without an fsync, or returns false if the row has another bound. */
        boolean setSummary(LowerBound expected, byte[] summary) {
            synchronized (ReplicaTable.this) {
                boolean matches = expected.equals(rows.get(key));
                if (matches) {
                    stage(key, expected, summary);
                    writeStaged();
                }
                return matches;
            }
        }

        /** Durably removes the summary, if there is one. After a failure, the row is unchanged. */
        void clearSummary() throws IOException {
            byte[] before = summaries.get(key);
            if (before == null) {
                return;
            }
            synchronized (ReplicaTable.this) {
                stage(key, get(), null);
            }
            try {
                flush();
            } catch (IOException e) {
                setSummary(get(), before); // The disk may still have it, so the next attempt must flush again.
                throw e;
            }
        }

        /** Removes the row without an fsync, like {@link #set}. */
        public void remove() {
            set(LowerBound.ZERO);
        }
    }

    private void stage(RowKey key, LowerBound bound, byte @Nullable [] summary) {
        apply(key, bound, summary);
        stagedChanges.writeBytes(TableFile.encode(key, bound, summary));
        changeCount++;
        replicasChanged |= !isPosition(key);
    }

    private void apply(RowKey key, LowerBound bound, byte @Nullable [] summary) {
        if (summary == null) {
            summaries.remove(key);
        } else {
            summaries.put(key, summary);
        }
        if (bound.equals(LowerBound.ZERO)) {
            rows.remove(key);
        } else {
            rows.put(key, bound);
        }
    }

    /** Writes the staged changes without an fsync. */
    public synchronized void writeStaged() {
        if (stagedChanges.size() == 0) {
            return;
        }
        byte[] changes = stagedChanges.toByteArray();
        stagedChanges.reset();
        for (TableFile file : List.copyOf(files)) {
            try {
                file.append(changes);
            } catch (IOException e) {
                LOG.debug("Cannot write to the replica table in {}", directory, e); // The next flush reports it.
                abandon(file);
            }
        }
    }

    /** Makes all changes so far durable. */
    public void flush() throws IOException {
        synchronized (flushLock) {
            if (closed) {
                throw new ClosedChannelException();
            }
            long covered;
            TableFile current;
            DirectoryPosition position;
            synchronized (this) {
                position = stagePositions();
                writeStaged();
                covered = changeCount;
                current = files.isEmpty() ? null : files.get(0);
            }
            if (covered == flushedChangeCount) {
                return;
            }
            try {
                if (current == null || current.sizeBytes() > replaceAtBytes) {
                    replace(current);
                } else {
                    current.flush();
                }
            } catch (IOException e) {
                abandonAll(); // After a failed fsync, a second one could succeed without writing anything.
                throw e;
            }
            flushedChangeCount = covered;
            durablePosition = position;
        }
    }

    /** Changes go to both files meanwhile, because the process may crash before or after the rename. */
    private void replace(@Nullable TableFile old) throws IOException {
        directory.delete(TEMPORARY_FILE);
        TableFile next = new TableFile(directory.create(TEMPORARY_FILE));
        synchronized (this) {
            writeStaged();
            files.add(next);
            ByteArrayOutputStream all = new ByteArrayOutputStream();
            rows.forEach((key, bound) -> all.writeBytes(TableFile.encode(key, bound, summaries.get(key))));
            next.start(all.toByteArray());
            replaceAtBytes = 2 * next.sizeBytes() + GROWTH_BYTES_MAX;
        }
        next.flush();
        directory.rename(TEMPORARY_FILE, FILE);
        directory.syncDirectory();
        if (old != null) {
            abandon(old);
        }
    }

    private synchronized void abandonAll() {
        List.copyOf(files).forEach(this::abandon);
    }

    private void abandon(TableFile file) {
        synchronized (this) {
            files.remove(file);
        }
        try {
            file.close();
        } catch (IOException e) {
            LOG.debug("Cannot close the replica table in {}", directory, e);
        }
    }

    private void flushOrWarn() {
        synchronized (flushLock) {
            try {
                flush();
                failing = false;
            } catch (IOException | RuntimeException e) {
                if (!failing && !closed) {
                    LOG.warn(
                            "Cannot write the replica table in {}; retrying every second: {}", directory, e.toString());
                }
                failing = true;
            }
        }
    }

    /** Flushes a table that was started, and closes its file. */
    @Override
    public void close() {
        synchronized (flushLock) {
            if (flusher != null) {
                flusher.shutdown();
                flushOrWarn();
            }
            closed = true;
            abandonAll();
        }
    }
}
