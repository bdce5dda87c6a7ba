package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.millrace.coordinator.route.RouteCoordinator;
import io.millrace.coordinator.route.state.RouteCounts;
import java.util.Map;
import java.util.function.ToLongFunction;

/** The metrics of a broker's route coordinator. */
final class RouteMeters {
    private RouteMeters() {}

    static void register(MeterRegistry registry, RouteCoordinator routes) {
        Map<String, ToLongFunction<RouteCounts>> outcomes = Map.of(
                "routed", RouteCounts::routed,
                "filter_failed", RouteCounts::filterFailures,
                "rejected", RouteCounts::rejected,
                "expired", RouteCounts::expired);
        outcomes.forEach((outcome, count) -> FunctionCounter.builder(
                        "millrace.route.records", routes, it -> (double) count.applyAsLong(it.counts()))
                .description("Source records that routes have processed on this broker. The outcome is routed,"
                        + " filter_failed, rejected or expired.")
                .tag("outcome", outcome)
                .register(registry));
        Gauge.builder("millrace.route.lag", () -> routes.load().lag())
                .description("Source offsets that routes have not processed yet. 0 except on their coordinator.")
                .register(registry);
        Gauge.builder("millrace.routes.denied", () -> routes.load().denied().size())
                .description("Routes that are paused because their owner lacks a right. 0 except on their coordinator.")
                .register(registry);
        Gauge.builder("millrace.routes.failing", () -> routes.load().failing())
                .description("Routes that have failed, or are retrying after an error. 0 except on their coordinator.")
                .register(registry);
    }
}
