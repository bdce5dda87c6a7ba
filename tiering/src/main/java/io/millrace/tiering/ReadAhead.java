package io.millrace.tiering;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executor;

/**
 * The prefetching of blocks for sequential readers, which hides the latency of the store. The more readers there are,
 * the less each gets, so that no block is evicted before it is used. Thread-safe.
 */
final class ReadAhead {
    private static final int DEPTH_MAX = 6;
    private static final int READERS_MAX = 4_096;
    private static final Duration READER_IDLE = Duration.ofSeconds(10);

    private record Position(String directory, long offset) {}

    private final RemoteReader reader;
    private final Executor executor;
    private final long blocksMax;

    /** The offset that each recent reader will request next, and the offset up to which it has been prefetched. */
    private final Cache<Position, Long> readers = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumSize(READERS_MAX)
            .expireAfterWrite(READER_IDLE)
            .build();

    /** @param executor may discard tasks */
    ReadAhead(RemoteReader reader, Executor executor, long cacheBytes) {
        this.reader = reader;
        this.executor = executor;
        this.blocksMax = cacheBytes / 3 / Block.BATCH_BYTES;
    }

    /** Notes a read. If it continues an earlier one, this starts to download the next blocks. It may read an index. */
    void onRead(String directory, RemoteManifest manifest, long offset, long nextOffset) {
        Long prefetched = readers.asMap().remove(new Position(directory, offset));
        long depth = Math.min(DEPTH_MAX, blocksMax / (readers.size() + 1));
        long next = nextOffset;
        try {
            for (int i = 0; prefetched != null && i < depth && next < manifest.endOffset(); i++) {
                RemoteReader.Location at = reader.locate(manifest, next);
                next = at.block().endOffset();
                if (next > prefetched) {
                    executor.execute(() -> download(at));
                }
            }
        } catch (IOException e) {
            // The read that needs the index reports the failure.
        }
        readers.asMap().merge(new Position(directory, nextOffset), next, Math::max); // A read may be repeated.
    }

    private void download(RemoteReader.Location at) {
        try {
            var unused = reader.download(at);
        } catch (IOException e) {
            // The read that needs the block reports the failure.
        }
    }
}
