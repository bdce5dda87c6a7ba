package io.millrace.raft.log.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.FileSlice;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests reads while the files lag behind appends and truncations. */
class CachedLogTest {
    private static final int ALL = 1 << 20;
    private static final long UNFLUSHED_BYTES_MAX = 5_000;

    /** Entries flushed by an earlier run. Some tests truncate the last two. */
    private static final List<Entry> OLD = List.of(
            noop(1, 1), data(2, 1, 0, "a"), data(3, 1, 1, "b"), data(4, 1, 2, "lost"), data(5, 1, 3, "lost too"));

    private final SimulatedStorage storage = new SimulatedStorage();
    private final SegmentedLog log;
    private final ArrayDeque<Runnable> reads = new ArrayDeque<>();
    private final ReadAheadCache readAheadCache = new ReadAheadCache(1);
    private final ValidatedSliceCache slices = new ValidatedSliceCache(4);
    private long nowMillis;

    CachedLogTest() throws IOException {
        log = SegmentedLog.open(storage, LogSettings.DEFAULT, OffsetReader.recordBatches());
        log.append(OLD);
        log.sync();
    }

    @AfterEach
    void close() throws IOException {
        log.close();
    }

    private CachedLog cached(int bytesMax) {
        CacheBudget space = new CacheBudget(new CacheBudget.Limits(bytesMax, bytesMax));
        return new CachedLog(
                log,
                OffsetReader.recordBatches(),
                space,
                UNFLUSHED_BYTES_MAX,
                reads::add,
                readAheadCache,
                slices,
                () -> nowMillis);
    }

    private static Entry noop(long index, long term) {
        return new Entry(index, term, EntryType.NOOP, Payload.EMPTY);
    }

    private static Entry data(long index, long term, long offset, String value) {
        Payload payload = RaftFixtures.batch(value);
        RecordBatches.assignOffsets(
                payload.array(), payload.arrayOffset(), payload.arrayOffset() + payload.sizeBytes(), offset, (int)
                        term);
        return new Entry(index, term, EntryType.DATA, payload);
    }

    private <T> T finish(CompletionStage<T> read) {
        while (!reads.isEmpty()) {
            reads.removeFirst().run();
        }
        return read.toCompletableFuture().join();
    }

    @Test
    void unflushedEntriesOfAllLogsShareOneBound() {
        CacheBudget budget = new CacheBudget(new CacheBudget.Limits(0, 0));
        List<CachedLog> logs = Stream.generate(() -> new CachedLog(
                        log,
                        OffsetReader.withoutOffsets(),
                        budget,
                        8 << 20,
                        reads::add,
                        readAheadCache,
                        slices,
                        () -> 0))
                .limit(10)
                .toList();
        List<Entry> megabyte = List.of(new Entry(6, 1, EntryType.DATA, Payload.wrap(new byte[1 << 20])));

        logs.subList(0, 7).forEach(each -> each.onAppended(megabyte));
        assertThat(logs).noneMatch(CachedLog::isBehind);
        logs.get(7).onAppended(megabyte);
        assertThat(budget.isFull()).isTrue();
        assertThat(logs.subList(0, 8)).allMatch(CachedLog::isBehind);

        logs.get(0).onFlushed(6);
        assertThat(budget.isFull()).isFalse();
        logs.get(1).onFlushed(6);
        assertThat(logs.get(1).hasCaughtUp())
                .as("although another log has freed the budget")
                .isTrue();
    }

    @Test
    void idleLogKeepsOnlyTheActiveSegmentOpen() {
        CachedLog cached = cached(0);
        finish(cached.read(1, 5, ALL));
        assertThat(storage.openFiles()).isEqualTo(2);
        cached.closeIdleFiles();
        reads.removeFirst().run();
        assertThat(storage.openFiles()).isEqualTo(1);
        assertThat(finish(cached.read(1, 5, ALL))).isEqualTo(OLD);
    }

    @Test
    void readPrefetchesTheFollowingEntry() {
        CachedLog cached = cached(0);
        assertThat(finish(cached.readFromOffset(0, 5, 1))).containsExactly(OLD.get(1));
        CompletionStage<List<Entry>> next = cached.readFromOffset(1, 5, 1);
        assertThat(next.toCompletableFuture()).isCompletedWithValue(List.of(OLD.get(2)));
        assertThat(reads).hasSize(1); // the next prefetch
        assertThat(finish(cached.readFromOffset(3, 5, 1))).containsExactly(OLD.get(4));
    }

