package io.millrace.tiering;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * The prefetching of blocks for sequential readers, which hides the latency of the store. The more readers there are,
 * the less each gets, so that no block is evicted before it is used. Thread-safe.
 */
final class ReadAhead {
    private static final int DEPTH_MAX = 32;
    /** A request has a high fixed cost, so it covers several blocks. */
    private static final int REQUEST_BLOCKS_MAX = 8;

    private static final int READERS_MAX = 4_096;
    private static final Duration READER_IDLE = Duration.ofSeconds(10);

    private record Position(String directory, long offset) {}

    private final RemoteReader reader;
    private final Executor executor;
    private final long blocksMax;

    /**
     * A reader's prefetching. The depth doubles with each read, so that a short scan wastes little.
     *
     * @param endOffset the offset up to which downloads have started
     */
    private record Window(long endOffset, long depth) {}

    /** The recent readers, by the offset that they will request next. */
    private final Cache<Position, Window> readers = CacheBuilder.newBuilder()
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
        Window window = readers.asMap().remove(new Position(directory, offset));
        long share = Math.min(DEPTH_MAX, blocksMax / (readers.size() + 1));
        long depth = window == null ? 0 : Math.min(share, Math.max(2, 2 * window.depth()));
        long prefetched = window == null ? nextOffset : Math.max(nextOffset, window.endOffset());
        try {
            List<RemoteReader.Location> request = new ArrayList<>();
            long bytes = 0;
            for (long i = 0, next = nextOffset;
                    i < depth && bytes < depth * Block.BATCH_BYTES && next < manifest.endOffset();
                    i++) {
                RemoteReader.Location at = reader.locate(manifest, next);
                next = at.block().endOffset();
                bytes += at.block().batchBytes();
                if (next > prefetched) {
                    if (!request.isEmpty() && !request.get(0).key().equals(at.key())) {
                        prefetched = start(request);
                    }
                    request.add(at);
                    if (request.size() >= Math.min(REQUEST_BLOCKS_MAX, depth / 2)
                            || next == manifest.endOffset()
                            || at.block().batchBytes() > Block.BATCH_BYTES) {
                        prefetched = start(request);
                    }
                }
            }
        } catch (IOException e) {
            // The read that needs the index reports the failure.
        }
        // A read may be repeated.
        readers.asMap()
                .merge(
                        new Position(directory, nextOffset),
                        new Window(prefetched, depth),
                        (old, added) -> old.endOffset() > added.endOffset() ? old : added);
    }

    /** Starts a download, clears the list and returns the offset after its last block. */
    private long start(List<RemoteReader.Location> request) {
        List<RemoteReader.Location> blocks = List.copyOf(request);
        request.clear();
        executor.execute(() -> reader.prefetch(blocks));
        return blocks.get(blocks.size() - 1).block().endOffset();
    }
}
