package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.RecordHandler;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.consumer.WorkerSettings.Order;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatchBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The worker threads that run a record handler. Records that must stay in order go to the same thread, and each thread
 * has a bounded queue. After the first failure or {@link #stop}, only the running handlers finish.
 */
final class WorkerPool implements AutoCloseable {
    /**
     * An exception thrown on a worker thread.
     *
     * @param record the record that was being handled, or null if the exception did not come from the handler
     */
    record WorkerFailure(@Nullable ConsumerRecord record, Throwable thrown) {}

    /** How often an idle worker checks whether it should stop. */
    private static final long STOP_CHECK_MILLIS = 100;

    /** The total size of the queued records. Each worker has an equal share, which its last record may exceed. */
    private static final int QUEUED_BYTES_MAX = 16 << 20;

    private final Order order;
    private final RecordHandler handler;
    private final OwnershipCheck ownership;
    private final Consumer<ConsumerRecord> onHandled;
    private final Runnable onChange;
    private final List<WorkerQueue> queues = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicReference<@Nullable WorkerFailure> failure = new AtomicReference<>();
    private final AtomicInteger activeHandlers = new AtomicInteger();
    private final AtomicInteger liveWorkers;
    private final CompletableFuture<Boolean> stopped = new CompletableFuture<>();
    private volatile boolean closing;

    /** Whether the handlers were interrupted. One that then returns normally may have skipped its work. */
    private volatile boolean abandoned;
    /** Whether a record was rejected because its queue was full. */
    private volatile boolean queueWasFull;

    /** Checks whether a record may still be handled. Its partition may have been reassigned since it was queued. */
    interface OwnershipCheck {
        /** Returns whether ownership is currently unknown. */
        boolean isSuspended();

        /** Returns whether the record should still be handled. */
        boolean owns(ConsumerRecord record);
    }

    /**
     * Starts the threads.
     *
     * @param ownership checked before each record
     * @param onHandled called for each handled record
     * @param onChange called when a full queue has space again, or a handler failed
     */
    WorkerPool(
            WorkerSettings settings,
            RecordHandler handler,
            OwnershipCheck ownership,
            Consumer<ConsumerRecord> onHandled,
            Runnable onChange) {
        this.order = settings.order();
        this.liveWorkers = new AtomicInteger(settings.workers());
        this.handler = handler;
        this.ownership = ownership;
        this.onHandled = onHandled;
        this.onChange = onChange;
        ThreadFactory factory = ClientThreads.named("millrace-worker");
        for (int i = 0; i < settings.workers(); i++) {
            WorkerQueue queue = new WorkerQueue(settings.queueRecordsMax(), QUEUED_BYTES_MAX / settings.workers());
            queues.add(queue);
            threads.add(factory.newThread(() -> work(queue)));
        }
        threads.forEach(Thread::start);
    }

    /** Queues the record. Returns false if its worker's queue is full. */
    boolean offer(ConsumerRecord record) {
        TopicPartition partition = record.topicPartition();
        Bytes key = record.key();
        // The partitions of a topic are distributed round-robin across the workers.
        int worker = order == Order.KEY && key != null
                ? spread(Objects.hash(partition, key))
                : partition.topic().hashCode() + partition.partition();
        WorkerQueue queue = queues.get(Math.floorMod(worker, queues.size()));
        if (queue.offer(record)) {
            return true;
        }
        queueWasFull = true;
        return queue.offer(record); // if the queue is still full, the worker that frees a slot will see the flag
    }

    /** Mixes a hash with the MurmurHash3 finalizer, because similar keys have similar hash codes. */
    private static int spread(int hash) {
        int mixed = (hash ^ hash >>> 16) * 0x85eb_ca6b;
        mixed = (mixed ^ mixed >>> 13) * 0xc2b2_ae35;
        return mixed ^ mixed >>> 16;
    }

    /** Returns the first failure, or null if there is none. */
    @Nullable WorkerFailure failure() {
        return failure.get();
    }

    /** Returns whether any worker is inside the handler, which may hang. */
    boolean isHandling() {
        return activeHandlers.get() > 0;
    }

    private void work(WorkerQueue queue) {
        ConsumerRecord current = null;
        try {
            while (isOpen()) {
                ConsumerRecord record = queue.poll();
                boolean suspended = record != null && ownership.isSuspended();
                while (suspended && !closing) {
                    TimeUnit.MILLISECONDS.sleep(STOP_CHECK_MILLIS);
                    suspended = ownership.isSuspended();
                }
                if (record != null) {
                    if (isOpen() && ownership.owns(record)) {
                        current = record;
                        handle(record);
                        current = null;
                        if (!abandoned) {
                            onHandled.accept(record);
                        }
                    }
                    if (queueWasFull) {
                        queueWasFull = false;
                        onChange.run();
                    }
                }
            }
        } catch (Throwable thrown) { // Catch Errors too, or other threads would wait for this worker forever.
            failure.compareAndSet(null, new WorkerFailure(current, thrown));
            onChange.run();
        } finally {
            if (liveWorkers.decrementAndGet() == 0) {
                stopped.complete(true);
            }
        }
    }

    private boolean isOpen() {
        return !closing && failure.get() == null;
    }

    private void handle(ConsumerRecord record) throws Exception {
        activeHandlers.incrementAndGet();
        try {
            handler.handle(record);
        } finally {
            activeHandlers.decrementAndGet();
            Thread.interrupted(); // A flag that the handler has left set would end this worker.
        }
    }

    /** Starts no more handlers. The future completes when the running ones have returned. */
    CompletableFuture<?> stop() {
        closing = true;
        return stopped;
    }

    /** Interrupts the handlers that are still running, without waiting. Their records do not count as handled. */
    @Override
    public void close() {
        closing = true;
        abandoned = true;
        threads.forEach(Thread::interrupt);
    }

    /** The queue from the dispatching thread to one worker, bounded in records and in bytes. */
    private static final class WorkerQueue {
        private final BlockingQueue<ConsumerRecord> records;
        private final AtomicLong freeBytes;

        WorkerQueue(int recordsMax, int bytesMax) {
            records = new ArrayBlockingQueue<>(recordsMax);
            freeBytes = new AtomicLong(bytesMax);
        }

        boolean offer(ConsumerRecord record) {
            boolean accepted = freeBytes.get() > 0 && records.offer(record);
            if (accepted) {
                freeBytes.addAndGet(-sizeOf(record));
            }
            return accepted;
        }

        @Nullable ConsumerRecord poll() throws InterruptedException {
            ConsumerRecord record = records.poll(STOP_CHECK_MILLIS, TimeUnit.MILLISECONDS);
            if (record != null) {
                freeBytes.addAndGet(sizeOf(record));
            }
            return record;
        }

        private static long sizeOf(ConsumerRecord record) {
            return RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
        }
    }
}
