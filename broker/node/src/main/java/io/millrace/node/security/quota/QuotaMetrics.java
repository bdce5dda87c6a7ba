package io.millrace.node.security.quota;

import java.util.function.LongConsumer;

/**
 * The receivers of quota events. They must be thread-safe.
 *
 * @param produceDelayed receives the time that a produce request has waited, in nanoseconds
 * @param fetchDelayed receives the time that a read has waited, in nanoseconds
 */
public record QuotaMetrics(LongConsumer produceDelayed, LongConsumer fetchDelayed, Runnable connectionRejected) {
    public static final QuotaMetrics NONE = new QuotaMetrics(nanos -> {}, nanos -> {}, () -> {});
}
