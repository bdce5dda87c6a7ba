package io.millrace.partition.replica.compaction;

import io.millrace.common.pacing.TokenBucket;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.EntriesUnavailableException;
import io.millrace.raft.log.SegmentedLog;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The queue of a broker's cleaning rounds. They run one at a time, in order, on a background thread that exists only
 * while there is work. Each replica has at most one round in the queue, which bounds the queue and lets every partition
 * take its turn. Thread-safe.
 */
public final class CompactionScheduler {
    /** The throttle sleeps in steps of at most this, so that it notices a cancellation. */
    private static final long PAUSE_NANOS_MAX = Duration.ofMillis(100).toNanos();

    /** Shorter pauses are accumulated. */
    private static final long PAUSE_NANOS_MIN = Duration.ofMillis(5).toNanos();

    /**
     * @param keyTableBytes the memory of a round's key table
     * @param bytesPerSecond the limit on the bytes read plus the bytes written
     */
    public record Settings(long keyTableBytes, long bytesPerSecond) {}

    private final Executor thread = new ThreadPoolExecutor(
            0,
            1,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().name("millrace-log-cleaner").daemon().factory());
    private final Settings settings;
    private final LongSupplier spareBytes;
    private final LongSupplier latestMillis;
    private final LongAdder rounds = new LongAdder();
    private final LongAdder bytes = new LongAdder();
    private final LongAdder failures = new LongAdder();
    /** The result of the task that the thread has started last. */
    private volatile @Nullable CompletableFuture<?> started;

    /** Each replica maintains its own entry, which stays while the replica is stopped. */
    final Map<ReplicaId, String> errors = new ConcurrentHashMap<>();

    /**
     * @param spareBytes the disk space that a round may use at the moment; may be negative
     * @param latestMillis the time in epoch milliseconds, which may be too late but must not be too early
     */
    public CompactionScheduler(Settings settings, LongSupplier spareBytes, LongSupplier latestMillis) {
        this.settings = settings;
        this.spareBytes = spareBytes;
        this.latestMillis = latestMillis;
    }

    /**
     * Queues a round. Cancelling the result stops the round at its next batch.
     *
     * @return whether a new compacted log was installed; false if the log was truncated, reset or closed meanwhile
     */
    CompletableFuture<Boolean> clean(SegmentedLog log, CleaningPlan plan) {
        return submit(result -> run(log, plan, result));
    }

    /** Queues the deletion of a compacted log that ends at or before the log start offset. */
    CompletableFuture<Boolean> delete(SegmentedLog log, long logStartOffset) {
        return submit(result -> {
            log.compacted().deleteIfBelow(logStartOffset);
            return true;
        });
    }

    private interface Task {
        boolean run(CompletableFuture<?> result) throws IOException;
    }

    private CompletableFuture<Boolean> submit(Task task) {
        CompletableFuture<Boolean> result = new CompletableFuture<>();
        thread.execute(() -> {
            started = result;
            try {
                result.complete(!result.isCancelled() && task.run(result));
            } catch (EntriesUnavailableException | CancellationException obsolete) {
                result.complete(false);
            } catch (IOException | RuntimeException | OutOfMemoryError e) {
                if (result.completeExceptionally(e)) {
                    failures.increment();
                }
            }
        });
        return result;
    }

    private boolean run(SegmentedLog log, CleaningPlan plan, CompletableFuture<?> result) throws IOException {

        int keysMax = Math.toIntExact(Math.max(1, settings.keyTableBytes() / KeyTable.BYTES_PER_KEY));
        boolean installed =
                LogCleaner.clean(log, plan, keysMax, new Throttle(result)).isPresent();
        log.closeReadFiles(); // the log may otherwise be idle
        rounds.add(installed ? 1 : 0);
        return installed;
    }

    /** Returns whether the task with this result has left the queue, and has neither ended nor been cancelled. */
    @SuppressWarnings("ReferenceEquality") // The future identifies the task.
    boolean isRunning(CompletableFuture<?> result) {
        return result == started && !result.isDone();
    }

    long latestMillis() {
        return latestMillis.getAsLong();
    }

    /** Returns the number of completed rounds. */
    public long rounds() {
        return rounds.sum();
    }

    /** Returns the bytes that rounds have read and written. */
    public long bytes() {
        return bytes.sum();
    }

    /** Returns the number of rounds that failed or were skipped for lack of disk space. */
    public long failures() {
        return failures.sum();
    }

    /** Returns the error of each replica whose latest round has failed. */
    public Map<ReplicaId, String> failingReplicas() {
        return Map.copyOf(errors);
    }

    /** Forgets the errors of the replicas that this broker no longer hosts. */
    public void retainErrors(Predicate<ReplicaId> isHosted) {
        errors.keySet().removeIf(isHosted.negate());
    }

    private final class Throttle implements LogCleaner.Control {
        private final CompletableFuture<?> result;
        /** A slow phase earns only a short burst. */
        private final TokenBucket bucket = new TokenBucket(
                        settings.bytesPerSecond(), Duration.ofNanos(PAUSE_NANOS_MAX), System::nanoTime)
                .drained();

        Throttle(CompletableFuture<?> result) {
            this.result = result;
        }

        @Override
        public void onProgress(int count) throws IOException {
            bytes.add(count);
            bucket.charge(count);
            while (!result.isCancelled()) {
                long pauseNanos = bucket.nanosUntilRepaid();
                if (pauseNanos < PAUSE_NANOS_MIN) {
                    return;
                }
                try {
                    TimeUnit.NANOSECONDS.sleep(Math.min(pauseNanos, PAUSE_NANOS_MAX));
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new InterruptedIOException("the cleaner was interrupted");
                }
            }
            throw new CancellationException();
        }

        @Override
        public long spareBytes() {
            return spareBytes.getAsLong();
        }

        @Override
        public long nowMillis() {
            return latestMillis.getAsLong();
        }
    }
}