    @Test
    void rangeIsReadWithoutLaterEntriesOrReadAhead() {
        CachedLog cached = cached(0);

        assertThat(finish(cached.readRange(1, 3, 5, ALL))).isEqualTo(OLD.subList(2, 4));
        assertThat(finish(cached.readRange(1, 3, 3, ALL))).containsExactly(OLD.get(2));
        assertThat(finish(cached.readRange(1, 3, 5, 1))).containsExactly(OLD.get(2));
        assertThat(finish(cached.readRange(3, 99, 5, ALL))).containsExactly(OLD.get(4));
        assertThat(readAheadCache.take(cached, 3)).isEmpty();
    }

    @Test
    void rangesShareALargeEntryUntilItIsEvicted() throws IOException {
        String large = "x".repeat(RangeReadCache.BYTES_MAX / 20);
        log.append(LongStream.range(4, 24)
                .mapToObj(offset -> data(offset + 2, 1, offset, large))
                .toList());
        log.append(List.of(noop(26, 1)));
        log.sync();
        CachedLog cached = cached(0);
        Entry first = finish(cached.readRange(4, 5, 26, ALL)).get(0);

        List<Entry> all = finish(cached.readRange(4, 99, 26, Integer.MAX_VALUE));

        assertThat(all).map(Entry::index).hasSize(21).isSorted().doesNotHaveDuplicates();
        assertThat(all.get(0)).isSameAs(first);
        assertThat(finish(cached.readRange(23, 99, 26, Integer.MAX_VALUE)))
                .singleElement()
                .isSameAs(all.get(19));
        assertThat(finish(cached.readRange(4, 5, 26, ALL))).singleElement().isNotSameAs(first);
        cached.release();
        assertThat(readAheadCache.ranges.find(cached, 4)).isNull();
    }

    @Test
    void slicingResumesAfterAnEntryThatIsTooSmall() throws IOException {
        log.append(
                List.of(data(6, 1, 4, "x".repeat(40_000)), data(7, 1, 5, "small"), data(8, 1, 6, "x".repeat(40_000))));
        log.sync();
        CachedLog cached = cached(0);
        assertThat(finish(cached.sliceFromOffset(3, 8, ALL))).isEmpty();
        assertThat(finish(cached.readFromOffset(3, 8, 1))).containsExactly(OLD.get(4));
        FileSlice slice = finish(cached.sliceFromOffset(4, 8, ALL)).orElseThrow();
        assertThat(slice.nextOffset()).isEqualTo(7);
        FileSlice less = finish(cached.sliceFromOffset(4, 8, 50_000)).orElseThrow();
        assertThat(less.nextOffset()).isEqualTo(6);
        assertThat(finish(cached.sliceFromOffset(6, 8, 1_000))).isEmpty();
    }

    @Test
    void recentlyValidatedSliceIsReusedByTheNextReader() throws IOException {
        log.append(List.of(data(6, 1, 4, "x".repeat(40_000)), data(7, 1, 5, "x".repeat(40_000))));
        log.sync();
        CachedLog cached = cached(0);
        FileSlice first = finish(cached.sliceFromOffset(4, 7, 50_000)).orElseThrow();
        FileSlice second = cached.sliceFromOffset(4, 7, 50_000)
                .toCompletableFuture()
                .getNow(Optional.empty())
                .orElseThrow();
        assertThat(second).isNotSameAs(first);
        assertThat(second.nextOffset()).isEqualTo(first.nextOffset());

        nowMillis += ValidatedSliceCache.TTL_MILLIS + 1;
        assertThat(cached.sliceFromOffset(4, 7, 50_000).toCompletableFuture()).isNotDone();
    }

    @Test
    void fastReaderDoesNotEvictSlicesPrefetchedForASlowReader() throws IOException {
        for (int i = 0; i < 8; i++) {
            log.append(List.of(data(6 + i, 1, 4 + i, "x".repeat(40_000))));
        }
        log.sync();
        CachedLog slow = cached(0);
        CachedLog fast = cached(0);
        finish(slow.sliceFromOffset(4, 13, 50_000));
        for (int offset = 4; offset < 12; offset++) {
            assertThat(finish(fast.sliceFromOffset(offset, 13, 50_000))).isPresent();
        }
        assertThat(slow.sliceFromOffset(5, 13, 50_000).toCompletableFuture()).isDone();
    }

