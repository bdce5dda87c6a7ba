package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** The memory limit for a producer's unacknowledged records. It only counts bytes. Thread-safe. */
final class ProducerBuffer {
    private final int capacityBytes;
    private final Duration blockMax;
    private final Semaphore freeBytes;

    ProducerBuffer(int capacityBytes, Duration blockMax) {
        this.capacityBytes = capacityBytes;
        this.blockMax = blockMax;
        // Fair, so that small records do not starve a large one.
        this.freeBytes = new Semaphore(capacityBytes, true);
    }

    /**
     * Reserves space if that is possible without waiting.
     *
     * @param subject "A record" or "An atomic batch", for the error message
     * @throws MillraceException MESSAGE_TOO_LARGE if the bytes can never fit
     */
    boolean tryAcquire(String subject, long bytes) throws InterruptedException {
        if (bytes > capacityBytes) {
            throw new MillraceException(
                    ErrorCode.MESSAGE_TOO_LARGE,
                    subject + " of " + bytes + " bytes does not fit into the producer's buffer of " + capacityBytes
                            + " bytes (bufferBytesMax)",
                    errorMetadata(bytes));
        }
        return freeBytes.tryAcquire((int) bytes, 0, TimeUnit.NANOSECONDS); // Only the timed variant is fair.
    }

    /**
     * Waits for space after {@link #tryAcquire} has returned false.
     *
     * @throws MillraceException BUFFER_FULL after {@code blockMax}
     */
    void acquire(long bytes) throws InterruptedException {
        if (!freeBytes.tryAcquire((int) bytes, blockMax.toNanos(), TimeUnit.NANOSECONDS)) {
            throw new MillraceException(
                    ErrorCode.BUFFER_FULL,
                    "The producer's buffer of " + capacityBytes + " bytes (bufferBytesMax) has been full for "
                            + blockMax.toMillis() + " ms (blockMax)",
                    errorMetadata(bytes));
        }
    }

    int usedBytes() {
        return capacityBytes - freeBytes.availablePermits();
    }

    void release(int bytes) {
        freeBytes.release(bytes);
    }

    private Map<String, String> errorMetadata(long bytes) {
        return Map.of("size_bytes", Long.toString(bytes), "limit_bytes", Integer.toString(capacityBytes));
    }
}
