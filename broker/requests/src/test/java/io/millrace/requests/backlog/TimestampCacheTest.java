package io.millrace.requests.backlog;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.replica.api.PartitionReply.Offsets;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests against a log in which the record at offset n has the timestamp 10 n. */
class TimestampCacheTest {
    private static final PartitionKey PARTITION = new PartitionKey(5, 0);

    private final TimestampCache cache = new TimestampCache();
    private long start;
    private long end = 3;
    private int lookups;

    private Offsets log(Optional<OffsetAndTimestamp> found) {
        return new Offsets(0, start, end, found);
    }

    private long firstSince(long millis) {
        return cache.firstSince(PARTITION, TimestampCache.Purpose.EXPIRY, millis, log(Optional.empty()), () -> {
                    lookups++;
                    return CompletableFuture.completedFuture(log(LongStream.range(start, end)
                            .filter(offset -> 10 * offset >= millis)
                            .mapToObj(offset -> new OffsetAndTimestamp(offset, 10 * offset))
                            .findFirst()));
                })
                .toCompletableFuture()
                .join();
    }

    private OptionalLong timestampAt(long offset) {
        return cache.timestampAt(PARTITION, offset, true, log(Optional.empty()), () -> {
                    lookups++;
                    return CompletableFuture.completedFuture(LongStream.range(Math.max(start, offset), end)
                            .map(it -> 10 * it)
                            .findFirst());
                })
                .toCompletableFuture()
                .join();
    }

    @Test
    void idleLogIsSearchedOnlyWhenTheTimePassesARecord() {
        assertThat(LongStream.of(1, 5, 10, 11, 20, 21, 99).map(this::firstSince))
                .containsExactly(1L, 1L, 1L, 2L, 2L, Long.MAX_VALUE, Long.MAX_VALUE);
        assertThat(lookups).isEqualTo(3);
    }

    @Test
    void searchFollowsAppendsDeletionsAndEarlierTimes() {
        assertThat(firstSince(25)).isEqualTo(Long.MAX_VALUE);
        end = 6;
        assertThat(firstSince(25)).isEqualTo(3);
        assertThat(firstSince(5)).isEqualTo(1);
        start = 4;
        assertThat(firstSince(5)).isEqualTo(4);
    }

    @Test
    void timestampIsReadAgainOnlyIfItCanHaveChanged() {
        assertThat(timestampAt(1)).hasValue(10);
        assertThat(timestampAt(3)).isEmpty();
        assertThat(timestampAt(3)).isEmpty();
        end = 4;
        assertThat(timestampAt(1)).hasValue(10);
        assertThat(lookups).isEqualTo(2);

        assertThat(timestampAt(3)).hasValue(30);
        start = 2;
        assertThat(timestampAt(1)).hasValue(20);
    }
}
