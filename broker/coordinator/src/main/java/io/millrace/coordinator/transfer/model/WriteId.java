package io.millrace.coordinator.transfer.model;

import io.millrace.protocol.Idempotence;
import io.millrace.protocol.Sha256;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The identity of an internal write. A partition appends at most one batch for it.
 *
 * <p>The caller must commit the number before the first attempt. It must not start a higher number on a partition until
 * the lower one has completed there, because the partition would treat the lower one as written.
 *
 * @param writer a name that is never used again with lower numbers, even after its owner is deleted and recreated
 * @param number not negative; increases with each write, and may have gaps
 */
public record WriteId(String writer, long number) {
    /** The total size of messages that always fits into one write, as measured by {@code InternalProducer.sizeOf}. */
    public static final int BATCH_BYTES_MAX = 256 << 10;

    private static final int EPOCH_BITS = 15;

    public WriteId {
        if (number < 0) {
            throw new IllegalArgumentException("negative write number: " + number);
        }
    }

    /** Returns the batch's producer id. The formula must never change, because retries span upgrades. */
    public long producerId() {
        byte[] hash =
                Sha256.newDigest().digest(((number >> EPOCH_BITS) + ":" + writer).getBytes(StandardCharsets.UTF_8));
        return Idempotence.INTERNAL_PRODUCER_ID_MIN | (ByteBuffer.wrap(hash).getLong() >>> 2);
    }

    /**
     * Returns the identity to use after this many disaster recoveries. A recovered coordinator may reuse numbers, and
     * the partition would otherwise discard its new writes as duplicates.
     */
    public WriteId afterRecoveries(long count) {
        return count == 0 ? this : new WriteId(count + "#" + writer, number);
    }

    /** Like {@link #afterRecoveries}, for the recoveries of the partition that stores the coordinator's state. */
    public WriteId inGeneration(int generation) {
        return generation == 0 ? this : new WriteId(generation + "~" + writer, number);
    }

    /** Returns the identity in an epoch of the cluster's role. A failback may have discarded an earlier attempt. */
    public WriteId inRoleEpoch(long roleEpoch) {
        return roleEpoch == 0 ? this : new WriteId(roleEpoch + "@" + writer, number);
    }

    /** Returns the lowest higher number with another producer id. A write with it may overtake this one. */
    public long nextIndependentNumber() {
        return ((number >> EPOCH_BITS) + 1) << EPOCH_BITS;
    }

    public short epoch() {
        return (short) (number & Short.MAX_VALUE);
    }
}
