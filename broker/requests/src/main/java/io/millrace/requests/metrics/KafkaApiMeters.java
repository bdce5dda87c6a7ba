package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.concurrent.TimeUnit;

/** The metrics of one Kafka API. {@link RequestMeters} counts the same requests by topic and by error. Thread-safe. */
public final class KafkaApiMeters {
    private final Timer requests;
    private final Counter errors;

    public KafkaApiMeters(MeterRegistry registry, String api) {
        this.requests = Timer.builder("millrace.kafka.request")
                .description(
                        "Time to handle a Kafka request, including its wait for records or a rebalance, for each API.")
                .tag("api", api)
                .register(registry);
        this.errors = Counter.builder("millrace.kafka.request.errors")
                .description("Kafka requests and parts of requests that failed, for each API.")
                .tag("api", api)
                .register(registry);
    }

    public void recordRequest(long nanos) {
        requests.record(nanos, TimeUnit.NANOSECONDS);
    }

    public void recordError() {
        errors.increment();
    }
}
