package io.millrace.raft.log.cache;

import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.CompactedLogSummary;
import io.millrace.raft.log.EntriesUnavailableException;
import io.millrace.raft.log.FileSlice;
import io.millrace.raft.log.LogClosedException;
import io.millrace.raft.log.RecentFsyncs;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SnapshotBuilder;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.StateMachine;
import java.io.IOException;
import java.util.ArrayList;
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
 * <p>The Raft actor reports appends and truncations before the {@code LogWriter} performs them, and later reports what
 * has been flushed. In between, the files may lack entries or still hold overwritten ones. Unflushed entries therefore
 * stay in the cache, and file reads never reach their indexes.
 */
public final class CachedLog implements ReplicaLog {
    private interface Read<T> {
        T run() throws IOException;
    }

    private static final Logger LOG = LoggerFactory.getLogger(CachedLog.class);

    /**
     * A truncation can fail a concurrent read of earlier entries. A replica never truncates this often during one read.
     */
    private static final int READ_ATTEMPTS_MAX = 5;

    /** The number of slices to prefetch after a requested one. */
    private static final int PREFETCH_SLICES = 2;

    private static final long KEEP_AFTER_READ_MILLIS = 60_000;

    private final SegmentedLog log;
    private final long unflushedBytesMax;
    private final Executor blocking;
    private final CacheBudget caches;
    private final EntryCache cache;
    private final ReadAheadCache readAheadCache;
    private final ValidatedSliceCache slices;
    private final LongSupplier monotonicMillis;
    private final OffsetReader offsets;

    /** The offset at which an installed snapshot restarted the log. The files may not reflect it yet. */
    private volatile long restartOffset;

    /** The index of that snapshot. */
    private volatile long restartIndex;

    private volatile boolean released;

    /** Whether a consumer has read since the last {@link #evictIfUnread}. */
    private volatile boolean wasRead;

    private long keepUntilMillis = Long.MIN_VALUE;
    /** Whether {@link #isBehind} has returned true since the last call of {@link #hasCaughtUp} that did. */
    private volatile boolean reportedBehind;

    /** All appended entries up to this index are in the files. Written only by the Raft actor. */
    private volatile long flushedIndex;

    public CachedLog(
            SegmentedLog log,
            OffsetReader offsets,
            CacheBudget caches,
            long unflushedBytesMax,
            Executor blocking,
            ReadAheadCache readAheadCache,
            ValidatedSliceCache slices,
            LongSupplier monotonicMillis) {
        this.log = log;
        this.offsets = offsets;
        this.readAheadCache = readAheadCache;
        this.slices = slices;
        this.monotonicMillis = monotonicMillis;
        this.unflushedBytesMax = unflushedBytesMax;
        this.blocking = blocking;
        this.caches = caches;
        this.cache = new EntryCache(caches, offsets, log.nextOffset());
        setFlushed(log.lastPosition().index());
    }

    public void onAppended(List<Entry> entries) {
        cache.append(entries);
    }

    public void onTruncated(long index) {
        cache.truncateFrom(index, cache.nextOffsetAt(index - 1).orElse(EntryCache.UNKNOWN));
        setFlushed(Math.min(flushedIndex, index - 1));
    }

    /** Discards the whole log in favor of a snapshot. */
    public void onSnapshotInstalled(Snapshot snapshot) {
        restartOffset = snapshot.nextOffset();
        restartIndex = snapshot.position().index();
        cache.truncateFrom(0, snapshot.nextOffset());
        setFlushed(snapshot.position().index());
    }

    /** Records that the files hold the latest version of every entry up to this index. */
    public void onFlushed(long index) {
        setFlushed(Math.max(
                flushedIndex, index)); // The reports of the writer and of the redo log can overtake each other.
    }

    /**
     * Evicts the flushed entries up to an index, unless this replica has consumers. Most followers have none, and entries
     * that stay in the cache are what the garbage collector has to copy.
     */
    public void evictIfUnread(long index) {
        long nowMillis = monotonicMillis.getAsLong();
        if (wasRead) {
            wasRead = false;
            keepUntilMillis = nowMillis + KEEP_AFTER_READ_MILLIS;
        } else if (nowMillis >= keepUntilMillis) {
            cache.evictThrough(index);
        }
    }

