package io.millrace.raft.log.cache;

import static io.millrace.raft.log.LogFixtures.entriesAfter;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.log.LogFixtures;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CacheBudgetTest {
    private static final List<Entry> ENTRIES = entriesAfter(List.of(), 400, 1, 39); // 100 bytes each, except for no-ops
    private static final int CACHES = 8;
    private static final long PER_CACHE = 2_000;
    private static final long TOTAL = 5_000;

    private final CacheBudget budget = new CacheBudget(new CacheBudget.Limits(PER_CACHE, TOTAL));
    private final List<EntryCache> caches = IntStream.range(0, CACHES)
            .mapToObj(i -> new EntryCache(budget, OffsetReader.recordBatches(), 0))
            .collect(Collectors.toList());

    @Test
    void evictsLeastRecentlyModifiedCache() {
        caches.forEach(cache -> cache.append(ENTRIES.subList(0, 3)));
        assertThat(caches).noneMatch(cache -> cache.firstIndex().isEmpty());
        caches.get(0).append(ENTRIES.subList(3, 6));
        assertThat(caches).filteredOn(cache -> cache.firstIndex().isEmpty()).containsExactly(caches.get(1));
    }

    @Test
    void pinnedEntriesStayEvenIfBudgetIsExceeded() {
        for (EntryCache cache : caches) {
            cache.pinFrom(1);
            cache.append(ENTRIES.subList(0, 10));
        }
        assertThat(budget.sizeBytes()).isGreaterThan(TOTAL);
        assertThat(caches)
                .allSatisfy(cache -> assertThat(cache.read(1, 10, 10_000))
                        .hasValueSatisfying(entries -> assertThat(entries).hasSize(10)));
        caches.forEach(cache -> cache.pinFrom(11));
        assertThat(budget.sizeBytes()).isBetween(1L, TOTAL);
        caches.forEach(EntryCache::clear);
        assertThat(budget.sizeBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5})
    void trackedSizeIsAccurateAndWithinBudget(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int[] appended = new int[CACHES];
        for (int step = 0; step < 2_000; step++) {
            int which = random.nextInt(CACHES);
            EntryCache cache = caches.get(which);
            int to = Math.min(ENTRIES.size(), appended[which] + random.nextInt(10));
            if (random.nextInt(10) == 0) {
                to = random.nextInt(appended[which] + 1);
                cache.truncateFrom(to + 1, LogFixtures.nextOffsetAfter(ENTRIES.subList(0, to)));
            } else {
                cache.append(ENTRIES.subList(appended[which], to));
            }
            appended[which] = to;
            assertThat(budget.sizeBytes())
                    .isLessThanOrEqualTo(TOTAL)
                    .isEqualTo(caches.stream().mapToLong(EntryCache::sizeBytes).sum());
        }
    }
}
