package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;

/** The metrics of the client port. Their sources are read on each scrape, and must be thread-safe. */
public final class ClientPortMeters {
    private final MeterRegistry registry;
    /** Micrometer holds the source of a counter only weakly. */
    private final List<LongSupplier> counterSources = new ArrayList<>();

    private final Map<String, KafkaApiMeters> kafkaApis = new ConcurrentHashMap<>();

    ClientPortMeters(MeterRegistry registry) {
        this.registry = registry;
    }

    public void registerConnections(String protocol, IntSupplier count) {
        Gauge.builder("millrace.client.connections", count::getAsInt)
                .description("Open client connections, for each protocol.")
                .tag("protocol", protocol)
                .register(registry);
    }

    public synchronized void registerClosedConnections(String cause, LongSupplier count) {
        counterSources.add(count);
        FunctionCounter.builder("millrace.client.connections.closed", count, LongSupplier::getAsLong)
                .description("Client connections that the broker rejected or closed, for each cause.")
                .tag("cause", cause)
                .register(registry);
    }

    /** Returns the meters of a Kafka API, and registers them on first use. */
    public KafkaApiMeters kafkaApi(String api) {
        return kafkaApis.computeIfAbsent(api, name -> new KafkaApiMeters(registry, name));
    }

    public void registerReceiveMemory(LongSupplier bytes) {
        Gauge.builder("millrace.receive.buffer.bytes", bytes::getAsLong)
                .description(
                        "Memory held by input that is partly received or not yet processed, in bytes, for each port.")
                .tag("port", "client")
                .register(registry);
    }
}
