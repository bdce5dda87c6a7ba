package io.millrace.partition.replica;

import io.millrace.partition.log.CacheSpace;
import io.millrace.partition.log.EntriesUnavailableException;
import io.millrace.partition.log.EntryCache;
import io.millrace.partition.log.FileSlice;
import io.millrace.partition.log.LogClosedException;
import io.millrace.partition.log.OffsetReader;
import io.millrace.partition.log.SegmentSummary;
import io.millrace.partition.log.SegmentedLog;
import io.millrace.partition.log.SnapshotFold;
import io.millrace.partition.raft.Configuration;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.raft.Snapshot;
import io.millrace.partition.raft.StateMachine;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A replica's log with its tail cached in memory. Cache hits complete immediately. Misses run on the blocking I/O
 * dispatcher and trigger read-ahead.
 *
 * <p>The Raft actor reports appends and truncations before the {@link LogWriter} performs them, and later reports what
 * has been flushed. In between, the files may lack entries or still hold overwritten ones. Unflushed entries therefore
 * stay in the cache, and file reads never reach their indexes.
 */
final class CachedLog implements ReplicaLog {
    private interface Read<T> {
        T run() throws IOException;
    }

    private static final Logger LOG = LoggerFactory.getLogger(CachedLog.class);

    /**
     * A truncation can fail a concurrent read of earlier entries. A replica never truncates this often during one read.
     */
    private static final int READ_ATTEMPTS_MAX = 5;

    /** The number of slices to prefetch after a requested one. */
    private static final int SLICES_AHEAD = 2;

    private final SegmentedLog log;
    private final long behindBytes;
    private final Executor blocking;
    private final EntryCache cache;
    private final ReadAhead ahead;
    private final CheckedSlices slices;
    private final LongSupplier monotonicMillis;
    private final OffsetReader offsets;

    /** The offset at which an installed snapshot restarted the log. The files may not reflect it yet. */
    private volatile long restartOffset;

    private volatile boolean ended;

    /** All appended entries up to this index are in the files. Accessed only by the Raft actor. */
    private long forcedIndex;

    CachedLog(
            SegmentedLog log,
            OffsetReader offsets,
            CacheSpace caches,
            long behindBytes,
            Executor blocking,
            ReadAhead ahead,
            CheckedSlices slices,
            LongSupplier monotonicMillis) {
        this.log = log;
        this.offsets = offsets;
        this.ahead = ahead;
        this.slices = slices;
        this.monotonicMillis = monotonicMillis;
        this.behindBytes = behindBytes;
        this.blocking = blocking;
        this.cache = new EntryCache(caches, offsets, log.nextOffset());
        forced(log.lastPosition().index());
    }

    void appended(List<Entry> entries) {
        cache.append(entries);
    }

    void truncatedFrom(long index) {
        cache.truncateFrom(index, cache.nextOffsetAt(index - 1).orElse(EntryCache.UNKNOWN));
        forced(Math.min(forcedIndex, index - 1));
    }

    /** Discards the whole log in favor of a snapshot. */
    void restartedAfter(Snapshot snapshot) {
        restartOffset = snapshot.nextOffset();
        cache.truncateFrom(0, snapshot.nextOffset());
        forced(snapshot.position().index());
    }

    /** Records that the files hold the latest version of every entry up to this index. */
    void forced(long index) {
        forcedIndex = index;
        cache.keepFrom(index + 1);
    }

    /** Releases the cache. After this call there are no appends, and no reads of entries that are not in the files. */
    void ended() {
        ended = true;
        cache.clear();
        slices.forget(this);
        ahead.forget(this);
    }

    boolean hasEnded() {
        return ended;
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromIndex, long toIndex, int maxBytes) {
        Optional<List<Entry>> cached = cache.read(fromIndex, toIndex, maxBytes);
        if (cached.isPresent()) {
            return CompletableFuture.completedFuture(cached.get());
        }
        long until = Math.min(toIndex, lastInFiles());
        return blocking(() -> log.read(fromIndex, until, maxBytes));
    }