    @Test
    void sliceThatCannotBeOpenedIsValidatedAgain() throws IOException {
        log.append(List.of(data(6, 1, 4, "x".repeat(40_000))));
        log.sync();
        CachedLog cached = cached(0);
        FileSlice slice = finish(cached.sliceFromOffset(4, 6, 50_000)).orElseThrow();
        log.closeReadFiles();
        for (String name : List.copyOf(storage.list())) {
            storage.delete(name);
        }
        assertThat(slice.open()).isFalse();
        finish(cached.sliceFromOffset(4, 6, 50_000)); // the last reader to get the stale slice
        assertThat(cached.sliceFromOffset(4, 6, 50_000).toCompletableFuture()).isNotDone();
    }

    @Test
    void shortSliceIsNotCached() throws IOException {
        log.append(List.of(data(6, 1, 4, "x".repeat(40_000))));
        log.sync();
        CachedLog cached = cached(0);
        assertThat(finish(cached.sliceFromOffset(4, 6, 100_000)).orElseThrow().nextOffset())
                .isEqualTo(5);
        log.append(List.of(data(7, 1, 5, "x".repeat(40_000))));
        log.sync();
        assertThat(finish(cached.sliceFromOffset(4, 7, 100_000)).orElseThrow().nextOffset())
                .isEqualTo(6);
    }

    @Test
    void truncatedSliceIsReturnedAtMostOnceMore() throws IOException {
        log.append(List.of(data(6, 1, 4, "x".repeat(40_000))));
        log.sync();
        CachedLog cached = cached(0);
        finish(cached.sliceFromOffset(4, 6, 50_000));
        log.truncateFrom(6);
        assertThat(finish(cached.sliceFromOffset(4, 6, 50_000)).map(FileSlice::open))
                .hasValue(false);
        assertThat(finish(cached.sliceFromOffset(4, 6, 50_000))).isEmpty();
    }

    @Test
    void readAheadStopsAtTheRequestedIndex() {
        CachedLog cached = cached(0);
        CompletionStage<List<Entry>> first = cached.readFromOffset(0, 3, ALL);
        reads.removeFirst().run();
        assertThat(first.toCompletableFuture()).isCompletedWithValue(OLD.subList(1, 3));
        assertThat(reads).isEmpty();
    }

    @Test
    void abandonedReadAheadSlotIsEventuallyEvicted() {
        CachedLog abandoned = cached(0);
        finish(abandoned.readFromOffset(0, 5, 1));
        CachedLog cached = cached(0);
        for (int i = 0; i < 3; i++) {
            assertThat(finish(cached.readFromOffset(0, 5, 1))).containsExactly(OLD.get(1));
        }
        assertThat(readAheadCache.take(cached, 1)).isEmpty();
        finish(cached.readFromOffset(0, 5, 1));
        assertThat(readAheadCache.take(cached, 1)).isPresent();
        assertThat(readAheadCache.take(abandoned, 1)).isEmpty();
    }

    @Test
    void overwrittenEntriesAreReadFromTheCacheBeforeTheyReachDisk() {
        CachedLog cached = cached(ALL);
        cached.onTruncated(4);
        cached.onAppended(List.of(noop(4, 2)));
        assertThat(finish(cached.read(4, 4, ALL))).containsExactly(noop(4, 2));
        Entry fresh = data(5, 2, 2, "fresh");
        cached.onAppended(List.of(fresh));
        assertThat(finish(cached.read(4, 5, ALL))).containsExactly(noop(4, 2), fresh);
        assertThat(finish(cached.readFromOffset(2, 5, ALL))).containsExactly(fresh);
    }

    @Test
    void fileReadStopsBeforeUnflushedEntries() {
        CachedLog cached = cached(ALL);
        cached.onTruncated(4);
        cached.onAppended(List.of(noop(4, 2), data(5, 2, 2, "fresh")));
        assertThat(finish(cached.read(2, 5, ALL))).containsExactlyElementsOf(OLD.subList(1, 3));
        assertThat(finish(cached.readFromOffset(0, 5, ALL)))
                .as("a consumer's read continues in the cache")
                .containsExactly(OLD.get(1), OLD.get(2), noop(4, 2), data(5, 2, 2, "fresh"));
    }

    @Test
    void entryLargerThanTheCacheIsReadableBeforeItIsFlushed() throws IOException {
        CachedLog cached = cached(10);
        Entry large = data(6, 1, 4, "x".repeat(1_000));
        Entry larger = data(7, 1, 5, "x".repeat(2_000));
        cached.onAppended(List.of(large, larger));
        assertThat(finish(cached.read(6, 7, ALL))).containsExactly(large, larger);
        assertThat(finish(cached.readFromOffset(4, 7, ALL))).containsExactly(large, larger);

        log.append(List.of(large, larger));
        log.sync();
        cached.onFlushed(6);
        assertThat(cached.read(7, 7, ALL).toCompletableFuture()).isCompletedWithValue(List.of(larger));
        assertThat(cached.read(6, 6, ALL).toCompletableFuture()).isNotDone();
        assertThat(finish(cached.read(6, 7, ALL))).first().isEqualTo(large);
    }

