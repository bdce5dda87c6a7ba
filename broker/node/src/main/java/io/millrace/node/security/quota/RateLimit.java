package io.millrace.node.security.quota;

import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import org.jspecify.annotations.Nullable;

/** The kinds of rates that a quota limits, and the rules that select a quota for each of them. Pure. */
enum RateLimit {
    PRODUCE_BYTES_PER_SECOND,
    FETCH_BYTES_PER_SECOND,
    /** Counted in nanoseconds of thread time. */
    REQUEST_PERCENTAGE,
    /** Counted in millionths of a partition, because the rate can be a fraction. */
    CONTROLLER_MUTATION_RATE;

    static final long UNLIMITED = 0;
    static final long UNITS_PER_PARTITION = 1_000_000;

    private static final long NANOS_PER_PERCENT = 10_000_000;
    /** More than any broker can use. It prevents overflows. */
    private static final long SCALED_RATE_MAX = 100_000_000_000_000L;

    /** Returns the name in errors. */
    String displayName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns the time whose traffic a full bucket holds. For partitions, it is Kafka's default. */
    Duration burst() {
        return Duration.ofSeconds(this == CONTROLLER_MUTATION_RATE ? 11 : 1);
    }

    /** Returns the entity of the quota that limits this rate for a client, or null if there is none. */
    @Nullable QuotaEntity ruleFor(QuotaEntity client, Map<QuotaEntity, Quota> quotas) {
        for (QuotaEntity rule : client.precedence()) {
            if (perSecond(quotas.getOrDefault(rule, Quota.NONE)) != UNLIMITED) {
                return rule;
            }
        }
        return null;
    }

    /** Returns the rate of a bucket from {@link QuotaEntity#sharingUnder}, or {@link #UNLIMITED}. */
    long ofBucket(QuotaEntity bucket, Map<QuotaEntity, Quota> quotas) {
        for (QuotaEntity rule : bucket.precedence()) {
            long rate = perSecond(quotas.getOrDefault(rule, Quota.NONE));
            if (rate != UNLIMITED && rule.hasClientId() == bucket.hasClientId()) {
                return rate;
            }
        }
        return UNLIMITED;
    }

    private long perSecond(Quota quota) {
        return switch (this) {
            case PRODUCE_BYTES_PER_SECOND -> quota.produceBytesPerSecond().orElse(UNLIMITED);
            case FETCH_BYTES_PER_SECOND -> quota.fetchBytesPerSecond().orElse(UNLIMITED);
            case REQUEST_PERCENTAGE -> scaled(quota.requestPercentage(), NANOS_PER_PERCENT);
            case CONTROLLER_MUTATION_RATE -> scaled(quota.controllerMutationRate(), UNITS_PER_PARTITION);
        };
    }

    private static long scaled(OptionalDouble limit, long factor) {
        return limit.isEmpty() ? UNLIMITED : Math.min(SCALED_RATE_MAX, (long) Math.ceil(limit.getAsDouble() * factor));
    }
}