    @Override
    public CompletionStage<List<Entry>> readFromOffset(long offset, long toIndex, int maxBytes) {
        OptionalLong index = cache.indexOfOffset(offset);
        if (index.isPresent()) {
            return read(index.getAsLong(), toIndex, maxBytes);
        }
        CompletionStage<List<Entry>> entries = ahead.take(this, offset)
                .map(begun -> orElse(begun, () -> fromFiles(offset, toIndex, maxBytes)))
                .orElseGet(() -> fromFiles(offset, toIndex, maxBytes));
        return entries.thenApply(read -> {
            readAhead(read, toIndex, maxBytes);
            return read;
        });
    }

    private CompletionStage<List<Entry>> fromFiles(long offset, long toIndex, int maxBytes) {
        long until = Math.min(toIndex, lastInFiles());
        return blocking(() -> log.read(log.indexOfOffset(offset), until, maxBytes));
    }

    /** Returns the read-ahead result. Falls back to a new read if it failed or had no records when it ran. */
    private static CompletionStage<List<Entry>> orElse(
            CompletionStage<List<Entry>> begun, Supplier<CompletionStage<List<Entry>>> other) {
        return begun.handle((entries, failure) -> failure == null && lastWithRecords(entries) != null
                        ? CompletableFuture.completedFuture(entries)
                        : other.get())
                .thenCompose(stage -> stage);
    }

    /**
     * Prefetches the entries that follow a read. Only committed entries are read, so the result cannot become stale.
     */
    private void readAhead(List<Entry> read, long toIndex, int maxBytes) {
        Entry records = lastWithRecords(read);
        long from = read.isEmpty() ? Long.MAX_VALUE : read.get(read.size() - 1).index() + 1;
        long until = Math.min(toIndex, lastInFiles());
        if (records != null && from <= until) {
            long next = offsets.nextOffset(records.payload(), offsets.baseOffset(records.payload()));
            var unused = ahead.begin(this, next, () -> blocking(() -> log.read(from, until, maxBytes)));
        }
    }

    @Override
    public CompletionStage<Optional<FileSlice>> sliceFromOffset(long offset, long toIndex, int maxBytes) {
        if (cache.indexOfOffset(offset).isPresent()) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return slices.take(
                        new CheckedSlices.Wish(this, offset, maxBytes),
                        monotonicMillis.getAsLong(),
                        () -> slice(offset, toIndex, maxBytes))
                .thenApply(slice -> {
                    slice.ifPresent(read -> sliceAhead(read.nextOffset(), toIndex, maxBytes, SLICES_AHEAD));
                    return slice;
                });
    }

    private CompletionStage<Optional<FileSlice>> slice(long offset, long toIndex, int maxBytes) {
        long until = Math.min(toIndex, lastInFiles());
        return blocking(() -> log.slice(offset, until, maxBytes));
    }

    /** Prefetches the next slices, so that disk reads overlap with the client's processing. */
    private void sliceAhead(long offset, long toIndex, int maxBytes, int times) {
        if (times > 0
                && offset < log.nextOffset()
                && cache.indexOfOffset(offset).isEmpty()) {
            var unused = slices.lookAhead(
                            new CheckedSlices.Wish(this, offset, maxBytes),
                            monotonicMillis.getAsLong(),
                            () -> slice(offset, toIndex, maxBytes))
                    .thenAccept(slice ->
                            slice.ifPresent(read -> sliceAhead(read.nextOffset(), toIndex, maxBytes, times - 1)));
        }
    }

    private static @Nullable Entry lastWithRecords(List<Entry> entries) {
        for (int i = entries.size() - 1; i >= 0; i--) {
            if (entries.get(i).type() == EntryType.DATA) {
                return entries.get(i);
            }
        }
        return null;
    }

