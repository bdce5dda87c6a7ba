package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** The metrics of the SQS actions. {@link RequestMeters} counts the same calls by topic and by error. Thread-safe. */
public final class SqsMeters {
    /** The name under which all unknown actions are counted. */
    public static final String UNSUPPORTED = "unsupported";

    private record ActionMeters(Timer requests, Counter errors) {}

    private final MeterRegistry registry;
    private final Map<String, ActionMeters> actions = new ConcurrentHashMap<>();

    SqsMeters(MeterRegistry registry) {
        this.registry = registry;
        actions.put(UNSUPPORTED, register(UNSUPPORTED));
    }

    /** @param action a name from a fixed set, because each one has its own series */
    public void recordRequest(String action, long nanos, boolean failed) {
        ActionMeters meters = actions.computeIfAbsent(action, this::register);
        meters.requests().record(nanos, TimeUnit.NANOSECONDS);
        if (failed) {
            meters.errors().increment();
        }
    }

    private ActionMeters register(String action) {
        return new ActionMeters(
                Timer.builder("millrace.sqs.request")
                        .description("Time to handle an SQS request, including its wait for messages, for each action.")
                        .tag("action", action)
                        .register(registry),
                Counter.builder("millrace.sqs.request.errors")
                        .description("SQS requests that failed, for each action. Excludes failed entries of batches.")
                        .tag("action", action)
                        .register(registry));
    }
}
