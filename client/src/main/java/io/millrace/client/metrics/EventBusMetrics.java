package io.millrace.client.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.eventbus.EventBusStats;
import java.util.function.ToDoubleFunction;

/** The meters {@code millrace.eventbus.*}, which read {@link EventBus#stats()}. Thread-safe. */
public final class EventBusMetrics implements MeterBinder, AutoCloseable {
    private final MeterSet<EventBus> meters;

    /**
     * Creates a binder. Call {@link #bindTo} to register the meters.
     *
     * @param bus the bus to observe
     * @param tags the tags of every meter; buses that share a registry need different tag values
     */
    public EventBusMetrics(EventBus bus, Iterable<Tag> tags) {
        meters = new MeterSet<>("millrace.eventbus.", bus, tags);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        meters.counter(registry, "events.published", "Events written", ofStats(EventBusStats::published));
        meters.counter(registry, "publish.failures", "Failed writes", ofStats(EventBusStats::publishFailed));
        meters.counter(registry, "events.handled", "Successful handler calls", ofStats(EventBusStats::handled));
        meters.counter(registry, "handler.failures", "Failed handler calls", ofStats(EventBusStats::handlerFailed));
        meters.counter(registry, "events.malformed", "Unreadable events", ofStats(EventBusStats::malformed));
        meters.counter(registry, "events.unhandled", "Deliveries without a handler", ofStats(EventBusStats::unhandled));
        meters.counter(registry, "events.ignored", "Skipped events of unknown types", ofStats(EventBusStats::ignored));
        meters.gauge(registry, "topics.subscribed", "Subscribed topics", ofStats(EventBusStats::topics));
        meters.timer(
                registry,
                "handler.duration",
                "Duration of handler calls",
                bus -> bus.stats().handled() + bus.stats().handlerFailed(),
                bus -> bus.stats().handlerNanos() / 1e3);
    }

    private static ToDoubleFunction<EventBus> ofStats(ToDoubleFunction<EventBusStats> field) {
        return bus -> field.applyAsDouble(bus.stats());
    }

    /** Removes the meters from their registries. The bus stays open. */
    @Override
    public void close() {
        meters.removeAll();
    }
}
