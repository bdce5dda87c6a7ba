package io.millrace.client.eventbus;

import io.millrace.client.queue.MessageHandler;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.serialization.Deserializer;
import io.millrace.client.serialization.SerializationException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The handlers of one topic, by event type. They share one consumer, which keeps the order across types. Thread-safe. */
final class EventDispatcher implements MessageHandler {
    private static final Logger LOG = LoggerFactory.getLogger(EventDispatcher.class);
    private static final int LOGGED_NAMES_MAX = 100;
    private static final Duration GRACE_RETRY_DELAY = Duration.ofMillis(500);

    record Binding<T>(Deserializer<? extends T> deserializer, EventHandler<Envelope<T>> handler) {}

    /** The delivery counters of {@link EventBusStats}, which the dispatchers of a bus share. */
    static final class Counters {
        final LongAdder handled = new LongAdder();
        final LongAdder handlerFailed = new LongAdder();
        final LongAdder handlerNanos = new LongAdder();
        final LongAdder malformed = new LongAdder();
        final LongAdder unhandled = new LongAdder();
        final LongAdder ignored = new LongAdder();
    }

    private final Map<Class<?>, Binding<?>> bindings = new HashMap<>();
    private final Set<String> loggedNames = new HashSet<>();
    private final EventTypes types;
    private final Counters counters;
    private long graceEndNanos;
    private boolean ignoresUnknownTypes;

    EventDispatcher(EventTypes types, Counters counters) {
        this.types = types;
        this.counters = counters;
    }

    /** Adds all of the bindings or none, and restarts the grace period. Their classes must be among the types. */
    synchronized void add(Map<Class<?>, Binding<?>> added, Duration grace) {
        if (ignoresUnknownTypes) {
            throw new IllegalStateException("Cannot add a handler, because its events may already have been skipped."
                    + " Call ignoreUnknownTypes after the topic's last subscribe");
        }
        for (Class<?> type : added.keySet()) {
            if (bindings.containsKey(type)) {
                throw new IllegalStateException(
                        "Event type '" + types.nameOf(type)
                                + "' already has a handler on this topic. For a second handler, use a bus with another service name");
            }
        }
        bindings.putAll(added);
        setGrace(grace);
    }

    /** Declares the bindings complete. Events without one are then acknowledged, including those that are waiting. */
    synchronized void ignoreUnknownTypes() {
        ignoresUnknownTypes = true;
    }

    /** Sets how long from now events may wait for a handler. */
    synchronized void setGrace(Duration grace) {
        graceEndNanos = System.nanoTime() + grace.toNanos();
    }

    @Override
    public void handle(QueueMessage message) throws Exception {
        Binding<?> binding;
        try {
            binding = bindingFor(message);
        } catch (SerializationException e) {
            reject(message, e);
            return;
        }
        if (binding != null) {
            dispatch(message, binding);
        }
    }

    /**
     * Returns the binding for an event, or null if the event is ignored or was postponed.
     *
     * @throws SerializationException if the name is ambiguous
     * @throws IllegalStateException if the grace period has ended without a binding
     */
    private synchronized @Nullable Binding<?> bindingFor(QueueMessage message) {
        EventName name = EventCodec.name(message.record());
        Binding<?> binding = find(name);
        if (binding != null) {
            return binding;
        } else if (!ignoresUnknownTypes && graceEndNanos - System.nanoTime() > 0) {
            // The event waits in the group, so that it occupies no worker, and another instance can take it.
            var _ = message.postpone(GRACE_RETRY_DELAY);
            return null;
        }
        warnOfSimilarNames(name);
        if (ignoresUnknownTypes) {
            counters.ignored.increment();
            return null;
        }
        // Retry instead of rejecting, because a newer instance of the service may know the type.
        counters.unhandled.increment();
        throw new IllegalStateException(
                "No handler is subscribed for event type '" + name + "'. The later events of its aggregate wait"
                        + " while it is retried. Subscribe to it, or call ignoreUnknownTypes");
    }

    private @Nullable Binding<?> find(EventName name) {
        List<Class<?>> candidates = types.matching(name);
        if (candidates.size() > 1 && candidates.stream().anyMatch(bindings::containsKey)) {
            throw new SerializationException(
                    "The event type '" + name + "' is ambiguous: it matches "
                            + candidates.stream().map(types::nameOf).toList()
                            + ". Rename the classes that it does not mean with Builder.typeName",
                    null);
        }
        return candidates.isEmpty() ? null : bindings.get(candidates.get(0));
    }

    /** Warns once for each name, because the publisher may have declared the same type in another enclosing class. */
    private void warnOfSimilarNames(EventName name) {
        for (Class<?> similar : types.matching(new EventName(name.type(), null))) {
            if (bindings.containsKey(similar)
                    && loggedNames.size() < LOGGED_NAMES_MAX
                    && loggedNames.add(name.toString())) {
                LOG.warn(
                        "Events of type '{}' are not passed to the handler of '{}', because the enclosing classes differ."
                                + " If both are the same type, call Builder.typeName({}.class, \"{}\")",
                        name,
                        types.nameOf(similar),
                        EventName.of(similar),
                        name.type());
            }
        }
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
        var _ = message.reject(reason); // If this fails, the message is delivered and rejected again.
    }
}
