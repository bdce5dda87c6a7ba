package io.millrace.client.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/** The meters that read one client. A registry refers to the client only weakly. Thread-safe. */
final class MeterSet<T> {
    private final String prefix;
    private final T source;
    private final Tags tags;
    private final List<Runnable> removals = new ArrayList<>();

    MeterSet(String prefix, T source, Iterable<Tag> tags) {
        this.prefix = prefix;
        this.source = source;
        this.tags = Tags.of(tags);
    }

    void counter(MeterRegistry registry, String name, String description, ToDoubleFunction<T> total) {
        FunctionCounter.Builder<T> counter = FunctionCounter.builder(prefix + name, source, total);
        track(registry, counter.description(description).tags(tags).register(registry));
    }

    void gauge(MeterRegistry registry, String name, String description, ToDoubleFunction<T> value) {
        Gauge.Builder<T> gauge = Gauge.builder(prefix + name, source, value);
        track(registry, gauge.description(description).tags(tags).register(registry));
    }

    void timer(
            MeterRegistry registry,
            String name,
            String description,
            ToLongFunction<T> count,
            ToDoubleFunction<T> totalMicros) {
        FunctionTimer.Builder<T> timer =
                FunctionTimer.builder(prefix + name, source, count, totalMicros, TimeUnit.MICROSECONDS);
        track(registry, timer.description(description).tags(tags).register(registry));
    }

    private synchronized void track(MeterRegistry registry, Meter meter) {
        removals.add(() -> registry.remove(meter));
    }

    synchronized void removeAll() {
        removals.forEach(Runnable::run);
        removals.clear();
    }
}
