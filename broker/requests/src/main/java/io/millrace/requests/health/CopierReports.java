package io.millrace.requests.health;

import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The latest report that a standby's copier has sent to this broker. It exists only in memory. Thread-safe. */
public final class CopierReports {
    private final LongSupplier monotonicMillis;
    private @Nullable CopierReport latest;
    private long epoch;
    private long receivedMillis;

    public CopierReports(LongSupplier monotonicMillis) {
        this.monotonicMillis = monotonicMillis;
        this.receivedMillis = monotonicMillis.getAsLong();
    }

    public synchronized void add(ClusterRole role, CopierReport report) {
        latest = report;
        epoch = role.epoch();
        receivedMillis = monotonicMillis.getAsLong();
    }

    /** Returns the latest report of the role's epoch, with its ages as of now. */
    public synchronized Optional<CopierReport> latest(ClusterRole role) {
        return latest == null || epoch != role.epoch() ? Optional.empty() : Optional.of(latest.olderBy(ageMillis()));
    }

    /** Returns the time since the latest report, or since the broker started. */
    public synchronized long ageMillis() {
        return monotonicMillis.getAsLong() - receivedMillis;
    }
}
