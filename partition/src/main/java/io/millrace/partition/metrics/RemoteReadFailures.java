package io.millrace.partition.metrics;

import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The reads of one remote log that its leader could not serve, for health checks. Thread-safe. */
public final class RemoteReadFailures {
    private static final Duration OUTAGE_RETENTION = Duration.ofSeconds(30);

    /** A consumer may stop at a damaged object, so the report must outlast its attempts. */
    private static final Duration DAMAGE_RETENTION = Duration.ofDays(1);

    /** @param offset the offset of a fetch, or the log start offset for a search */
    public record Failure(long offset, boolean damaged, String problem) {}

    private final LongSupplier nanoClock;
    private @Nullable Failure latest;
    private long expiresAtNanos;

    RemoteReadFailures(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** Records a failure. An outage does not replace known damage. */
    public synchronized void add(Failure failure) {
        if (failure.damaged() || current(0).filter(Failure::damaged).isEmpty()) {
            latest = failure;
            expiresAtNanos =
                    nanoClock.getAsLong() + (failure.damaged() ? DAMAGE_RETENTION : OUTAGE_RETENTION).toNanos();
        }
    }

    /** Forgets a failure whose offset has now been read. */
    public synchronized void onRead(long fromOffset, long toOffset) {
        if (latest != null && fromOffset <= latest.offset() && latest.offset() < toOffset) {
            latest = null;
        }
    }

    /** Returns the latest failure, unless it has expired or its offset has been deleted. */
    public synchronized Optional<Failure> current(long logStartOffset) {
        if (latest != null && (latest.offset() < logStartOffset || nanoClock.getAsLong() - expiresAtNanos >= 0)) {
            latest = null;
        }
        return Optional.ofNullable(latest);
    }
}
