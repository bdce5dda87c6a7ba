package io.millrace.tiering;

import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.RemoteStatus;
import io.millrace.partition.replica.remote.DamagedObjectException;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.UploadRound;
import io.millrace.partition.replica.remote.UploadScheduler;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.Payload;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The tiered storage of one broker, with its threads, its cache and the status of its partitions. Uploads and remote
 * reads have separate threads. None of these threads serves a local read or write, so a slow store cannot block those.
 * Thread-safe.
 */
public final class TieredStorage implements Closeable {
    private static final int PREFETCH_THREADS = 8;
    private static final int LEADER_EPOCH_POSITION = 12;

    /**
     * @param cacheBytes the memory for downloaded blocks, indexes and manifests
     * @param uploadThreads the number of concurrent uploads, each of which needs about 17 MiB
     */
    public record Settings(long cacheBytes, int uploadThreads, Duration readTimeout) {}

    private final ObjectStore store;
    private final RemoteReader reader;
    private final Archiver archiver;
    private final ReadAhead readAhead;
    private final ReadPool reads;
    /** Each leader submits at most one task at a time. That bounds the queue, and lets all partitions take turns. */
    private final ThreadPoolExecutor uploads;
    /** Deletions have their own threads, because a sweep can take minutes and must not delay other uploads. */
    private final ThreadPoolExecutor deletions;

    private final ThreadPoolExecutor background = pool("background", 4, Integer.MAX_VALUE);
    private final ThreadPoolExecutor prefetches = pool("prefetch", PREFETCH_THREADS, 4 * PREFETCH_THREADS);
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(1, threads("timer"), new ThreadPoolExecutor.DiscardPolicy());
    private final Map<ReplicaId, RemoteStatus> leaders = new ConcurrentHashMap<>();

    /** Takes ownership of the store. No thread starts before it is needed. */
    public TieredStorage(ObjectStore store, Settings settings) {
        this(store, settings, () -> RecordSchemas.NONE);
    }

    /** @param schemas supplies the schemas that are uploaded with the records */
    public TieredStorage(ObjectStore store, Settings settings, Supplier<RecordSchemas> schemas) {
        this.store = store;
        this.reader = new RemoteReader(store, settings.cacheBytes());
        this.archiver = new Archiver(store, reader, Archiver.PAGE_REFS, schemas);
        this.readAhead = new ReadAhead(reader, prefetches, settings.cacheBytes());
        this.reads = new ReadPool(store.urlOf(""), settings.readTimeout(), timer);
        this.uploads = pool("upload", settings.uploadThreads(), Integer.MAX_VALUE);
        this.deletions = pool("delete", 2 * settings.uploadThreads(), Integer.MAX_VALUE);
        timer.setRemoveOnCancelPolicy(true);
    }

