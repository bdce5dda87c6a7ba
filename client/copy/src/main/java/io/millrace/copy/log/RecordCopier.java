package io.millrace.copy.log;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.primitives.Longs;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.PartitionImporter;
import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.log.RecordSource.Chunk;
import io.millrace.copy.log.RecordSource.MissingOffsetException;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.CopierReport.PartitionLag;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The engine that continuously copies records at their original offsets. It stores no progress of its own: it continues
 * at the end offset of each copy, and an append succeeds only at that offset. Its process can therefore be killed at
 * any time.
 *
 * <p>Each partition is copied on its own by a pool of threads, so the failure of one never stops another. A partition
 * that is idle or has failed waits for the next {@link #update}. One thread may call the methods.
 */
public final class RecordCopier implements AutoCloseable {
    private static final int THREADS = 128;
    private static final int RETRY_THREADS = 16;

    /** The limit for the bytes that all reads hold at a time. The active partitions share it equally. */
    private static final int MEMORY_BYTES = 64 << 20;

    private static final int READ_BYTES_MAX = 8 << 20;

    /** How long a copy keeps polling after its last record, as long as there are enough threads for all active copies. */
    private static final long IDLE_MILLIS = 5_000;

    /**
     * What differs between a mirror and a standby. Any thread may call it, and an exception stops only that partition.
     */
    public interface Rules {
        /** Prepares the copy of a partition, and returns its offsets. */
        LogBounds open(Partition partition);

        /** Returns whether an empty copy takes the source's log start offset as soon as it skips deleted records. */
        default boolean trimsEmptyCopies() {
            return true;
        }

        /** Called before the copy skips offsets that the source has deleted. */
        void onDeleted(Partition partition, long from, long until);

        /** Called before the copy gets a range from which compaction may have removed records. */
        void onCompacted(Partition partition, long from, long until);

        /**
         * Returns batches that were read from the source earlier, and that overlap a range. The copy gets them even if
         * the source has removed them since. Called after {@link #onDeleted} and {@link #onCompacted}.
         */
        default List<RecordBatch> savedBatches(Partition partition, long from, long until) {
            return List.of();
        }

        /**
         * Called if the copy has a record that the source lacks. A standby also stores the difference. Returns what the
         * operator should do.
         */
        String onDifference(Partition partition);
    }

    private final RecordSource source;
    private final MillraceClient target;
    private final LogReader targetLogs;
    private final Rules rules;
    private final Duration timeout;
    private final ThreadPoolExecutor workers = Tasks.newPool(THREADS);

    /** A failing partition can block a thread until a timeout. Retries have their own pool, so they delay no other copy. */
    private final ThreadPoolExecutor retries = Tasks.newPool(RETRY_THREADS);

    private final Semaphore memory = new Semaphore(MEMORY_BYTES, true);
    private final AtomicInteger active = new AtomicInteger();
    private final Map<TopicPartition, Copy> copies = new ConcurrentSkipListMap<>();
    private volatile long progressMillis = Tasks.nowMillis();

    public RecordCopier(RecordSource source, MillraceClient target, Rules rules, Duration timeout) {
        this.source = source;
        this.target = target;
        this.targetLogs = new LogReader(target);
        this.rules = rules;
        this.timeout = timeout;
    }

    /** Copies exactly these topics from now on. When it returns, no append to any other topic is in progress. */
    public void update(Collection<Topic> topics) {
        Map<String, String> ids = topics.stream().collect(Collectors.toMap(Topic::getName, Topic::getId));
        copies.forEach((name, copy) -> {
            if (!copy.partition.topic().getId().equals(ids.get(name.topic()))) {
                copy.stop();
                copies.remove(name);
            }
        });
        List<Copy> woken = new ArrayList<>();
        for (Partition partition : Checkpoints.partitionsOf(topics)) {
            Copy copy = copies.computeIfAbsent(partition.name(), name -> new Copy(partition));
            copy.partition = partition;
            if ((!copy.isVerified || copy.position != partition.log().getEnd())
                    && copy.isScheduled.compareAndSet(false, true)) {
                woken.add(copy);
            }
        }
        active.addAndGet(woken.size());
        woken.forEach(copy -> (copy.failure == null ? workers : retries).execute(copy::run));
    }

    /** Returns the end of a partition's copy, or -1 if that is unknown or the copy may differ from the source. */
    public long positionOf(Partition partition) {
        Copy copy = copies.get(partition.name());
        return copy != null
                        && copy.isVerified
                        && copy.partition
                                .topic()
                                .getId()
                                .equals(partition.topic().getId())
                ? copy.position
                : -1;
    }

    /** Returns the partitions that were behind at the latest update and still are, those with the largest lag first. */
    public List<PartitionLag> lags() {
        return copies.values().stream()
                .map(it -> new PartitionLag(
                        it.partition.name(),
                        Math.max(it.position, it.partition.log().getStart()),
                        it.partition.log().getEnd()))
                .filter(it -> it.lag() > 0)
                .sorted(Comparator.comparingLong(PartitionLag::lag).reversed())
                .toList();
    }

    /** Returns the latest failure of each partition that is not being copied, by its description. */
    public Map<String, RuntimeException> failures() {
        return failuresOf(copies.values());
    }

    private static Map<String, RuntimeException> failuresOf(Collection<Copy> copies) {
        Map<String, RuntimeException> failures = new LinkedHashMap<>();
        copies.forEach(copy -> Optional.ofNullable(copy.failure)
                .ifPresent(e -> failures.put(
                        "cannot copy " + copy.name + " from offset " + copy.position + ": " + e.getMessage(), e)));
        return failures;
    }

    /**
     * Waits until each copy has reached an offset. Throws if all copies that are still behind have failed, or if no copy
     * advances within the timeout. The failure of a copy that has already reached its offset is ignored.
     */
    public void awaitCopied(Collection<Topic> topics, ToLongFunction<Log> offset) {
        progressMillis = Tasks.nowMillis();
        List<Partition> behind = new ArrayList<>(Checkpoints.partitionsOf(topics));
        while (true) {
            behind.removeIf(it -> positionOf(it) >= offset.applyAsLong(it.log()));
            if (behind.isEmpty()) {
                return;
            }
            Set<String> failed = failuresOf(behind.stream()
                            .map(it -> copies.get(it.name()))
                            .filter(Objects::nonNull)
                            .toList())
                    .keySet();
            refuseIf(
                    failed.size() >= behind.size() || Tasks.nowMillis() - progressMillis > timeout.toMillis(),
                    !failed.isEmpty()
                            ? String.join("; ", failed)
                            : "cannot read to the end of "
                                    + behind.stream()
                                            .map(Partition::name)
                                            .limit(20)
                                            .toList() + ". The source has an open transaction, or is unavailable");
            Tasks.sleep(10);
            update(topics);
        }
    }

    /**
     * Calls {@link Rules#onDifference} if the copy has records in a gap of the source, and continues to copy. A recovery
     * leaves such a gap in place of the records that it has lost, and the copy may have received them before.
     *
     * @param until exclusive
     */
    public void compareGap(Partition partition, long from, long until) {
        LogBounds bounds = LogBounds.read(target, partition.name());
        AtomicLong last = new AtomicLong(-1);
        targetLogs.forEachRecord(
                partition.name(),
                Math.max(from, Math.max(bounds.start(), partition.log().getStart())),
                Math.min(until, bounds.highWatermark()),
                record -> last.set(record.offset()));
        if (last.get() < 0) {
            return;
        }
        // After a failover, the source can be a former standby that had received these records before the recovery. It
        // then has them too, and the two logs do not differ.
        List<StoredRecord> original = new ArrayList<>();
        source.forEachRecord(partition, last.get(), last.get() + 1, timeout, original::add);
        if (original.isEmpty()) {
            rules.onDifference(partition);
        }
    }

    /**
     * Deletes the records of each copy that are below the log start offset that its partition has in {@code topics}.
     */
    public void trim(Collection<Topic> topics) {
        Map<Copy, Long> starts = new HashMap<>();
        for (Partition partition : Checkpoints.partitionsOf(topics)) {
            Copy copy = copies.get(partition.name());
            long start = Math.min(partition.log().getStart(), positionOf(partition));
            if (copy != null && start > copy.start && Checkpoints.allowsDeletion(copy.partition.topic())) {
                starts.put(copy, start);
            }
        }
        Tasks.inParallel(starts.entrySet(), it -> it.getKey().deleteBefore(it.getValue()));
    }

    @Override
    public void close() {
        workers.shutdownNow();
        retries.shutdownNow();
    }

    /** The copy of one partition. At most one thread runs it at a time. */
    private final class Copy {
        final AtomicBoolean isScheduled = new AtomicBoolean();
        final TopicPartition name;
        volatile Partition partition;
        volatile long start;
        volatile long position;

        /** False at first and after a failure, until the end of the copy has been read and compared with the source. */
        volatile boolean isVerified;

        volatile @Nullable RuntimeException failure;
        private volatile boolean isStopped;
        private long activeUntilMillis = Long.MIN_VALUE;

        Copy(Partition partition) {
            this.partition = partition;
            this.name = partition.name();
        }

        void run() {
            boolean continues = false;
            try {
                continues = !isStopped && step();
                failure = null;
            } catch (RuntimeException | OutOfMemoryError e) {
                isVerified = false;
                failure = e instanceof RuntimeException expected ? expected : new CopyException(e.toString());
            }
            if (continues) {
                workers.execute(this::run);
            } else {
                active.decrementAndGet();
                isScheduled.set(false);
            }
        }

        /** Returns whether to continue at once. */
        private boolean step() {
            if (!isVerified) {
                LogBounds bounds = rules.open(partition);
                start = bounds.start();
                position = bounds.highWatermark();
                progressMillis = failure == null ? Tasks.nowMillis() : progressMillis;
            }
            try {
                if (!isVerified) {
                    compareLastRecord();
                }
                if (isVerified || position != partition.log().getEnd()) {
                    copyChunk();
                }
            } catch (MissingOffsetException e) {
                if (position >= e.start) {
                    throw difference();
                }
                skipTo(e.start);
            }
            isVerified = true;
            return position < partition.log().getLastStable()
                    || (Tasks.nowMillis() < activeUntilMillis && active.get() <= THREADS);
        }

        private void copyChunk() {
            int bytes = Math.min(READ_BYTES_MAX, MEMORY_BYTES / Math.min(THREADS, Math.max(1, active.get())));
            long largestBatch = Objects.requireNonNullElse(
                    Longs.tryParse(Checkpoints.setting(partition.topic(), "max.message.bytes", "")), 0L);
            // A partition that only waits for records must not hold the memory of the others.
            boolean hasBacklog = position < partition.log().getLastStable();
            int reserved = hasBacklog ? (int) Math.min(MEMORY_BYTES, Math.max(bytes, largestBatch)) : 0;
            memory.acquireUninterruptibly(reserved);
            try {
                Chunk chunk = source.read(partition, position, bytes);
                if (chunk.nextOffset() > position) {
                    if (isVerified && Checkpoints.isUnflushed(partition.topic())) {
                        // A power failure can remove the last copied record from the source, which then reuses its
                        // offset.
                        compareLastRecord();
                    }
                    if (chunk.mayBeCompacted()) {
                        rules.onCompacted(partition, position, chunk.nextOffset());
                    }
                    List<RecordBatch> saved = rules.savedBatches(partition, position, chunk.nextOffset());
                    append(importer -> chunk.append().accept(importer, saved), chunk.nextOffset());
                }
            } finally {
                memory.release(reserved);
            }
        }

        /** Extends the copy with a gap, because the source has deleted its records below this offset. */
        private void skipTo(long offset) {
            boolean movesStart = start == position && rules.trimsEmptyCopies();
            rules.onDeleted(partition, position, offset);
            List<RecordBatch> saved = rules.savedBatches(partition, position, offset);
            if (!saved.isEmpty()) {
                // The source's new start can be inside the last batch.
                long next = Math.max(offset, saved.get(saved.size() - 1).nextOffset());
                append(
                        importer -> importer.appendBatches(
                                position, saved.stream().map(RecordBatch::bytes).toList(), next),
                        next);
                return;
            }
            append(importer -> importer.append(position, List.of(), offset), offset);
            if (movesStart && Checkpoints.allowsDeletion(partition.topic())) {
                deleteBefore(offset);
            }
        }

        private synchronized void append(Consumer<PartitionImporter> write, long nextOffset) {
            refuseIf(isStopped, "the topic is no longer copied");
            write.accept(target.importer(name.topic(), name.partition()));
            position = nextOffset;
            progressMillis = Tasks.nowMillis();
            activeUntilMillis = progressMillis + IDLE_MILLIS;
        }

        synchronized void stop() {
            isStopped = true;
        }

        void deleteBefore(long offset) {
            target.admin().deleteRecords(name.topic(), name.partition(), offset);
            start = offset;
        }

        /**
         * Throws if the last record of the copy differs from the source. Tiered topics are skipped unless a power
         * failure can lose their records. Their last record may be only in an object store, and an outage of that store
         * must not prevent a switch.
         */
        private void compareLastRecord() {
            Topic topic = partition.topic();
            if (position <= Math.max(start, partition.log().getStart())
                    || (Checkpoints.isTiered(topic) && !Checkpoints.isUnflushed(topic))) {
                return;
            }
            List<List<?>> original = new ArrayList<>();
            List<List<?>> copied = new ArrayList<>();
            try {
                if (position > partition.log().getEnd() && !isVerified) {
                    source.read(partition, position, 1); // It throws if the copy is longer than its source.
                }
                source.forEachRecord(
                        partition, position - 1, position, timeout, record -> original.add(contentOf(record)));
            } catch (MissingOffsetException e) {
                if (e.start != position) {
                    throw e;
                }
                return;
            }
            targetLogs.forEachRecord(name, position - 1, position, record -> copied.add(contentOf(record)));
            boolean isRemoved = original.size() != copied.size()
                    && (Checkpoints.isCompacted(topic)
                            || LogBounds.read(target, name).start() == position);
            if (!original.equals(copied) && !isRemoved) {
                throw difference();
            }
        }

        private CopyException difference() {
            return new CopyException(name + " differs from the source at offset " + (position - 1) + ": "
                    + rules.onDifference(partition));
        }
    }

    /** Omits the timestamp, because a record without one gets the time of its import. */
    private static List<?> contentOf(StoredRecord record) {
        return Arrays.asList(record.key(), record.value(), record.headers());
    }
}
