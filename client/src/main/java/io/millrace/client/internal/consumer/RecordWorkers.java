package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.RecordHandler;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.consumer.WorkerSettings.Order;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The worker threads that run a record handler. Records that must stay in order go to the same thread, and each thread
 * has a bounded queue. After the first failure, only the records already in progress are finished.
 */
final class RecordWorkers implements AutoCloseable {
    /**
     * An exception thrown on a worker thread.
     *
     * @param record the record that was being handled, or null if the exception did not come from the handler
     */
    record Failed(@Nullable ConsumerRecord record, Throwable thrown) {}

    /** How often an idle worker checks whether it should stop. */
    private static final long LOOK_MILLIS = 100;

    private final Order order;
    private final RecordHandler handler;
    private final Mandate mandate;
    private final Consumer<ConsumerRecord> done;
    private final Runnable changed;
    private final List<BlockingQueue<ConsumerRecord>> queues = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicReference<@Nullable Failed> failure = new AtomicReference<>();
    private final AtomicInteger handling = new AtomicInteger();
    private volatile boolean ending;
    /** Whether a record was rejected because its queue was full. */
    private volatile boolean refused;

    /** Checks whether a record may still be handled. Its partition may have been reassigned since it was queued. */
    interface Mandate {
        /** Returns whether ownership is currently unknown. */
        boolean isSuspended();

        /** Returns whether the record should still be handled. */
        boolean holds(ConsumerRecord record);
    }

    /**
     * Starts the threads.
     *
     * @param ownership checked before each record
     * @param onHandled called for each handled record
     * @param onChange called when a full queue has space again, a record was skipped, or a handler failed
     */
    RecordWorkers(
            WorkerSettings settings,
            RecordHandler handler,
            Mandate mandate,
            Consumer<ConsumerRecord> done,
            Runnable changed) {
        this.order = settings.order();
        this.handler = handler;
        this.mandate = mandate;
        this.done = done;
        this.changed = changed;
        ThreadFactory factory = ClientThreads.named("millrace-worker");
        for (int i = 0; i < settings.workers(); i++) {
            BlockingQueue<ConsumerRecord> queue = new ArrayBlockingQueue<>(settings.queueRecordsMax());
            queues.add(queue);
            threads.add(factory.newThread(() -> work(queue)));
        }
        threads.forEach(Thread::start);
    }

    /** Queues the record. Returns false if its worker's queue is full. */
    boolean offer(ConsumerRecord record) {
        TopicPartition partition = record.partition();
        Bytes key = record.key();
        // The partitions of a topic are distributed round-robin across the workers.
        int worker = order == Order.KEY && key != null
                ? spread(Objects.hash(partition, key))
                : partition.topic().hashCode() + partition.partition();
        BlockingQueue<ConsumerRecord> queue = queues.get(Math.floorMod(worker, queues.size()));
        if (queue.offer(record)) {
            return true;
        }
        refused = true;
        return queue.offer(record); // if the queue is still full, the worker that frees a slot will see the flag
    }

    /** Mixes a hash with the MurmurHash3 finalizer, because similar keys have similar hash codes. */
    private static int spread(int hash) {
        int mixed = (hash ^ hash >>> 16) * 0x85eb_ca6b;
        mixed = (mixed ^ mixed >>> 13) * 0xc2b2_ae35;
        return mixed ^ mixed >>> 16;
    }

    /** Returns the first failure, or null if there is none. */
    @Nullable Failed failure() {
        return failure.get();
    }

    /** Returns whether any worker is inside the handler, which may hang. */
    boolean isHandling() {
        return handling.get() > 0;
    }

    boolean isOne(Thread thread) {
        return threads.contains(thread);
    }

    private void work(BlockingQueue<ConsumerRecord> queue) {
        ConsumerRecord begun = null;
        try {
            while (failure.get() == null) {
                // read before polling: every record offered before the close is then in the queue
                boolean isLast = ending;
                ConsumerRecord record = queue.poll(LOOK_MILLIS, TimeUnit.MILLISECONDS);
                boolean suspended = record != null && mandate.isSuspended();
                while (suspended && !ending) {
                    TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
                    suspended = mandate.isSuspended();
                }
                if (record != null) {
                    if (!suspended && mandate.holds(record)) {
                        begun = record;
                        handle(record);
                        begun = null;
                        done.accept(record);
                    } else {
                        changed.run(); // a revocation may be waiting for this record
                    }
                    if (refused) {
                        refused = false;
                        changed.run();
                    }
                } else if (isLast) {
                    return;
                }
            }
        } catch (Throwable thrown) { // Catch Errors too, or other threads would wait for this worker forever.
            failure.compareAndSet(null, new Failed(begun, thrown));
            changed.run();
        }
    }

    private void handle(ConsumerRecord record) throws Exception {
        handling.incrementAndGet();
        try {
            handler.handle(record);
        } finally {
            handling.decrementAndGet();
        }
    }

    /** Stops the workers and waits until they have drained their queues. */
    @Override
    public void close() {
        ending = true;
        boolean interrupted = false;
        for (Thread thread : threads) {
            while (thread.isAlive()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
