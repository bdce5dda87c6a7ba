package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.RecordHandler;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.util.CloseDeadline;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The loop behind {@code Consumer.forEach}. It runs on the calling thread, applies the group's decisions, and passes
 * prefetched records to {@link WorkerPool}.
 */
final class WorkerDispatcher {
    private static final Logger LOG = LoggerFactory.getLogger(WorkerDispatcher.class);

    /** The longest wait between two iterations. No signal is raised when the member leaves the group by itself. */
    private static final long CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final Duration DEADLINE_CHECK_INTERVAL = Duration.ofMillis(50);

    /** The maximum number of records of one partition that are dispatched before the next partition is served. */
    private static final int RECORDS_PER_ROUND_MAX = 1_000;

    private final AssignedPartitions partitions;
    private final HandledOffsetTracker offsetTracker;
    private final Signal signal;
    private final Duration shutdownTimeout;

    /** Marks the worker threads, including one that is still blocked after {@link #run} has returned. */
    @SuppressWarnings("ThreadLocalUsage") // A handler of one consumer may use another consumer.
    private final ThreadLocal<Boolean> isWorker = new ThreadLocal<>();

    private final @Nullable ConsumerCoordinator coordinator;

    private volatile boolean running;

    WorkerDispatcher(
            AssignedPartitions partitions,
            HandledOffsetTracker offsetTracker,
            Signal signal,
            Duration shutdownTimeout,
            @Nullable ConsumerCoordinator coordinator) {
        this.partitions = partitions;
        this.offsetTracker = offsetTracker;
        this.signal = signal;
        this.shutdownTimeout = shutdownTimeout;
        this.coordinator = coordinator;
    }

    boolean isRunning() {
        return running;
    }

    boolean isWorkerThread() {
        return isWorker.get() != null;
    }

    /**
     * Dispatches until the consumer is woken up or closed, or an error occurs. Then waits for the running handlers,
     * and rewinds the partitions to the records that were not processed.
     *
     * @param beforeStart runs when the workers exist, before the first record is dispatched
     * @param closeDeadline empty until the consumer is being closed
     * @param throwFailure throws the consumer's permanent error, if any; called when there is nothing to dispatch
     */
    void run(
            WorkerSettings settings,
            RecordHandler handler,
            Runnable beforeStart,
            Supplier<Optional<CloseDeadline>> closeDeadline,
            Runnable throwFailure) {
        RecordHandler marking = record -> {
            isWorker.set(true);
            handler.handle(record);
        };
        try (WorkerPool workers =
                new WorkerPool(settings, marking, new OwnershipCheck(), this::onProcessed, signal::raise)) {
            beforeStart.run();
            running = true;
            try {
                dispatch(workers, () -> closeDeadline.get().isPresent(), throwFailure);
            } finally {
                awaitRunningHandlers(workers, closeDeadline);
                // Before the interrupt, so that a handler that swallows it can no longer commit its record.
                partitions.rewindUnprocessed();
            }
            throwIfFailed(workers);
        } finally {
            running = false;
        }
    }

    private void dispatch(WorkerPool workers, BooleanSupplier isClosed, Runnable throwFailure) {
        long lastProcessedCount = -1;
        for (long signalCount = signal.count(); !isClosed.getAsBoolean(); signalCount = signal.count()) {
            if (coordinator != null) {
                // Stuck workers count as an application that does not poll.
                if (!workers.isHandling() || offsetTracker.completedCount() != lastProcessedCount) {
                    lastProcessedCount = offsetTracker.completedCount();
                    coordinator.onPoll();
                }
                coordinator.applyAssignmentChanges();
            }
            boolean dispatchedAny = !isDeliverySuspended() && dispatchRound(workers);
            throwIfFailed(workers);
            if (!dispatchedAny) {
                throwFailure.run();
                long waitNanos = coordinator == null
                        ? CHECK_INTERVAL_NANOS
                        : Math.min(coordinator.autoCommitIntervalNanos(), CHECK_INTERVAL_NANOS);
                signal.await(signalCount, System.nanoTime() + waitNanos);
            }
            if (signal.takeWakeup()) {
                return;
            }
        }
    }

    /** Keeps committing while it waits, in case the process is killed before a slow handler returns. */
    private void awaitRunningHandlers(WorkerPool workers, Supplier<Optional<CloseDeadline>> closeDeadline) {
        CloseDeadline withoutClose = CloseDeadline.after(shutdownTimeout);
        CompletableFuture<?> stopped = workers.stop();
        while (!Futures.awaitDone(stopped, DEADLINE_CHECK_INTERVAL)) {
            if (closeDeadline.get().orElse(withoutClose).remainingForHandlers().isZero()) {
                LOG.warn("Interrupting a record handler that has not returned in time (shutdownTimeout)");
                return;
            }
            if (coordinator != null) {
                coordinator.maybeAutoCommit();
            }
        }
    }

    private static void throwIfFailed(WorkerPool workers) {
        WorkerPool.WorkerFailure failed = workers.failure();
        if (failed != null) {
            throw handlerFailed(failed.record(), failed.thrown());
        }
    }

    /** Returns whether any record was dispatched. */
    private boolean dispatchRound(WorkerPool workers) {
        boolean dispatchedAny = false;
        for (PartitionFetcher fetcher : partitions.nextRound()) {
            for (int i = 0; i < RECORDS_PER_ROUND_MAX && partitions.offerNext(fetcher, workers); i++) {
                dispatchedAny = true;
            }
        }
        return dispatchedAny;
    }

    /** Returns whether the coordinator may have expired this member and reassigned its partitions. */
    private boolean isDeliverySuspended() {
        return coordinator != null && coordinator.isSuspended();
    }

    private void onProcessed(ConsumerRecord record) {
        if (offsetTracker.complete(record)) {
            signal.raise();
        }
    }

    private static MillraceException handlerFailed(@Nullable ConsumerRecord record, Throwable thrown) {
        Map<String, String> metadata = record == null
                ? Map.of()
                : Map.of(
                        "topic", record.topic(),
                        "partition", Integer.toString(record.partition()),
                        "offset", Long.toString(record.offset()));
        String location = record == null ? "" : " at offset " + record.offset() + " of " + record.topicPartition();
        return new MillraceException(
                ErrorCode.INTERNAL_ERROR,
                "The record handler failed" + location + ": " + thrown,
                metadata,
                true,
                null,
                thrown);
    }

    /** Lets a worker skip a queued record whose partition was revoked, lost or repositioned in the meantime. */
    private final class OwnershipCheck implements WorkerPool.OwnershipCheck {
        @Override
        public boolean isSuspended() {
            return isDeliverySuspended();
        }

        @Override
        public boolean owns(ConsumerRecord record) {
            return offsetTracker.shouldHandle(record);
        }
    }
}
