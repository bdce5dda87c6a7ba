package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.ShareCommand.Acquire;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The messages that one request is about to lease, within its limits. */
final class LeaseBatch {
    /** The most messages in a delivery with a next-to-last attempt, so that few are left to be delivered alone. */
    private static final int RETRY_BATCH_MAX = 20;

    final List<MessageRange> chosen = new ArrayList<>();
    /**
     * The messages that have the offset of another lease, after a redrive. They wait, because a settlement names only
     * that.
     */
    final List<MessageRange> duplicates = new ArrayList<>();
    /** Whether the circuit breaker is open. A probe is a new message instead of the oldest. */
    final boolean isProbe;

    private final ShareGroupState state;
    private final Acquire request;
    private final long nowMillis;
    /** Whether the limits are soft, as in Kafka. Not with priorities: an urgent message would wait for the surplus. */
    private final boolean completesBatches;

    private final Map<PartitionKey, Integer> counts = new HashMap<>();
    /** Only while the group has redriven messages. */
    private final Set<MessageLocation> offsets = new HashSet<>();

    private @Nullable StoredShareMessage last;
    private int size;
    private int countMax;
    private long bytes;
    private boolean isClosed;

    LeaseBatch(ShareGroupState state, Acquire request, int countMax, long nowMillis) {
        this.state = state;
        this.request = request;
        this.countMax = countMax;
        this.nowMillis = nowMillis;
        this.isProbe = state.header.getPaused();
        this.completesBatches = request.getWholeBatches() && !state.settings.classifies();
    }

    boolean isEmpty() {
        return size == 0;
    }

    boolean isFull() {
        return isClosed || room() <= 0;
    }

    /** Returns how many more messages fit. A retry that needs a small delivery lowers it by more than one. */
    int room() {
        return Math.min(countMax, request.getMessagesMax()) - size;
    }

    /** Returns how many more messages of a partition the caller may add. */
    int freeLeases(PartitionKey partition) {
        return state.freeLeases(partition) - counts.getOrDefault(partition, 0);
    }

    /** Adds the first messages of a range, and returns them as a range of their own. Returns null if none is added. */
    @Nullable MessageRange add(MessageRange range, int wanted) {
        int limit = Math.min(Math.min(wanted, room()), freeLeases(range.partition()));
        if (limit <= 0 && !completesBatch(range.stored)) {
            return null;
        }
        // If the delivery is already too large for a retry, it ends here, and the retry starts the next one.
        isClosed |= size >= deliveryMax(range.delivery);
        countMax = isClosed ? countMax : Math.min(countMax, deliveryMax(range.delivery));
        // A due message has outlived its time to live. It remains if LeaseManager.expire has reached its limit.
        isClosed |= range.dueMillis <= nowMillis;
        boolean mayHaveDuplicates = state.index().redrivenCount > 0;
        int count = countFitting(range, limit, mayHaveDuplicates ? 1 : range.size());
        if (count == 0) {
            return null;
        }
        MessageRange added = count == range.size()
                ? range
                : state.split(range, position -> position == count).get(0);
        size += count;
        counts.merge(added.partition(), count, Integer::sum);
        (mayHaveDuplicates && isDuplicate(added) ? duplicates : chosen).add(added);
        return added;
    }

    private int countFitting(MessageRange range, int softMax, int hardMax) {
        int count = 0;
        for (; count < hardMax && size + count < countMax; count++) {
            StoredShareMessage next = range.messages.get(count);
            if (count >= softMax && !completesBatch(next)) {
                break;
            }
            bytes += next.getSizeBytes();
            // A stored batch that is leased whole needs no decoding, so it may exceed the limit a little.
            isClosed |= last != null && bytes > (completesBatch(next) ? 2L : 1L) * request.getBytesMax();
            if (isClosed) {
                break;
            }
            last = next;
        }
        return count;
    }

    private boolean completesBatch(StoredShareMessage next) {
        return completesBatches && next.getContinuesBatch() && last != null && last.getOffset() + 1 == next.getOffset();
    }

    private boolean isDuplicate(MessageRange single) {
        long offset = single.stored.getOffset();
        return !offsets.add(new MessageLocation(single.partition(), offset))
                || state.index().leasesOf(single.partition()).get(offset) != null;
    }

    private int deliveryMax(StoredDelivery delivery) {
        if (state.settings.isIsolated(delivery, 1)) {
            return 1;
        }
        return delivery.getCount() > 0 && state.settings.isIsolated(delivery, 2) ? RETRY_BATCH_MAX : Integer.MAX_VALUE;
    }
}
