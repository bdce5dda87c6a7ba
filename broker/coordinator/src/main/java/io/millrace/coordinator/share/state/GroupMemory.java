package io.millrace.coordinator.share.state;

import io.millrace.errors.ApiError;
import io.millrace.node.capacity.Capacity;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;

/**
 * The heap of one group, which is charged to its owner (docs/dev/queues.md#the-heap-of-a-group).
 *
 * <p>A group pays {@link #GROUP_BYTES} for as long as it exists. That covers {@link #MESSAGES_MIN} messages and a small
 * amount of each other {@link Part}, so the group can deliver and settle messages even if no memory is free.
 * Those amounts are not charged again, or an owner with many groups could exceed its share by using them.
 */
public final class GroupMemory {
    /** About 8 KiB for the objects of an idle group, and the rest for its guaranteed amounts. */
    public static final long GROUP_BYTES = 28 << 10;

    /**
     * The charge for one partition: its cursor, its scan in flight, and the {@link #GUARANTEED_BYTES_PER_PARTITION}
     * that it adds to a member and to a waiting request.
     */
    public static final long PARTITION_BYTES = 1_536;

    /** A tracked message that has a range of its own, without its strings. */
    public static final long MESSAGE_BYTES = 400;

    /** What a guaranteed message may take for its member id and its shortened failure reason. */
    private static final long MESSAGE_TEXT_BYTES = 200;

    /** The messages that a group may always track. */
    public static final int MESSAGES_MIN = 16;

    /** The size that each part, except partitions and messages, may reach even if the owner has no memory left. */
    private static final long GUARANTEED_BYTES = 2 << 10;

    private static final long GUARANTEED_BYTES_PER_PARTITION = 128;

    /** Each group keeps receipts up to this fraction of the memory that its owner has left for optional state. */
    private static final int RECEIPTS_DIVISOR = 128;

    /** What a group uses memory for. */
    public enum Part {
        SETTINGS,
        PARTITIONS,
        MESSAGES,
        MEMBERS,
        POLLERS,
        WAITS,
        LAST_ATTEMPTS,
        BREAKER,
        RECEIPTS
    }

    private final ShareGroupState state;
    private final ShareContext context;
    private final Map<Part, Long> bytesByPart = new EnumMap<>(Part.class);
    private final Map<Part, Long> chargedByPart = new EnumMap<>(Part.class);
    private boolean hasPaidForGroup;
    private int restrainedMax;
    private long restrainedUntilMillis;

    GroupMemory(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /**
     * Charges the current size of a part, without checking the limit. The group's header must already name its owner,
     * because the charge would otherwise go to the wrong account.
     */
    public void set(Part part, long bytes) {
        if (!hasPaidForGroup) {
            hasPaidForGroup = true;
            context.groupBytes.add(state.owner(), GROUP_BYTES);
        }
        if (bytes != bytesOf(part)) {
            long charged = Math.max(0, bytes - prepaidBytes(part));
            capacityOf(part).add(state.owner(), charged - chargedByPart.getOrDefault(part, 0L));
            chargedByPart.put(part, charged);
            bytesByPart.put(part, bytes);
        }
    }

    private long prepaidBytes(Part part) {
        return switch (part) {
            case PARTITIONS, POLLERS, BREAKER -> 0;
            case MESSAGES -> MESSAGES_MIN * (MESSAGE_BYTES + MESSAGE_TEXT_BYTES);
            case MEMBERS, WAITS -> guaranteedBytes();
            case SETTINGS, LAST_ATTEMPTS, RECEIPTS -> GUARANTEED_BYTES;
        };
    }

    public void add(Part part, long bytes) {
        set(part, bytesOf(part) + bytes);
    }

    public void release() {
        chargedByPart.forEach((part, bytes) -> capacityOf(part).add(state.owner(), -bytes));
        chargedByPart.clear();
        bytesByPart.clear();
        context.groupBytes.add(state.owner(), hasPaidForGroup ? -GROUP_BYTES : 0);
        hasPaidForGroup = false;
    }

    private long bytesOf(Part part) {
        return bytesByPart.getOrDefault(part, 0L);
    }

    private Capacity capacityOf(Part part) {
        return switch (part) {
            case SETTINGS, PARTITIONS -> context.groupBytes;
            case MEMBERS, POLLERS, WAITS -> context.memberBytes;
            case MESSAGES, LAST_ATTEMPTS, BREAKER, RECEIPTS -> context.messageBytes;
        };
    }

    /** Returns the charge for a new group whose settings have this size. */
    public static long newGroupBytes(long settingsBytes) {
        return GROUP_BYTES + Math.max(0, settingsBytes - GUARANTEED_BYTES);
    }

    /** Returns what a group without partitions releases of {@link ShareContext#groupBytes}. */
    public long unusedGroupBytes() {
        return GROUP_BYTES + chargedByPart.getOrDefault(Part.SETTINGS, 0L);
    }

    /** Returns the error if a part may not grow by this much. It may always shrink. */
    public Optional<ApiError> check(Part part, long growthBytes) {
        boolean isGuaranteed =
                part != Part.PARTITIONS && part != Part.MESSAGES && bytesOf(part) + growthBytes <= guaranteedBytes();
        return growthBytes <= 0 || isGuaranteed
                ? Optional.empty()
                : capacityOf(part).check(state.owner(), growthBytes);
    }

    private long guaranteedBytes() {
        return GUARANTEED_BYTES + GUARANTEED_BYTES_PER_PARTITION * state.cursors.size();
    }

    /** Returns whether the owner has no memory left for another message. */
    public boolean isExhausted() {
        return context.messageBytes.available(state.owner()) < MESSAGE_BYTES;
    }

    /** Returns how many more messages the group may read ahead. */
    public long spareMessages() {
        return context.messageBytes.spare(state.owner()) / MESSAGE_BYTES;
    }

    /**
     * Limits the group to this many tracked messages for a while, so that other groups can take the rest. Leases do not
     * count, so the limit shrinks the cache, and does not keep waiting consumers from getting messages.
     */
    public void restrain(int readAheadMax, long untilMillis) {
        restrainedMax = isRestrained() ? Math.min(restrainedMax, readAheadMax) : readAheadMax;
        restrainedUntilMillis = Math.max(restrainedUntilMillis, untilMillis);
    }

    /** Returns the most messages that the group may track now, however much memory is free. */
    public int messagesMax() {
        int readAheadMax = Math.max(restrainedMax, context.limits.groupTrackedMin());
        return isRestrained()
                ? Math.min(context.limits.groupTrackedMax(), state.index().leaseCount() + readAheadMax)
                : context.limits.groupTrackedMax();
    }

    private boolean isRestrained() {
        return context.nowMillis() < restrainedUntilMillis;
    }

    long receiptBytesMax() {
        return receiptBytesMax(context.messageBytes.spare(state.owner()));
    }

    public static long receiptBytesMax(long freeBytes) {
        return Math.max(GUARANTEED_BYTES, freeBytes / RECEIPTS_DIVISOR);
    }
}
