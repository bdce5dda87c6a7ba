package io.millrace.broker;

import io.micrometer.core.instrument.Counter;
import io.millrace.coordinator.runtime.CoordinatorObserver;
import io.millrace.coordinator.runtime.CoordinatorSettings.Unreadable;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StalledRecord;
import io.millrace.errors.ApiException;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.requests.health.Finding;
import io.millrace.requests.health.Problem;
import io.millrace.requests.metrics.BrokerMetrics;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The health findings and metrics for the failures of coordinators and of compaction. Thread-safe. */
final class BackgroundWorkMonitoring implements CoordinatorObserver {
    private static final int UNREADABLE_MAX = 100;
    /** A checkpoint can replace an unreadable record at once, so the finding must outlast the record. */
    private static final long UNREADABLE_RETENTION_MILLIS = Duration.ofDays(1).toMillis();

    private final Supplier<Map<ReplicaId, String>> compactionErrors;
    private final LongSupplier clockMillis;
    private final Map<Unreadable, Counter> counters = new EnumMap<>(Unreadable.class);
    private final Map<Object, List<StalledRecord>> stalled = new ConcurrentHashMap<>();
    private final Map<Finding, Long> unreadableAtMillis = new LinkedHashMap<>();

    BackgroundWorkMonitoring(
            BrokerMetrics metrics, Supplier<Map<ReplicaId, String>> compactionErrors, LongSupplier clockMillis) {
        this.compactionErrors = compactionErrors;
        this.clockMillis = clockMillis;
        for (Unreadable reason : Unreadable.values()) {
            counters.put(
                    reason, metrics.unreadableCoordinatorRecords(reason.name().toLowerCase(Locale.ROOT)));
        }
        metrics.registerStalledWrites(
                () -> stalled.values().stream().mapToLong(List::size).sum());
    }

    @Override
    public synchronized void onUnreadable(String topic, int partition, long offset, Unreadable reason) {
        Objects.requireNonNull(counters.get(reason)).increment();
        String detail = switch (reason) {
            case UNKNOWN_TYPE -> "its type is from a later version";
            case MALFORMED -> "it is malformed";
            case LOST_PAYLOAD -> "it is missing or malformed, so a scheduled message is lost";
            case INVARIANT -> "its state has violated an invariant, which is a bug in Millrace";
        };
        unreadableAtMillis.put(
                new Finding(Problem.UNREADABLE_RECORD, topic + "-" + partition + "@" + offset, detail),
                clockMillis.getAsLong());
        if (unreadableAtMillis.size() > UNREADABLE_MAX) {
            unreadableAtMillis.remove(unreadableAtMillis.keySet().iterator().next());
        }
    }

    @Override
    public void onStalled(Object coordinator, List<StalledRecord> writes) {
        stalled.compute(coordinator, (key, before) -> writes.isEmpty() ? null : writes);
    }

    @Override
    public String describe(Throwable cause) {
        return cause instanceof ApiException known
                ? known.error().describe().message()
                : Objects.requireNonNullElse(cause.getMessage(), cause.toString());
    }

    synchronized List<Finding> findings() {
        unreadableAtMillis.values().removeIf(at -> clockMillis.getAsLong() - at >= UNREADABLE_RETENTION_MILLIS);
        List<Finding> findings = new ArrayList<>(unreadableAtMillis.keySet());
        stalled.values().forEach(writes -> writes.forEach(write -> findings.add(finding(write))));
        compactionErrors
                .get()
                .forEach((replica, error) -> findings.add(new Finding(
                        Problem.COMPACTION_FAILED,
                        replica.topic() + "-" + replica.partition() + " on broker " + replica.brokerId(),
                        error)));
        return findings;
    }

    /** Omits the owner, because a health report is filtered only by the topic in the subject. */
    private static Finding finding(StalledRecord write) {
        Effect.Description record = write.description();
        String detail = record.kind() + " " + record.source() + " has been failing for " + write.failingMillis() / 1_000
                + " s: " + write.error()
                + (write.skippable() ? ". To skip the record: millrace cluster stalled-writes skip " + write.id() : "");
        return new Finding(Problem.WRITE_STALLED, "write " + write.id() + " of " + record.topic(), detail);
    }
}
