package io.millrace.requests.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.millrace.node.capacity.CapacityUsage;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;

/** The metrics of the limits that principals share. No label names a principal, so the series are bounded. */
final class CapacityMeters {
    private final MultiGauge used;
    private final MultiGauge limits;

    CapacityMeters(MeterRegistry registry) {
        used = MultiGauge.builder("millrace.capacity.used")
                .description("Use of each limit that principals share. For a limit per coordinator, the fullest one.")
                .register(registry);
        limits = MultiGauge.builder("millrace.capacity.limit")
                .description("The limit that applies to millrace_capacity_used.")
                .register(registry);
    }

    synchronized void refresh(List<CapacityUsage> usages) {
        update(used, usages, CapacityUsage::used);
        update(limits, usages, CapacityUsage::limit);
    }

    private static void update(MultiGauge gauge, List<CapacityUsage> usages, ToLongFunction<CapacityUsage> value) {
        List<MultiGauge.Row<?>> rows = new ArrayList<>();
        usages.forEach(it -> rows.add(MultiGauge.Row.of(Tags.of("capacity", it.name()), value.applyAsLong(it))));
        gauge.register(rows, true);
    }
}