    @Override
    public CompletionStage<Optional<TimedOffset>> findTimestamp(long timestampMillis, long toIndex) {
        return blocking(() -> {
            while (true) {
                long until = Math.min(toIndex, lastInFiles());
                OptionalLong index = log.indexOfTimestamp(timestampMillis);
                if (index.isPresent() && index.getAsLong() <= until) {
                    List<Entry> entry = log.read(index.getAsLong(), index.getAsLong(), 0);
                    return TimedOffset.firstIn(entry.get(0), timestampMillis);
                }
                if (until == toIndex) {
                    return Optional.empty();
                }
                Optional<List<Entry>> cached = cache.read(until + 1, toIndex, Integer.MAX_VALUE);
                if (cached.isPresent()) {
                    return cached.get().stream()
                            .flatMap(entry -> TimedOffset.firstIn(entry, timestampMillis).stream())
                            .findFirst();
                }
                // The entries were flushed and evicted from the cache in the meantime. Retry from the files.
            }
        });
    }

    /** Returns the last index that is safe to read from the files: the one before the oldest cached entry. */
    private long lastInFiles() {
        return cache.firstIndex().orElse(Long.MAX_VALUE) - 1;
    }

    @Override
    public CompletionStage<Long> nextOffsetAt(long index) {
        return blocking(() -> log.nextOffsetAt(index));
    }

    @Override
    public CompletionStage<Optional<Snapshot>> startSnapshot() {
        return blocking(log::startSnapshot);
    }

    /** Returns the encoded snapshot at this position. */
    CompletionStage<Payload> encodedSnapshot(LogPosition position) {
        return blocking(() -> log.encodedSnapshot(position));
    }

    /**
     * Closes the read-only files of an idle log. It keeps only the active segment open, so a broker can hold thousands
     * of logs.
     */
    void rest() {
        blocking.execute(() -> {
            try {
                log.closeReadFiles();
            } catch (IOException e) {
                LOG.warn("Cannot close the log's read-only files", e);
            }
        });
    }

    /** Returns whether this entry and all later ones are cached. */
    boolean hasInMemory(long index) {
        return index > lastInFiles();
    }

    /**
     * Returns the segment boundary up to which the log prefix can be truncated. See {@link SegmentedLog#trimmableTo}.
     */
    LogPosition trimmableTo(long index) {
        return log.trimmableTo(index);
    }

    boolean isInGrowingSegment(long index) {
        List<SegmentSummary> segments = log.segments();
        return index >= segments.get(segments.size() - 1).firstIndex();
    }

    /** Builds a snapshot on the given executor, which can take a long time. See {@link SnapshotFold#of}. */
    CompletionStage<Snapshot> fold(
            LogPosition position, Configuration founding, StateMachine stateMachine, Executor patient) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return SnapshotFold.of(log, position, founding, stateMachine);
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                },
                patient);
    }

    @Override
    public boolean isBehind() {
        return cache.keptBytes() > behindBytes;
    }

    LogPosition start() {
        return log.start();
    }

    @Override
    public long firstIndex() {
        return log.firstIndex();
    }

    @Override
    public long startOffset() {
        return Math.max(restartOffset, log.logStartOffset());
    }

    @Override
    public long sizeBytes() {
        return log.sizeBytes();
    }

    @Override
    public List<SegmentSummary> segments() {
        return log.segments();
    }

    private <T> CompletionStage<T> blocking(Read<T> read) {
        return CompletableFuture.supplyAsync(
                () -> {
                    for (int attempt = 1; ; attempt++) {
                        try {
                            return read.run();
                        } catch (IOException e) {
                            if (!(e instanceof EntriesUnavailableException)
                                    || e instanceof LogClosedException
                                    || attempt == READ_ATTEMPTS_MAX) {
                                throw new CompletionException(e);
                            }
                        }
                    }
                },
                blocking);
    }
}
