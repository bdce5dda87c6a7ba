package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.ShareCommand.Acquire;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The messages that one request is about to lease, within its limits. */
final class LeaseBatch {
    /** The most messages in a delivery with a next-to-last attempt, so that few are left to be delivered alone. */
    private static final int RETRY_BATCH_MAX = 20;

    final List<TrackedMessage> chosen = new ArrayList<>();

    /** Redriven messages that have the offset of another lease. They must wait, because a settlement names only that. */
    final List<TrackedMessage> twins = new ArrayList<>();

    /** Whether the circuit breaker is open. A probe is the newest message instead of the oldest. */
    final boolean isProbe;

    private final ShareGroupState state;
    private final Acquire request;
    private final long nowMillis;
    private final Map<PartitionKey, MessageMap> byOffset = new TreeMap<>();
    private int countMax;
    private long bytes;

    LeaseBatch(ShareGroupState state, Acquire request, int countMax, long nowMillis) {
        this.state = state;
        this.request = request;
        this.countMax = countMax;
        this.nowMillis = nowMillis;
        this.isProbe = state.header.getPaused();
    }

    int size() {
        return chosen.size() + twins.size();
    }

    boolean isFull() {
        return size() >= Math.min(countMax, request.getMessagesMax());
    }

    /** Returns how many more messages of a partition the caller may add. */
    int freeLeases(PartitionKey partition) {
        MessageMap added = byOffset.get(partition);
        return state.freeLeases(partition) - (added == null ? 0 : added.size());
    }

    /** Returns false if the message does not fit. The batch is then full. */
    boolean add(TrackedMessage message) {
        PartitionKey partition = message.partition();
        MessageMap offsets = byOffset.computeIfAbsent(partition, absent -> new MessageMap());
        long offset = message.stored.getOffset();
        bytes += message.stored.getSizeBytes();
        countMax = Math.min(countMax, batchMax(message.delivery.getCount()));
        // An urgent message would have to wait in the consumer for the surplus.
        boolean completesBatch = request.getWholeBatches()
                && state.settings.classification().isEmpty()
                && message.stored.getContinuesBatch()
                && offsets.get(offset - 1) != null;
        // A due message has outlived its time to live. It remains if LeaseManager.expire has reached its limit.
        if ((completesBatch ? size() >= countMax : isFull())
                || (bytes > request.getBytesMax() && !chosen.isEmpty())
                || message.dueMillis <= nowMillis) {
            countMax = 0;
            return false;
        }
        boolean isUnique = offsets.get(offset) == null && state.index().leasedAt(partition, offset) == null;
        offsets.put(offset, message);
        (isUnique ? chosen : twins).add(message);
        return true;
    }

    private int batchMax(int deliveries) {
        if (state.settings.isIsolated(deliveries + 1)) {
            return 1;
        }
        return deliveries > 0 && state.settings.isIsolated(deliveries + 2) ? RETRY_BATCH_MAX : Integer.MAX_VALUE;
    }
}
