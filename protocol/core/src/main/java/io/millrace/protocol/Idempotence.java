package io.millrace.protocol;

/**
 * Constants that brokers and idempotent producers must agree on (KIP-98,
 * docs/dev/partitions.md#idempotent-producers).
 */
public final class Idempotence {
    /**
     * The number of most recent batches that a partition retains per producer. This is also the limit on in-flight
     * batches: a retry of any of them is recognized, and the response contains its original offset.
     */
    public static final int RETAINED_BATCHES = 16;

    /**
     * The lowest producer id that is reserved for the brokers' internal producer
     * (docs/dev/coordinators.md#the-internal-producer).
     */
    public static final long INTERNAL_PRODUCER_ID_MIN = 1L << 62;

    private Idempotence() {}

    /** Returns whether a producer id is reserved for brokers. Such a producer writes one batch per epoch. */
    public static boolean isInternal(long producerId) {
        return producerId >= INTERNAL_PRODUCER_ID_MIN;
    }
}
