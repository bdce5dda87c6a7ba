package io.millrace.tiering;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * The prefetcher of blocks for sequential readers, which hides the latency of the store. Thread-safe.
 *
 * <p>A read does not identify its consumer. It counts as sequential if it starts at the offset where a recent read of
 * the same partition ended. All readers share a third of the cache, so each one prefetches less when there are many.
 * Otherwise, prefetched blocks would be evicted before they are read.
 */
final class ReadAhead {
    /** The limit on the number of blocks that are prefetched ahead of one reader. */
    private static final int DEPTH_MAX = 32;

    /** The limit on the blocks in one request. A request has a high fixed cost, so it covers several blocks. */
    private static final int REQUEST_BLOCKS_MAX = 8;

    private static final int READERS_MAX = 4_096;
    private static final Duration READER_IDLE = Duration.ofSeconds(10);

    /** An offset in the partition that has this directory. */
    private record Position(String directory, long offset) {}

    private final RemoteReader reader;
    private final Executor executor;
    private final long blocksMax;

    /**
     * The prefetch state of one reader.
     *
     * @param endOffset the offset up to which downloads have been started
     * @param depth the number of blocks to prefetch. It is 0 after the first read, 2 after the second, and then doubles
     *     with each read, so that a short scan downloads little that it does not use.
     */
    private record Window(long endOffset, long depth) {}

    /** The recent readers, by the offset that they will request next. */
    private final Cache<Position, Window> readers = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumSize(READERS_MAX)
            .expireAfterWrite(READER_IDLE)
            .build();

    /**
     * Creates a prefetcher.
     *
     * @param executor runs the downloads. It may discard tasks, because a read downloads a missing block itself.
     */
    ReadAhead(RemoteReader reader, Executor executor, long cacheBytes) {
        this.reader = reader;
        this.executor = executor;
        this.blocksMax = cacheBytes / 3 / Block.BATCH_BYTES;
    }

    /**
     * Records a read. If it continues an earlier one, this method starts to download the following blocks in the
     * background. It can block, because it may have to download a page or an index to locate those blocks.
     *
     * @param offset the offset at which the read started
     * @param nextOffset the offset after the last batch that the read returned
     */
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
                    // A request can cover only one object.
                    if (!request.isEmpty() && !request.get(0).key().equals(at.key())) {
                        prefetched = start(request);
                    }
                    request.add(at);
                    // Start a request when it is large enough or cannot grow. A smaller one is left to a later read,
                    // because otherwise each read would start a request for the one block that enters the window.
                    if (request.size() >= Math.min(REQUEST_BLOCKS_MAX, depth / 2)
                            || next == manifest.endOffset()
                            || at.block().batchBytes() > Block.BATCH_BYTES) {
                        prefetched = start(request);
                    }
                }
            }
        } catch (IOException e) {
            // Prefetching is optional. The read that needs this page or index downloads it again and reports the error.
        }
        // The position can already have a window, after a retry or from another reader. Keep the one that has
        // prefetched further, so that a repeated read does not reset the depth.
        readers.asMap()
                .merge(
                        new Position(directory, nextOffset),
                        new Window(prefetched, depth),
                        (old, added) -> old.endOffset() > added.endOffset() ? old : added);
    }

    /** Starts one download for the listed blocks, and clears the list. Returns the offset after the last block. */
    private long start(List<RemoteReader.Location> request) {
        List<RemoteReader.Location> blocks = List.copyOf(request);
        request.clear();
        executor.execute(() -> reader.prefetch(blocks));
        return blocks.get(blocks.size() - 1).block().endOffset();
    }
}
