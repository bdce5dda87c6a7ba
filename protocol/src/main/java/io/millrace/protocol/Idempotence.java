package io.millrace.protocol;

/** Constants that brokers and idempotent producers must agree on (KIP-98, decision 009). */
public final class Idempotence {
    /**
     * The number of most recent batches that a partition retains per producer. This is also the limit on in-flight
     * batches: a retry of any of them is recognized, and the response contains its original offset.
     */
    public static final int RETAINED_BATCHES = 16;

    private Idempotence() {}
}
