package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredCursor;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** A share coordinator's reply to a {@link ShareCommand}. */
public sealed interface ShareReply {
    record Done() implements ShareReply {}

    record Rejected(ApiError error) implements ShareReply {}

    /** @param ready whether the start offsets are fixed, so that the group receives all later records */
    record Joined(boolean ready, int heartbeatMillis) implements ShareReply {}

    /** @param deliveryCount the number of this delivery, starting at 1 */
    record Lease(MessageLocation location, int deliveryCount) {}

    /** A lease, and further ones that differ from it only in their offsets. This keeps a reply small. */
    record LeaseRun(Lease first, List<Long> moreOffsets) {
        private Lease at(long offset) {
            return new Lease(new MessageLocation(first.location().partition(), offset), first.deliveryCount());
        }
    }

    /**
     * @param sizeBytes the total size of the messages, which is enough to read them
     * @param readCommitted the current isolation level, which can be stricter than that of the scan
     */
    record Acquired(List<LeaseRun> runs, int leaseMillis, int sizeBytes, boolean readCommitted) implements ShareReply {
        public static Acquired of(List<Lease> leases, int leaseMillis, int sizeBytes, boolean readCommitted) {
            List<LeaseRun> runs = new ArrayList<>();
            LeaseRun run = null;
            for (Lease lease : leases) {
                if (run != null && run.at(lease.location().offset()).equals(lease)) {
                    run.moreOffsets().add(lease.location().offset());
                } else {
                    run = new LeaseRun(lease, new ArrayList<>());
                    runs.add(run);
                }
            }
            return new Acquired(runs, leaseMillis, sizeBytes, readCommitted);
        }

        public List<Lease> leases() {
            List<Lease> leases = new ArrayList<>();
            for (LeaseRun run : runs) {
                leases.add(run.first());
                run.moreOffsets().forEach(offset -> leases.add(run.at(offset)));
            }
            return leases;
        }
    }

    /** @param notLeased for each action, the offsets that the member does not hold */
    record Settled(List<List<Long>> notLeased) implements ShareReply {}

    record MemberSummary(String memberId, String clientId, String host, List<Long> topicIds, int leased) {}

    /**
     * The progress in one partition. Its backlog is {@code tracked}, plus the log from {@code scannedOffset} on.
     *
     * @param startOffset the lowest unfinished offset; like {@code scannedOffset}, it is negative until the first scan
     * @param tracked the number of unfinished messages that have been scanned
     */
    record PartitionProgress(
            PartitionKey partition,
            long startOffset,
            long scannedOffset,
            long tracked,
            long leased,
            long delayed,
            long deadLettered,
            long lost) {}

    /**
     * @param settings all settings, including defaults
     * @param settingsOnly whether the group only holds the configs of a Kafka client
     * @param topicIds all topics of the group, including those without a start offset
     * @param redrives by the id of a dead-letter topic
     */
    record Described(
            Map<String, String> settings,
            Set<String> overridden,
            boolean settingsOnly,
            boolean paused,
            List<MemberSummary> members,
            List<PartitionProgress> partitions,
            List<Long> topicIds,
            Map<Long, RedriveProgress> redrives,
            int coordinator)
            implements ShareReply {}

    record GroupSummary(String group, int members, boolean paused, boolean settingsOnly) {}

    record Listed(List<GroupSummary> groups) implements ShareReply {}

    /** The stage of an unfinished message. {@code trace.proto} explains the constants. */
    enum Stage {
        AVAILABLE,
        BLOCKED,
        LEASED,
        RETRYING,
        DEAD_LETTERING
    }

    /** @param deadlineMillis when the lease ends or the retry is due, since the epoch; otherwise 0 */
    record UnfinishedMessage(
            MessageLocation location,
            Stage stage,
            int deliveryCount,
            String memberId,
            String clientId,
            long deadlineMillis,
            Optional<MessageLocation> blockedBy,
            String reason) {}

    record MessagesListed(List<UnfinishedMessage> messages, boolean truncated) implements ShareReply {}

    /**
     * A group's offsets in a dead-letter topic. The dead letters below {@code resolvedOffset} were redriven or purged.
     * Those from {@code position} to {@code endOffset} still wait for their redrive.
     *
     * @param redrivenOffsets the dead letters that were redriven individually
     */
    record RedriveProgress(
            long deadLetterTopicId, long position, long endOffset, long resolvedOffset, Set<Long> redrivenOffsets) {
        public static final RedriveProgress NONE = of(StoredCursor.getDefaultInstance());

        static RedriveProgress of(StoredCursor cursor) {
            return new RedriveProgress(
                    cursor.getDeadLetterTopicId(),
                    cursor.getPosition(),
                    cursor.getEndOffset(),
                    cursor.getResolvedOffset(),
                    new TreeSet<>(cursor.getRedrivenOffsetsList()));
        }
    }

    /** @param removedTopicIds the topics to remove that the group knew */
    record WasReset(Set<Long> removedTopicIds) implements ShareReply {}

    /**
     * What one group knows about a message.
     *
     * @param scanned whether the group has read past the offset
     * @param deadLettered the number of dead letters from the message's partition
     * @param message present while the group tracks the message
     */
    record GroupTrace(
            String group,
            boolean damaged,
            boolean paused,
            boolean scanned,
            String filter,
            boolean readCommitted,
            boolean discards,
            long deadLettered,
            RedriveProgress redrive,
            Optional<UnfinishedMessage> message) {}

    record Traced(List<GroupTrace> groups) implements ShareReply {}

    /** A page of an export, with the sequence numbers of its last message and of the group's last message. */
    record Exported(PortableShareState state, long pageEnd, long groupEnd) implements ShareReply {}

    /** @param keptExisting whether the group has kept settings or cursors that differ from the imported ones */
    record Imported(boolean keptExisting) implements ShareReply {}
}
