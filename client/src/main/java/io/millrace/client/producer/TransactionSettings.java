package io.millrace.client.producer;

import java.time.Duration;

/**
 * The settings of a {@link TransactionalProducer}. Start from {@link #DEFAULT} and use the {@code with} methods.
 * Immutable.
 *
 * @param timeout how long a transaction may stay open after its first write. The coordinator then aborts it. At most
 *     the broker's {@code millrace.transactions.max-timeout}. Default: 60 s
 * @param producer how records are batched and sent; must be idempotent. {@code stopOnFailure} is ignored, because a
 *     failed record always fails its transaction and never the producer. Default: {@link ProducerSettings#DEFAULT}
 */
public record TransactionSettings(Duration timeout, ProducerSettings producer) {
    private static final Duration TIMEOUT_MAX = Duration.ofDays(24);

    /** The default settings: a timeout of 60 s and {@link ProducerSettings#DEFAULT}. */
    public static final TransactionSettings DEFAULT =
            new TransactionSettings(Duration.ofSeconds(60), ProducerSettings.DEFAULT);

    /**
     * Creates validated settings.
     *
     * @param timeout how long a transaction may stay open after its first write
     * @param producer how records are batched and sent
     * @throws IllegalArgumentException if the timeout is out of range or the producer is not idempotent
     */
    public TransactionSettings {
        if (timeout.compareTo(Duration.ofMillis(1)) < 0 || timeout.compareTo(TIMEOUT_MAX) > 0) {
            throw new IllegalArgumentException("timeout is " + timeout + ", but must be between 1 ms and 24 days");
        }
        if (!producer.idempotent()) {
            throw new IllegalArgumentException("idempotent is false, but a transactional producer requires it");
        }
    }

    /**
     * Returns a copy with a different value of {@link #timeout}.
     *
     * @param newTimeout how long a transaction may stay open after its first write
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public TransactionSettings withTimeout(Duration newTimeout) {
        return new TransactionSettings(newTimeout, producer);
    }

    /**
     * Returns a copy with a different value of {@link #producer}.
     *
     * @param newProducer how records are batched and sent
     * @return the modified copy
     * @throws IllegalArgumentException if the settings are not idempotent
     */
    public TransactionSettings withProducer(ProducerSettings newProducer) {
        return new TransactionSettings(timeout, newProducer);
    }
}
