package io.millrace.client.eventbus;

import io.millrace.client.queue.MessageHandler;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.serialization.Deserializer;
import io.millrace.client.serialization.SerializationException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The handlers of one topic, by event type. They share one consumer, which keeps the order across types. Thread-safe. */
final class EventDispatcher implements MessageHandler {
    private static final Logger LOG = LoggerFactory.getLogger(EventDispatcher.class);

    record Binding<T>(Deserializer<? extends T> deserializer, EventHandler<Envelope<T>> handler) {}

    /** The delivery counters of {@link EventBusStats}, which the dispatchers of a bus share. */
    static final class Counters {
        final LongAdder handled = new LongAdder();
        final LongAdder handlerFailed = new LongAdder();
        final LongAdder handlerNanos = new LongAdder();
        final LongAdder malformed = new LongAdder();
        final LongAdder unhandled = new LongAdder();
    }

    private final Map<String, Binding<?>> bindings = new HashMap<>();
    private final Counters counters;
    private long graceEndNanos;

    EventDispatcher(Counters counters) {
        this.counters = counters;
    }

    /** Adds all of the bindings or none, and restarts the grace period. */
    synchronized void add(Map<String, Binding<?>> added, Duration grace) {
        for (String type : added.keySet()) {
            if (bindings.containsKey(type)) {
                throw new IllegalStateException(
                        "Event type '" + type
                                + "' already has a handler on this topic. For a second handler, use a bus with another service name");
            }
        }
        bindings.putAll(added);
        setGrace(grace);
    }

    /** Sets how long from now events may wait for a handler. */
    synchronized void setGrace(Duration grace) {
        graceEndNanos = System.nanoTime() + grace.toNanos();
        notifyAll();
    }

    @Override
    public void handle(QueueMessage message) throws Exception {
        String type;
        try {
            type = EventCodec.type(message.record());
        } catch (SerializationException e) {
            reject(message, e);
            return;
        }
        Binding<?> binding = awaitBinding(type);
        if (binding == null) {
            // Retry instead of rejecting, because a newer instance of the service may know the type.
            counters.unhandled.increment();
            throw new IllegalStateException("No handler is subscribed for event type '" + type + "'");
        }
        dispatch(message, binding);
    }

    private synchronized @Nullable Binding<?> awaitBinding(String type) throws InterruptedException {
        while (!bindings.containsKey(type) && graceEndNanos - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, graceEndNanos - System.nanoTime());
        }
        return bindings.get(type);
    }

    private <T> void dispatch(QueueMessage message, Binding<T> binding) throws Exception {
        Envelope<T> envelope;
        try {
            envelope = EventCodec.decode(message, binding.deserializer());
        } catch (RuntimeException e) { // A custom Jackson deserializer may throw any exception.
            reject(message, e);
            return;
        }
        long startNanos = System.nanoTime();
        try {
            binding.handler().handle(envelope);
            counters.handled.increment();
        } catch (Exception | Error e) {
            counters.handlerFailed.increment();
            throw e;
        } finally {
            counters.handlerNanos.add(System.nanoTime() - startNanos);
        }
    }

    private void reject(QueueMessage message, RuntimeException cause) {
        counters.malformed.increment();
        String reason = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
        LOG.warn("Moving {} to the dead letters: {}", message, reason);
        var unused = message.reject(reason); // If this fails, the message is delivered and rejected again.
    }
}
