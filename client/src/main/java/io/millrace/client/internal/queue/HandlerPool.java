package io.millrace.client.internal.queue;

import io.millrace.client.internal.util.ClientThreads;
import io.millrace.client.queue.MessageHandler;
import io.millrace.client.queue.QueueMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** The threads that run a message handler. Each requests one message at a time, until the consumer stops receiving. */
final class HandlerPool {
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicInteger running;
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();

    /** Starts the threads. {@code onError} gets the cause of each thread that ends unexpectedly. */
    HandlerPool(int workers, DefaultQueueConsumer consumer, MessageHandler handler, Consumer<Throwable> onError) {
        running = new AtomicInteger(workers);
        ThreadFactory factory = ClientThreads.named("millrace-queue-worker");
        for (int i = 0; i < workers; i++) {
            threads.add(factory.newThread(() -> work(consumer, handler, onError)));
        }
        threads.forEach(Thread::start);
    }

    private void work(DefaultQueueConsumer consumer, MessageHandler handler, Consumer<Throwable> onError) {
        try {
            CompletableFuture<List<QueueMessage>> next = consumer.request(1);
            while (true) {
                List<QueueMessage> messages =
                        next.exceptionally(closed -> List.of()).join();
                if (messages.isEmpty()) {
                    return;
                }
                next = ((Delivery) messages.get(0)).runHandler(handler, () -> consumer.request(1));
            }
        } catch (Throwable thrown) {
            onError.accept(thrown);
        } finally {
            if (running.decrementAndGet() == 0) {
                stopped.complete(null);
            }
        }
    }

    CompletableFuture<Void> stopped() {
        return stopped;
    }

    boolean ownsCurrentThread() {
        return threads.contains(Thread.currentThread());
    }

    void interrupt() {
        threads.forEach(Thread::interrupt);
    }
}