    @Test
    void timestampLookupIgnoresOverwrittenEntriesOnDisk() throws IOException {
        CachedLog cached = cached(ALL);
        log.append(List.of(dataAt(6, 1, 4, 9_000)));
        cached.onTruncated(4);
        cached.onAppended(List.of(noop(4, 2), dataAt(5, 2, 2, 2_000), dataAt(6, 2, 3, 8_000), dataAt(7, 2, 4, 9_500)));
        assertThat(finish(cached.findTimestamp(1_000, 7, Runnable::run))).hasValue(new OffsetAndTimestamp(0, 1_000));
        assertThat(finish(cached.findTimestamp(1_001, 7, Runnable::run))).hasValue(new OffsetAndTimestamp(2, 2_000));
        assertThat(finish(cached.findTimestamp(8_500, 7, Runnable::run))).hasValue(new OffsetAndTimestamp(4, 9_500));
        assertThat(finish(cached.findTimestamp(8_500, 6, Runnable::run))).isEmpty();
        assertThat(finish(cached.findTimestamp(9_501, 7, Runnable::run))).isEmpty();
    }

    private static Entry dataAt(long index, long term, long offset, long timestamp) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1_000);
        builder.tryAppend(timestamp, null, Bytes.utf8("x"), List.of());
        Bytes batch = builder.build();
        RecordBatches.assignOffsets(
                batch.unsafeArray(), batch.unsafeOffset(), batch.unsafeOffset() + batch.size(), offset, (int) term);
        Payload payload = Payload.wrap(batch.unsafeArray(), batch.unsafeOffset(), batch.size());
        return new Entry(index, term, EntryType.DATA, payload);
    }

    @Test
    void offsetLookupSurvivesConcurrentTruncationOfLaterEntries() {
        CachedLog cached = cached(0);
        storage.beforeNextRead(this::overwriteLastTwoEntries);
        assertThat(finish(cached.nextOffsetAt(2))).isEqualTo(1);
    }

    @Test
    void readSurvivesConcurrentTruncationOfLaterEntries() {
        CachedLog cached = cached(0);
        storage.beforeNextRead(this::overwriteLastTwoEntries);
        assertThat(finish(cached.read(1, 3, ALL))).containsExactlyElementsOf(OLD.subList(0, 3));
    }

    @Test
    void logIsBehindWhileUnflushedBytesExceedTheLimit() {
        CachedLog cached = cached(10);
        cached.onAppended(List.of(data(6, 1, 4, "x".repeat(3_000))));
        assertThat(cached.isBehind()).isFalse();
        cached.onAppended(List.of(data(7, 1, 5, "x".repeat(3_000))));
        assertThat(cached.isBehind()).isTrue();
        cached.onFlushed(6);
        assertThat(cached.isBehind()).isFalse();
        cached.onAppended(List.of(data(8, 1, 6, "x".repeat(3_000))));
        assertThat(cached.isBehind()).isTrue();
        cached.onTruncated(8);
        assertThat(cached.isBehind()).isFalse();
    }

    private void overwriteLastTwoEntries() {
        try {
            log.truncateFrom(4);
            log.append(List.of(noop(4, 2)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void onlyALogWithRecentConsumersKeepsFlushedEntries() {
        CachedLog cached = cached(ALL);
        cached.onAppended(
                List.of(data(6, 1, 4, "e"), data(7, 1, 5, "f"), data(8, 1, 6, "x".repeat(EntryCache.KEPT_BYTES))));
        cached.onFlushed(7);
        assertThat(finish(cached.peek(0, 7))).containsExactly(OLD.get(1)); // Retention is no consumer.
        cached.evictIfUnread(6);
        assertThat(cached.isCached(6)).isFalse();
        assertThat(cached.readCached(5, 7, ALL)).hasSize(1);
        cached.evictIfUnread(8);
        nowMillis += 59_000;
        cached.evictIfUnread(8);
        assertThat(cached.isCached(7)).isTrue();
        nowMillis += 1_000;
        cached.evictIfUnread(8);
        assertThat(cached.isCached(7)).isFalse();
        assertThat(cached.isCached(8)).isTrue();
    }
}
