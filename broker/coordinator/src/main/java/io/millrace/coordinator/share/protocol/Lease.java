package io.millrace.coordinator.share.protocol;

import io.millrace.coordinator.format.ShareReply;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;

/**
 * One delivery of a message, as the consumer's broker sees it.
 *
 * @param deliveryCount the number of this delivery, starting at 1
 * @param keyRunOffset the first offset of the message's key run, or {@link #NO_KEY_RUN}
 * @param firstPollMillis when a poll first got the message, since the epoch; never 0 in the lease of a poll
 */
public record Lease(MessageLocation location, int deliveryCount, long keyRunOffset, long firstPollMillis) {
    public static final long NO_KEY_RUN = -1;

    /** Expands the runs of a reply into a modifiable list. */
    public static List<Lease> listOf(ShareReply.Acquired acquired) {
        List<Lease> leases = new ArrayList<>();
        long keyRunOffset = NO_KEY_RUN;
        for (ShareReply.LeaseRun run : acquired.getRunsList()) {
            if (!run.getContinuesKeyRun()) {
                keyRunOffset = run.getIsKeyRun() ? run.getOffsets(0) : NO_KEY_RUN;
            }
            PartitionKey partition = new PartitionKey(run.getTopicId(), run.getPartition());
            for (int i = 0; i < run.getOffsetsCount(); i++) {
                long offset = run.getOffsets(i);
                var at = new MessageLocation(partition, offset, run.getDeadLetterTopicId(), run.getDeadLetterOffset());
                leases.add(new Lease(at, run.getDeliveryCount(), keyRunOffset, run.getFirstPollMillis()));
            }
        }
        return leases;
    }
}
