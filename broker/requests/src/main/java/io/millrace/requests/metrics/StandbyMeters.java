package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.requests.health.CopierReports;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;

/** The metrics of the cluster's role and of its copier. Their sources are read on each scrape. */
record StandbyMeters(MeterRegistry registry, Supplier<ClusterRole> role, CopierReports reports) {
    void register() {
        for (ClusterRole.Kind kind : ClusterRole.Kind.values()) {
            Gauge.builder("millrace.standby.role", () -> role.get().kind() == kind ? 1 : 0)
                    .description("1 for the role that the cluster has, and 0 for the others.")
                    .tag("role", kind.name())
                    .register(registry);
        }
        Gauge.builder("millrace.standby.epoch", () -> role.get().epoch())
                .description("Switches between the cluster and its peer so far.")
                .register(registry);
        progress(
                "millrace.standby.lag.records",
                "Offsets that the standby had not copied at its last contact with the primary.",
                CopierReport::lagRecords);
        progress(
                "millrace.standby.lag.seconds",
                "Age of the standby's copy. Until the copier has caught up, the time since it started.",
                report -> report.lagMillis() / 1e3);
        progress(
                "millrace.standby.contact.age.seconds",
                "Time since the primary last responded to the standby's copier.",
                report -> report.contactAgeMillis() / 1e3);
        progress(
                "millrace.standby.state.age.seconds",
                "Age of the positions and other state that the standby has copied.",
                report -> report.stateAgeMillis() / 1e3);
    }

    /** Without a report the value is NaN, because 0 would claim that the copy is complete. */
    private void progress(String name, String description, ToDoubleFunction<CopierReport> value) {
        Supplier<Number> latest =
                () -> reports.latest(role.get()).map(value::applyAsDouble).orElse(Double.NaN);
        Gauge.builder(name, latest).description(description).register(registry);
    }
}