    private static ThreadPoolExecutor pool(String name, int size, int queuedMax) {
        var pool = new ThreadPoolExecutor(
                size,
                size,
                30,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(queuedMax),
                threads(name),
                new ThreadPoolExecutor.DiscardPolicy());
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    private static ThreadFactory threads(String name) {
        return new DefaultThreadFactory("millrace-remote-" + name, true);
    }

    /**
     * Returns the remote log of a local replica. The results for equal arguments are equal, so a caller can compare
     * them to detect a change.
     */
    public RemoteLog logOf(ReplicaId replica, RemotePartition partition) {
        return new PartitionLog(this, replica, partition);
    }

    /** Returns the status that each tiered partition's leader on this broker reported at its latest periodic check. */
    public Map<ReplicaId, RemoteStatus> leaders() {
        return Collections.unmodifiableMap(leaders);
    }

    /** See {@link Archiver#collectDeletedTopics}. The caller must wait for the result before it calls this again. */
    public CompletionStage<?> collectDeletedTopics(String clusterId, Predicate<ObjectKeys.Topic> isDeleted) {
        return submit(deletions, () -> {
            archiver.collectDeletedTopics(clusterId, isDeleted);
            return true;
        });
    }

    /** Records the source of a restored topic in the store, so that its objects are kept if the source is deleted. */
    public CompletionStage<?> recordSource(String topicDirectory, String sourceDirectory) {
        return inBackground(() -> {
            archiver.recordSource(topicDirectory, sourceDirectory);
            return true;
        });
    }

    /**
     * Runs a task that blocks on the store. The queue is unbounded, so the caller must limit the number of its tasks.
     */
    public <T> CompletableFuture<T> inBackground(Callable<T> task) {
        return submit(background, task);
    }

    /** Returns the end offset of a partition's latest manifest, or 0 if it has none. */
    public CompletionStage<Long> uploadedEndOffset(RemotePartition partition) {
        return inBackground(
                () -> archiver.latest(partition).map(RemoteManifest::endOffset).orElse(0L));
    }

    /** Returns the number of reads and searches that have failed or timed out. */
    public long failedReads() {
        return reads.failures.sum();
    }

    private static <T> CompletableFuture<T> submit(Executor executor, Callable<T> task) {
        CompletableFuture<T> result = new CompletableFuture<>();
        executor.execute(() -> {
            try {
                if (!result.isCancelled()) {
                    result.complete(task.call());
                }
            } catch (Exception | OutOfMemoryError e) {
                result.completeExceptionally(e);
            }
        });
        return result;
    }

    @Override
    public void close() throws IOException {
        List.of(uploads, deletions, background, prefetches, timer).forEach(ThreadPoolExecutor::shutdownNow);
        store.close();
    }

    private record PartitionLog(TieredStorage storage, ReplicaId replica, RemotePartition partition)
            implements RemoteLog {
        @Override
        public CompletionStage<Batches> read(ManifestPointer pointer, long offset, int maxBytes) {
            return submitRead(pointer, () -> {
                RemoteManifest manifest = storage.archiver.committed(partition, pointer);
                Batches batches = storage.reader.read(manifest, offset, maxBytes);
                storage.readAhead.onRead(
                        partition.directory(), manifest, offset, batches.slice().nextOffset());
                return offset < pointer.restoredEndOffset() ? withoutLeaderEpochs(batches) : batches;
            });
        }

        /**
         * Runs a read on the read pool. If it finds a damaged manifest or page that the leader can rebuild, it fails
         * with a retriable error instead of reporting corruption, so that the client waits for the repair.
         */
        private <T> CompletionStage<T> submitRead(ManifestPointer pointer, Callable<T> read) {
            return storage.reads.submit(replica.topic(), () -> {
                try {
                    return read.call();
                } catch (DamagedObjectException e) {
                    throw storage.archiver.onDamage(partition, pointer, e) ? e.asRepairable() : e;
                }
            });
        }

        @Override
        public boolean needsRepair(ManifestPointer manifest) {
            return storage.archiver.needsRepair(manifest);
        }

        /**
         * Returns a copy of restored batches in which the leader epoch is 0. The stored epochs are the Raft terms of
         * another cluster, and can be higher than those of this one. A Kafka consumer that read such an epoch would
         * ignore this cluster's metadata as stale (KIP-320). The checksum of a batch does not cover the epoch, so it
         * stays valid.
         */
        private static Batches withoutLeaderEpochs(Batches batches) {
            byte[] copy = batches.slice().chunks().get(0).toByteArray();
            LogSlice slice = LogSlice.of(Payload.wrap(copy));
            slice.batches().forEach(batch -> ByteBuffer.wrap(copy).putInt(batch.position() + LEADER_EPOCH_POSITION, 0));
            return new Batches(slice, batches.isAborted());
        }

        @Override
        public CompletionStage<Optional<OffsetAndTimestamp>> findTimestamp(
                ManifestPointer pointer, long timestampMillis, long fromOffset, long toOffset) {
            return submitRead(
                    pointer,
                    () -> storage.reader.findTimestamp(
                            storage.archiver.committed(partition, pointer).objects(),
                            timestampMillis,
                            fromOffset,
                            toOffset));
        }

        @Override
        public CompletableFuture<Prepared> prepare(UploadRound round, LocalBatches local) {
            return submit(storage.uploads, () -> storage.archiver.prepare(partition, round, local));
        }

        @Override
        public CompletionStage<UploadScheduler.Outcome> collect(Prepared committed) {
            return submit(storage.deletions, () -> storage.archiver.collect(partition, committed));
        }

        @Override
        public void report(@Nullable RemoteStatus status) {
            storage.leaders.compute(replica, (id, before) -> status);
        }
    }
}
