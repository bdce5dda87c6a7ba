package io.millrace.coordinator.share.state;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.error.ApiError;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;

/**
 * The heap of one group, which is charged to its owner (docs/design/queues.md#the-heap-of-a-group).
 *
 * <p>A group pays {@link #GROUP_BYTES} for as long as it exists. That covers {@link #MESSAGES_MIN} messages and a small
 * amount of each other {@link Part}, so the group can deliver and settle messages even if no memory is free.
 */
final class GroupMemory {
    static final long GROUP_BYTES = 40 << 10;

    /**
     * The charge for one partition: its cursor, its scan in flight, and the {@link #GUARANTEED_BYTES_PER_PARTITION}
     * that it adds to a member and to a waiting request.
     */
    static final long PARTITION_BYTES = 1_536;

    /** A tracked message that has a range of its own, without its strings. */
    static final long MESSAGE_BYTES = 400;

    /** The messages that a group may always track. */
    static final int MESSAGES_MIN = 16;

    /** The size that each part, except partitions and messages, may reach even if the owner has no memory left. */
    private static final long GUARANTEED_BYTES = 2 << 10;

    private static final long GUARANTEED_BYTES_PER_PARTITION = 128;

    /** Each group keeps receipts up to this fraction of the memory that its owner has left. */
    private static final int RECEIPTS_DIVISOR = 128;

    /** What a group uses memory for. */
    enum Part {
        SETTINGS,
        PARTITIONS,
        MESSAGES,
        MEMBERS,
        WAITS,
        LAST_ATTEMPTS,
        BREAKER,
        RECEIPTS
    }

    private final ShareGroupState state;
    private final Capacity capacity;
    private final Map<Part, Long> bytesByPart = new EnumMap<>(Part.class);
    private long partBytes;
    private long charged;

    GroupMemory(ShareGroupState state, Capacity capacity) {
        this.state = state;
        this.capacity = capacity;
    }

    /**
     * Charges the current size of a part, without checking the limit. The group's header must already name its owner,
     * because the charge would otherwise go to the wrong account.
     */
    void set(Part part, long bytes) {
        if (bytes != bytesOf(part) || charged == 0) {
            partBytes += bytes - bytesOf(part);
            bytesByPart.put(part, bytes);
            charge(GROUP_BYTES + partBytes);
        }
    }

    void add(Part part, long bytes) {
        set(part, bytesOf(part) + bytes);
    }

    void release() {
        charge(0);
    }

    private long bytesOf(Part part) {
        return bytesByPart.getOrDefault(part, 0L);
    }

    private void charge(long bytes) {
        capacity.add(state.owner(), bytes - charged);
        charged = bytes;
    }

    /** Returns the error if a part may not grow by this much. It may always shrink. */
    Optional<ApiError> check(Part part, long growthBytes) {
        boolean isGuaranteed =
                part != Part.PARTITIONS && part != Part.MESSAGES && bytesOf(part) + growthBytes <= guaranteedBytes();
        return growthBytes <= 0 || isGuaranteed ? Optional.empty() : capacity.check(state.owner(), growthBytes);
    }

    private long guaranteedBytes() {
        return GUARANTEED_BYTES + GUARANTEED_BYTES_PER_PARTITION * state.cursors.size();
    }

    /** Returns whether the owner has no memory left for another message. */
    boolean isExhausted() {
        return capacity.available(state.owner()) < MESSAGE_BYTES;
    }

    /** Returns how many more messages the group may read ahead. A quarter of the memory stays free for other state. */
    long spareMessages() {
        return capacity.spare(state.owner()) / MESSAGE_BYTES;
    }

    long receiptBytesMax() {
        return receiptBytesMax(capacity.available(state.owner()));
    }

    static long receiptBytesMax(long freeBytes) {
        return Math.max(GUARANTEED_BYTES, freeBytes / RECEIPTS_DIVISOR);
    }
}
