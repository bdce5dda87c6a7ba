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
 * Threads that handle records. What must stay in order goes to the same thread; each has a queue with a bound. After the first
 * failure nothing more is handled but what is under way.
 */
final class RecordWorkers implements AutoCloseable {
    /**
     * What a handler has thrown.
     *
     * @param record that it was given; null if it was none of a handler's
     */
    record Failed(@Nullable ConsumerRecord record, Throwable thrown) {}

    /** So long a thread without records does not look whether it should end. */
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
    /** There was no room for a record. */
    private volatile boolean refused;

    /** Whether a record may be begun with: since it was queued, its partition may have become another's. */
    interface Mandate {
        /** It is not known just now. */
        boolean isSuspended();

        /** Else nobody counts on it any more. */
        boolean holds(ConsumerRecord record);
    }

    /**
     * Starts the threads.
     *
     * @param mandate asked before each record
     * @param done told of each record that was handled
     * @param changed there is room where there was none, a record was left out, or a handler has failed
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

    /** Whether there was room for it. */
    boolean offer(ConsumerRecord record) {
        TopicPartition partition = record.partition();
        Bytes key = record.key();
        // The partitions of a topic go to one worker after the other.
        int worker = order == Order.KEY && key != null
                ? spread(Objects.hash(partition, key))
                : partition.topic().hashCode() + partition.partition();
        BlockingQueue<ConsumerRecord> queue = queues.get(Math.floorMod(worker, queues.size()));
        if (queue.offer(record)) {
            return true;
        }
        refused = true;
        return queue.offer(record); // if it is still full, whoever makes room sees that somebody waits
    }

    /** Keys that differ a little have hashes that do (the finalizer of MurmurHash3 mixes them). */
    private static int spread(int hash) {
        int mixed = (hash ^ hash >>> 16) * 0x85eb_ca6b;
        mixed = (mixed ^ mixed >>> 13) * 0xc2b2_ae35;
        return mixed ^ mixed >>> 16;
    }

    /** The first that failed; null while none has. */
    @Nullable Failed failure() {
        return failure.get();
    }

    /** Whether any of them is with a handler, which may hang. */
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
                boolean isLast = ending; // before the look: what came until then is in the queue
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
                        changed.run(); // somebody may have waited for it
                    }
                    if (refused) {
                        refused = false;
                        changed.run();
                    }
                } else if (isLast) {
                    return;
                }
            }
        } catch (Throwable thrown) { // An Error must not leave the others waiting for this thread.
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

    /** Takes no more, and waits for what it has. */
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