    private OptionalLong lookUp(long offset) {
        wasRead = true;
        return cache.indexOfOffset(offset);
    }

    private void setFlushed(long index) {
        flushedIndex = index;
        cache.pinFrom(index + 1);
    }

    /** Releases the cache. After this call there are no appends, and no reads of entries that are not in the files. */
    public void release() {
        released = true;
        cache.clear();
        slices.evict(this);
        readAheadCache.evict(this);
    }

    boolean isReleased() {
        return released;
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromIndex, long toIndex, int maxBytes) {
        Optional<List<Entry>> cached = cache.read(fromIndex, toIndex, maxBytes);
        if (cached.isPresent()) {
            return CompletableFuture.completedFuture(cached.get());
        }
        long until = Math.min(toIndex, lastIndexInFiles());
        return blocking(() -> log.read(fromIndex, until, maxBytes));
    }

    @Override
    public CompletionStage<List<Entry>> readFromOffset(long offset, long toIndex, int maxBytes) {
        OptionalLong index = lookUp(offset);
        if (index.isPresent()) {
            return read(index.getAsLong(), toIndex, maxBytes);
        }
        CompletionStage<List<Entry>> entries = readAheadCache
                .take(this, offset)
                .map(prefetched -> orElse(prefetched, () -> fromFiles(offset, toIndex, maxBytes)))
                .orElseGet(() -> fromFiles(offset, toIndex, maxBytes));
        return entries.thenApply(read -> {
            readAhead(read, toIndex, maxBytes);
            return withCachedTail(read, toIndex, maxBytes);
        });
    }

    @Override
    public CompletionStage<List<Entry>> peek(long offset, long toIndex) {
        OptionalLong index = cache.indexOfOffset(offset);
        return index.isPresent() ? read(index.getAsLong(), toIndex, 1) : fromFiles(offset, toIndex, 1);
    }

    /** Continues a read from the files in the cache, so that a consumer needs no further fetch for the last entries. */
    private List<Entry> withCachedTail(List<Entry> read, long toIndex, int maxBytes) {
        long remaining = maxBytes
                - read.stream().mapToLong(entry -> entry.payload().sizeBytes()).sum();
        if (read.isEmpty() || remaining <= 0) {
            return read;
        }
        List<Entry> all = new ArrayList<>(read);
        cache.read(read.get(read.size() - 1).index() + 1, toIndex, (int) remaining)
                .filter(tail -> tail.get(0).payload().sizeBytes() <= remaining)
                .ifPresent(all::addAll);
        return all;
    }

    @Override
    public List<Entry> readCached(long offset, long toIndex, int maxBytes) {
        OptionalLong index = lookUp(offset);
        return index.isEmpty()
                ? List.of()
                : cache.read(index.getAsLong(), toIndex, maxBytes).orElse(List.of());
    }

    @Override
    public CompletionStage<List<Entry>> readRange(long offset, long endOffset, long toIndex, int maxBytes) {
        OptionalLong index = lookUp(offset);
        if (index.isPresent()) {
            return read(index.getAsLong(), toIndex, maxBytes);
        }
        long until = Math.min(toIndex, lastIndexInFiles());
        return blocking(() -> rangeFromFiles(offset, endOffset, until, maxBytes));
    }

    private List<Entry> rangeFromFiles(long offset, long endOffset, long until, int maxBytes) throws IOException {
        List<Entry> found = new ArrayList<>();
        long next = offset;
        int remaining = maxBytes;
        RangeReadCache.Item hit = readAheadCache.ranges.find(this, next);
        for (; hit != null && hit.entry().index() <= until; hit = readAheadCache.ranges.find(this, next)) {
            found.add(hit.entry());
            remaining -= hit.baseOffset() < next ? 0 : hit.entry().payload().sizeBytes();
            next = hit.nextOffset();
            if (next >= endOffset || remaining <= 0 || hit.entry().index() == until) {
                return found;
            }
        }
        for (Entry entry : log.readRange(next, endOffset, until, remaining)) {
            found.add(entry);
            if (entry.type() == EntryType.DATA && entry.payload().sizeBytes() >= RangeReadCache.ENTRY_BYTES_MIN) {
                long base = offsets.baseOffset(entry.payload());
                readAheadCache.ranges.add(
                        new RangeReadCache.Item(this, base, offsets.nextOffset(entry.payload(), base), entry));
            }
        }
        return found;
    }

