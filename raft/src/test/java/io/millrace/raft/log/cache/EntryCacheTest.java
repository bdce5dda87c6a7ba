package io.millrace.raft.log.cache;

import static io.millrace.raft.log.LogFixtures.entriesAfter;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.log.LogFixtures;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import java.util.List;
import org.junit.jupiter.api.Test;

class EntryCacheTest {
    private final List<Entry> entries = entriesAfter(List.of(), 50, 1, 39); // 100 bytes each, except for no-ops

    @Test
    void keepsMostRecentEntriesWithinSizeLimit() {
        EntryCache cache = new EntryCache(LogFixtures.cacheBudget(2_000), OffsetReader.recordBatches(), 0);
        cache.append(entries);
        assertThat(cache.sizeBytes()).isLessThanOrEqualTo(2_000);
        assertThat(cache.read(1, 50, 1_000)).isEmpty();
        assertThat(cache.read(51, 51, 1_000)).isEmpty();
        assertThat(cache.read(48, 99, 100_000)).contains(entries.subList(47, 50));
        assertThat(cache.read(50, 50, 0)).contains(entries.subList(49, 50));
    }

    @Test
    void findsOnlyCachedEntriesByOffset() {
        EntryCache cache = new EntryCache(LogFixtures.cacheBudget(2_000), OffsetReader.recordBatches(), 0);
        cache.append(entries);
        long offset = 0;
        boolean cachedBefore = false;
        for (Entry entry : entries) {
            long next = LogFixtures.nextOffset(entry, offset);
            for (; offset < next; offset++) {
                boolean cached = cache.read(entry.index(), entry.index(), 1).isPresent();
                assertThat(cache.indexOfOffset(offset).isPresent()).isEqualTo(cached);
                cache.indexOfOffset(offset).ifPresent(found -> assertThat(found).isEqualTo(entry.index()));
                assertThat(cached || !cachedBefore).isTrue();
                cachedBefore = cached;
            }
            assertThat(cache.nextOffsetAt(entry.index()).orElse(next)).isEqualTo(next);
        }
        assertThat(cache.indexOfOffset(offset)).isEmpty();
    }

    @Test
    void acceptsAppendsAfterTruncationAndEviction() {
        EntryCache cache = new EntryCache(LogFixtures.cacheBudget(100_000), OffsetReader.recordBatches(), 0);
        cache.append(entries);
        List<Entry> kept = entries.subList(0, 20);
        cache.truncateFrom(21, LogFixtures.nextOffsetAfter(kept));
        List<Entry> more = entriesAfter(kept, 5, 2, 10);
        cache.append(more);
        assertThat(cache.read(21, 99, 100_000)).contains(more);
        cache.evictUnpinned();
        assertThat(cache.sizeBytes()).isZero();
        assertThat(cache.read(25, 25, 1)).isEmpty();
        cache.append(entriesAfter(
                java.util.stream.Stream.concat(kept.stream(), more.stream()).toList(), 1, 2, 10));
        assertThat(cache.read(26, 26, 1)).isPresent();
    }

    @Test
    void entryLargerThanCacheIsNotKept() {
        EntryCache cache = new EntryCache(LogFixtures.cacheBudget(50), OffsetReader.recordBatches(), 0);
        cache.append(entries);
        assertThat(cache.sizeBytes()).isZero();
    }

    @Test
    void keepsPinnedEntriesRegardlessOfSize() {
        EntryCache cache = new EntryCache(LogFixtures.cacheBudget(150), OffsetReader.recordBatches(), 0);
        cache.pinFrom(1);
        cache.append(entries);
        assertThat(cache.read(1, 50, 100_000)).contains(entries);
        cache.pinFrom(48);
        assertThat(cache.firstIndex()).hasValue(48);
        cache.pinFrom(51);
        assertThat(cache.sizeBytes()).isLessThanOrEqualTo(150);
    }

    @Test
    void derivesUnknownOffsetFromFirstRecord() {
        EntryCache cache = new EntryCache(LogFixtures.cacheBudget(100_000), OffsetReader.recordBatches(), 0);
        cache.truncateFrom(4, EntryCache.UNKNOWN);
        cache.append(List.of(LogFixtures.noop(4, 2)));
        assertThat(cache.read(4, 4, 1)).contains(List.of(LogFixtures.noop(4, 2)));
        assertThat(cache.nextOffsetAt(4)).isEmpty();
        assertThat(cache.indexOfOffset(0)).isEmpty();
        cache.append(List.of(LogFixtures.data(5, 2, 10, 3, 39)));
        assertThat(cache.nextOffsetAt(4)).hasValue(10);
        assertThat(cache.indexOfOffset(9)).isEmpty();
        assertThat(cache.indexOfOffset(12)).hasValue(5);
    }
}
