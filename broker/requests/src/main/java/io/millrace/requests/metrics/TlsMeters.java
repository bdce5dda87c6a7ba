package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Instant;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** The metrics of the TLS files. Their sources are read on each scrape, and must be thread-safe. */
public final class TlsMeters {
    private final MeterRegistry registry;

    TlsMeters(MeterRegistry registry) {
        this.registry = registry;
    }

    public void registerExpiry(String file, Supplier<Optional<Instant>> expiry) {
        Gauge.builder(
                        "millrace.tls.expiry.timestamp.seconds",
                        () -> expiry.get()
                                .map(time -> (double) time.getEpochSecond())
                                .orElse(Double.NaN))
                .description(
                        "The Unix time at which the first certificate of each TLS file expires. NaN without security.")
                .tag("file", file)
                .register(registry);
    }

    public void registerReloadFailure(BooleanSupplier failed) {
        Gauge.builder("millrace.tls.reload.failed", () -> failed.getAsBoolean() ? 1 : 0)
                .description("1 if the TLS files are invalid and the previous ones are still in use, otherwise 0.")
                .register(registry);
    }

    public void registerRevocations(Supplier<Number> count) {
        Gauge.builder("millrace.tls.revoked.certificates", count)
                .description("The revoked certificates that this broker rejects.")
                .register(registry);
    }
}
