package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.format.ShareCommand.Acquire;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.protocol.PartitionKey;
import java.util.HashSet;
import java.util.Set;

/**
 * A member's request for messages.
 *
 * @param memberId includes the principal; see {@link ShareContext#memberKey}
 */
record LeaseRequest(String memberId, Acquire command, Selection selection) {
    /** Bounds the records of one event, and the time for which it holds up the coordinator's other groups. */
    static final int MESSAGES_MAX = 2_000;

    /** Request ids that are closer than this are of the same stream, because each starts at a random number. */
    private static final long STREAM_DISTANCE_MAX = 1 << 20;

    /** The topics and partitions of a request as sets, because each event looks them up for the waiting requests. */
    record Selection(Set<Long> topicIds, Set<PartitionKey> partitions, int messagesMax, boolean asksOneBrokerAtATime) {
        boolean includes(PartitionKey partition) {
            return topicIds.contains(partition.topicId()) && (partitions.isEmpty() || partitions.contains(partition));
        }
    }

    static LeaseRequest of(String memberId, Acquire command) {
        Set<PartitionKey> partitions = new HashSet<>();
        command.getPartitionsList().forEach(partition -> partitions.add(CommonMessages.decode(partition)));
        var selection = new Selection(
                new HashSet<>(command.getTopicIdsList()),
                partitions,
                Math.min(command.getMessagesMax(), MESSAGES_MAX),
                // In Kafka's mode record_limit, a consumer asks one broker at a time, and rotates between them
                // (KIP-1206).
                !partitions.isEmpty() && !command.getWholeBatches());
        return new LeaseRequest(memberId, command, selection);
    }

    /** Returns whether it comes from a native stream, and not from a poll or a Kafka consumer. */
    boolean isOfStream() {
        return !command.hasPoll() && command.getSessionId() == 0 && command.getPartitionsCount() == 0;
    }

    /** Returns the duration of its leases, from the moment when their messages are sent. */
    int leaseMillis(ShareSettings settings) {
        if (!command.hasPoll()) {
            return settings.leaseMillis();
        }
        return command.getPoll().hasLeaseMillis() ? command.getPoll().getLeaseMillis() : settings.pollLeaseMillis();
    }

    /** Returns the duration that is stored for its new leases, which includes the time to send their messages. */
    int grantedMillis(ShareSettings settings) {
        return Math.max(leaseMillis(settings), command.getLeaseMillisMin());
    }

    /**
     * Returns whether this request shows that the sender has given up an earlier one of the same member. That happens
     * when the consumer has moved to another broker, or when its broker sends a request again.
     */
    boolean replaces(LeaseRequest earlier) {
        // After a failover, the requests of a stream can arrive out of order.
        long distance = earlier.command.getRequestId() - command.getRequestId();
        boolean isLaterInSameStream = distance > 0 && distance < STREAM_DISTANCE_MAX;
        return selection.partitions().equals(earlier.selection.partitions())
                && !isLaterInSameStream
                && !command.getRequestsInFlightList().contains(earlier.command.getRequestId());
    }
}