    private CompletionStage<List<Entry>> fromFiles(long offset, long toIndex, int maxBytes) {
        long until = Math.min(toIndex, lastIndexInFiles());
        return blocking(() -> log.read(log.indexOfOffset(offset), until, maxBytes));
    }

    /** Returns the read-ahead result. Falls back to a new read if it failed or had no records when it ran. */
    private static CompletionStage<List<Entry>> orElse(
            CompletionStage<List<Entry>> prefetched, Supplier<CompletionStage<List<Entry>>> other) {
        return prefetched
                .handle((entries, failure) -> failure == null && lastWithRecords(entries) != null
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
        long until = Math.min(toIndex, lastIndexInFiles());
        if (records != null && from <= until && records.payload().sizeBytes() <= ReadAheadCache.ENTRY_BYTES_MAX) {
            long next = offsets.nextOffset(records.payload(), offsets.baseOffset(records.payload()));
            var _ = readAheadCache.prefetch(this, next, () -> blocking(() -> log.read(from, until, maxBytes)));
        }
    }

    @Override
    public CompletionStage<Optional<FileSlice>> sliceFromOffset(long offset, long toIndex, int maxBytes) {
        if (lookUp(offset).isPresent()) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return slices.get(
                        new ValidatedSliceCache.Key(this, offset, maxBytes),
                        monotonicMillis.getAsLong(),
                        () -> slice(offset, toIndex, maxBytes))
                .thenApply(slice -> {
                    slice.ifPresent(read -> prefetchSlices(read.nextOffset(), toIndex, maxBytes, PREFETCH_SLICES));
                    return slice;
                });
    }

    private CompletionStage<Optional<FileSlice>> slice(long offset, long toIndex, int maxBytes) {
        long until = Math.min(toIndex, lastIndexInFiles());
        return blocking(() -> log.slice(offset, until, maxBytes));
    }

    /** Prefetches the next slices, so that disk reads overlap with the client's processing. */
    private void prefetchSlices(long offset, long toIndex, int maxBytes, int remaining) {
        if (remaining > 0
                && offset < log.nextOffset()
                && cache.indexOfOffset(offset).isEmpty()) {
            var _ = slices.prefetch(
                            new ValidatedSliceCache.Key(this, offset, maxBytes),
                            monotonicMillis.getAsLong(),
                            () -> slice(offset, toIndex, maxBytes))
                    .thenAccept(slice -> slice.ifPresent(
                            read -> prefetchSlices(read.nextOffset(), toIndex, maxBytes, remaining - 1)));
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
    public CompletionStage<Optional<OffsetAndTimestamp>> findTimestamp(
            long timestampMillis, long toIndex, Executor executor) {
        return blocking(executor, () -> {
            while (true) {
                long until = Math.min(toIndex, lastIndexInFiles());
                OptionalLong index = log.indexOfTimestamp(timestampMillis);
                if (index.isPresent() && index.getAsLong() <= until) {
                    List<Entry> entry = log.read(index.getAsLong(), index.getAsLong(), 0);
                    return OffsetAndTimestamp.firstIn(entry.get(0), timestampMillis);
                }
                if (until == toIndex) {
                    return Optional.empty();
                }
                Optional<List<Entry>> cached = cache.read(until + 1, toIndex, Integer.MAX_VALUE);
                if (cached.isPresent()) {
                    return cached.get().stream()
                            .flatMap(entry -> OffsetAndTimestamp.firstIn(entry, timestampMillis).stream())
                            .findFirst();
                }
                // The entries were flushed and evicted from the cache in the meantime. Retry from the files.
            }
        });
    }

    @Override
    public Optional<CompactedLogSummary> compacted() {
        return log.compacted().summary();
    }

    @Override
    public CompletionStage<Payload> readCompacted(long offset, long limitOffset, int maxBytes) {
        return blocking(() -> {
            try (CompactedLog file = log.compacted().open()) {
                return file == null ? Payload.EMPTY : file.read(offset, limitOffset, maxBytes);
            }
        });
    }

    @Override
    public CompletionStage<Optional<OffsetAndTimestamp>> findCompactedTimestamp(
            long timestampMillis, long fromOffset, long limitOffset, Executor executor) {
        return blocking(executor, () -> {
            try (CompactedLog file = log.compacted().open()) {
                return file == null
                        ? Optional.empty()
                        : OffsetAndTimestamp.firstIn(file, timestampMillis, fromOffset)
                                .filter(found -> found.offset() < limitOffset);
            }
        });
    }

    @Override
    public Optional<StableFiles> stableFiles(long commitIndex) {
        long stableIndex = Math.min(commitIndex, flushedIndex); // read first: a restart raises flushedIndex last
        return restartIndex > log.start().index() ? Optional.empty() : Optional.of(new StableFiles(log, stableIndex));
    }

    /** Returns the last index that is safe to read from the files: the one before the oldest cached entry. */
    private long lastIndexInFiles() {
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

    /**
     * Closes the read-only files of an idle log. It keeps only the active segment open, so a broker can hold thousands
     * of logs.
     */
    public void closeIdleFiles() {
        if (!log.hasReadFiles()) {
            return;
        }
        blocking.execute(() -> {
            try {
                log.closeReadFiles();
            } catch (IOException e) {
                LOG.warn("Cannot close the log's read-only files", e);
            }
        });
    }

    /** Returns whether this entry and all later ones are cached. */
    public boolean isCached(long index) {
        return index > lastIndexInFiles();
    }

    /**
     * Returns the segment boundary up to which the log prefix can be truncated. See {@link SegmentedLog#prefixTruncationPoint}.
     */
    public LogPosition prefixTruncationPoint(long index) {
        return log.prefixTruncationPoint(index);
    }

    public boolean isInActiveSegment(long index) {
        List<SegmentSummary> segments = log.segments();
        return index >= segments.get(segments.size() - 1).firstIndex();
    }

    /** Builds a snapshot on the given executor, which can take a long time. See {@link SnapshotBuilder#build}. */
    public CompletionStage<Snapshot> buildSnapshot(
            LogPosition position,
            Configuration bootstrapConfiguration,
            StateMachine stateMachine,
            Executor backgroundExecutor) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return SnapshotBuilder.build(log, position, bootstrapConfiguration, stateMachine);
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                },
                backgroundExecutor);
    }

    @Override
    public RecentFsyncs recentFsyncs() {
        return log.recentFsyncs();
    }

    @Override
    public boolean isBehind() {
        if (!hasTooManyUnflushedBytes()) {
            return false;
        }
        reportedBehind = true;
        return hasTooManyUnflushedBytes(); // A flush may have missed the flag.
    }

    /** Returns true once when the log is no longer {@link #isBehind}. Call it after each {@link #onFlushed}. */
    public boolean hasCaughtUp() {
        if (!reportedBehind || hasTooManyUnflushedBytes()) {
            return false;
        }
        reportedBehind = false;
        return true;
    }

    /** A log without unflushed entries may add one proposal even to a full budget, because no flush would wake it. */
    private boolean hasTooManyUnflushedBytes() {
        return cache.pinnedBytes() > (caches.isFull() ? 0 : unflushedBytesMax);
    }

    public LogPosition start() {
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
    public int snapshotBytes() {
        return log.snapshotBytes();
    }

    @Override
    public List<SegmentSummary> segments() {
        return log.segments();
    }

    private <T> CompletionStage<T> blocking(Read<T> read) {
        return blocking(blocking, read);
    }

    private static <T> CompletionStage<T> blocking(Executor blocking, Read<T> read) {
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
