package io.millrace.client.producer;

import static io.millrace.protocol.Idempotence.RETAINED_BATCHES;

import io.millrace.client.internal.util.Durations;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * The settings of a {@link Producer}. Start from {@link #DEFAULT} and use the {@code with} methods. Immutable.
 *
 * @param batchBytesMax the maximum size of a batch in bytes, before compression; a larger record gets its own batch. At
 *     least 1 KiB. Default: 512 KiB
 * @param linger how long a partial batch waits for more records. With 0, a record is sent immediately if its partition
 *     has no request in flight. Otherwise records accumulate until all responses have arrived or the batch is full.
 *     This gives no delay when idle and large batches under load. If every round trip takes 4 ms or more, small batches
 *     are also sent in between, at most one per millisecond. Capped at half of {@code deliveryTimeout}. Default: 0
 * @param bufferBytesMax the maximum total size of unacknowledged records, in bytes; at least {@code batchBytesMax}.
 *     Default: 32 MiB
 * @param blockMax how long a send may block. It fails with BUFFER_FULL if it was waiting for buffer space, and with
 *     CONNECTION_FAILED if it was waiting for topic metadata. With 0 a send never blocks; records without a partition
 *     then fail until the metadata, which the first of them requests, has arrived. This is also how long the producer
 *     waits for a missing topic to be created before it fails with UNKNOWN_TOPIC. Unlike Kafka's {@code max.block.ms},
 *     that wait runs from the first send to the topic, not per send. A record with an explicit partition waits for the
 *     topic in the buffer. Default: 60 s
 * @param deliveryTimeout the time limit for delivering a batch, including all retries. It starts when the batch
 *     receives its first record. A batch that needs new sequence numbers or must be split also waits for the in-flight
 *     batches behind it, for at most the same time again. Default: 60 s
 * @param compression the compression of each batch. Default: {@link BatchCompression#NONE}
 * @param idempotent whether a batch that is retried after a lost response is written only once. This costs one extra
 *     request before the first batch. Default: true
 * @param maxInFlight the maximum number of full batches in flight per partition. An idempotent producer allows 1 to 16,
 *     because the leader remembers the last 16 batches of each producer, and it preserves their order across retries.
 *     Without idempotence, values above 1 can reorder retried batches. Default: 8
 * @param stopOnFailure whether the producer closes when a record fails. Later records of the same partition are then
 *     not sent, so an idempotent producer leaves no gaps. The remaining records fail with CLOSED. Default: false
 * @param hooks the custom partitioner and interceptors. Default: {@link ProducerHooks#NONE}
 */
public record ProducerSettings(
        int batchBytesMax,
        Duration linger,
        int bufferBytesMax,
        Duration blockMax,
        Duration deliveryTimeout,
        BatchCompression compression,
        boolean idempotent,
        int maxInFlight,
        boolean stopOnFailure,
        ProducerHooks hooks) {
    /** Eight full batches (4 MiB) keep a disk busy, and a partition's queue has capacity for eight such producers. */
    private static final int DEFAULT_MAX_IN_FLIGHT = 8;

    /**
     * The default settings: 512 KiB batches, no linger, a 32 MiB buffer, 60 s each for blocking and delivery, no
     * compression, idempotence, and eight batches in flight per partition.
     */
    public static final ProducerSettings DEFAULT = new ProducerSettings(
            512 * 1024,
            Duration.ZERO,
            32 * 1024 * 1024,
            Duration.ofSeconds(60),
            Duration.ofSeconds(60),
            BatchCompression.NONE,
            true,
            DEFAULT_MAX_IN_FLIGHT,
            false,
            ProducerHooks.NONE);

    private static final int BATCH_BYTES_MIN = 1024;

    /**
     * Creates validated settings.
     *
     * @param batchBytesMax the maximum size of a batch in bytes, before compression
     * @param linger how long a partial batch waits for more records
     * @param bufferBytesMax the maximum total size of unacknowledged records, in bytes
     * @param blockMax how long a send may block
     * @param deliveryTimeout the time limit for delivering a batch, including all retries
     * @param compression the compression of each batch
     * @param idempotent whether a batch that is retried after a lost response is written only once
     * @param maxInFlight the maximum number of full batches in flight per partition
     * @param stopOnFailure whether the producer closes when a record fails
     * @param hooks the custom partitioner and interceptors
     * @throws IllegalArgumentException if a value is out of range
     */
    public ProducerSettings {
        if (batchBytesMax < BATCH_BYTES_MIN) {
            throw new IllegalArgumentException(
                    "batchBytesMax is " + batchBytesMax + ", but must be at least " + BATCH_BYTES_MIN);
        }
        if (bufferBytesMax < batchBytesMax) {
            throw new IllegalArgumentException("bufferBytesMax is " + bufferBytesMax
                    + ", but must be at least batchBytesMax, which is " + batchBytesMax);
        }
        linger = Durations.bounded(linger);
        blockMax = Durations.bounded(blockMax);
        deliveryTimeout = Durations.bounded(deliveryTimeout);
        if (linger.isNegative() || blockMax.isNegative()) {
            throw new IllegalArgumentException(
                    "linger is " + linger + " and blockMax is " + blockMax + ", but neither may be negative");
        }
        if (deliveryTimeout.isNegative() || deliveryTimeout.isZero()) {
            throw new IllegalArgumentException("deliveryTimeout is " + deliveryTimeout + ", but must be positive");
        }
        if (maxInFlight < 1 || (idempotent && maxInFlight > RETAINED_BATCHES)) {
            throw new IllegalArgumentException("maxInFlight is " + maxInFlight
                    + ", but must be at least 1, and at most " + RETAINED_BATCHES + " for an idempotent producer");
        }
    }

    /**
     * Returns a copy with a different value of {@link #batchBytesMax}.
     *
     * @param newBatchBytesMax the limit in bytes, from 1,024 to {@code bufferBytesMax}
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ProducerSettings withBatchBytesMax(int newBatchBytesMax) {
        return with(copy -> copy.batchBytesMax = newBatchBytesMax);
    }

    /**
     * Returns a copy with a different value of {@link #linger}.
     *
     * @param newLinger how long a partial batch waits for more records; not negative
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ProducerSettings withLinger(Duration newLinger) {
        return with(copy -> copy.linger = newLinger);
    }

    /**
     * Returns a copy with a different value of {@link #bufferBytesMax}.
     *
     * @param newBufferBytesMax the limit in bytes, at least {@code batchBytesMax}
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ProducerSettings withBufferBytesMax(int newBufferBytesMax) {
        return with(copy -> copy.bufferBytesMax = newBufferBytesMax);
    }

    /**
     * Returns a copy with a different value of {@link #blockMax}.
     *
     * @param newBlockMax how long a send may block; not negative
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ProducerSettings withBlockMax(Duration newBlockMax) {
        return with(copy -> copy.blockMax = newBlockMax);
    }

    /**
     * Returns a copy with a different value of {@link #deliveryTimeout}.
     *
     * @param newDeliveryTimeout the time limit for delivering a batch; positive
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ProducerSettings withDeliveryTimeout(Duration newDeliveryTimeout) {
        return with(copy -> copy.deliveryTimeout = newDeliveryTimeout);
    }

    /**
     * Returns a copy with a different value of {@link #compression}.
     *
     * @param newCompression the compression of each batch
     * @return the modified copy
     */
    public ProducerSettings withCompression(BatchCompression newCompression) {
        return with(copy -> copy.compression = newCompression);
    }

    /**
     * Returns a copy with idempotence enabled or disabled. This also resets {@link #maxInFlight} to 8 or 1
     * respectively, so call {@link #withMaxInFlight} afterwards to override that.
     *
     * @param newIdempotent whether the producer is idempotent
     * @return the modified copy
     */
    public ProducerSettings withIdempotence(boolean newIdempotent) {
        return with(copy -> {
            copy.idempotent = newIdempotent;
            copy.maxInFlight = newIdempotent ? DEFAULT_MAX_IN_FLIGHT : 1;
        });
    }

    /**
     * Returns a copy with a different value of {@link #maxInFlight}.
     *
     * @param newMaxInFlight the number of batches per partition; at least 1, and at most 16 for an idempotent producer
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ProducerSettings withMaxInFlight(int newMaxInFlight) {
        return with(copy -> copy.maxInFlight = newMaxInFlight);
    }

    /**
     * Returns a copy with a different value of {@link #stopOnFailure}.
     *
     * @param newStopOnFailure whether the producer closes when a record fails
     * @return the modified copy
     */
    public ProducerSettings withStopOnFailure(boolean newStopOnFailure) {
        return with(copy -> copy.stopOnFailure = newStopOnFailure);
    }

    /**
     * Returns a copy with a different value of {@link #hooks}.
     *
     * @param newHooks the custom partitioner and interceptors
     * @return the modified copy
     */
    public ProducerSettings withHooks(ProducerHooks newHooks) {
        return with(copy -> copy.hooks = newHooks);
    }

    private ProducerSettings with(Consumer<Copy> change) {
        Copy copy = new Copy(this);
        change.accept(copy);
        return copy.settings();
    }

    /** A mutable copy of the settings, used by the {@code with} methods. */
    private static final class Copy {
        private int batchBytesMax;
        private Duration linger;
        private int bufferBytesMax;
        private Duration blockMax;
        private Duration deliveryTimeout;
        private BatchCompression compression;
        private boolean idempotent;
        private int maxInFlight;
        private boolean stopOnFailure;
        private ProducerHooks hooks;

        Copy(ProducerSettings settings) {
            this.batchBytesMax = settings.batchBytesMax;
            this.linger = settings.linger;
            this.bufferBytesMax = settings.bufferBytesMax;
            this.blockMax = settings.blockMax;
            this.deliveryTimeout = settings.deliveryTimeout;
            this.compression = settings.compression;
            this.idempotent = settings.idempotent;
            this.maxInFlight = settings.maxInFlight;
            this.stopOnFailure = settings.stopOnFailure;
            this.hooks = settings.hooks;
        }

        ProducerSettings settings() {
            return new ProducerSettings(
                    batchBytesMax,
                    linger,
                    bufferBytesMax,
                    blockMax,
                    deliveryTimeout,
                    compression,
                    idempotent,
                    maxInFlight,
                    stopOnFailure,
                    hooks);
        }
    }
}
