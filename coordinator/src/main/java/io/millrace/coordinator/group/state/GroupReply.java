package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;

/** A coordinator's response to a {@link GroupCommand}. The same compatibility rules apply. */
public sealed interface GroupReply {
    record Rejected(ApiError error) implements GroupReply {}

    record Done() implements GroupReply {}

    /**
     * A member's current assignment.
     *
     * @param assignment all partitions that the member may process
     * @param topicNames the topic names, by id
     */
    record Assigned(
            long memberEpoch,
            List<PartitionKey> assignment,
            SortedMap<Long, String> topicNames,
            long sessionTimeoutMillis,
            long rebalanceTimeoutMillis)
            implements GroupReply {
        /** Returns the interval at which the member should send heartbeats. */
        public long heartbeatIntervalMillis() {
            return sessionTimeoutMillis / 3;
        }
    }

    /**
     * The current assignment of a Kafka consumer.
     *
     * @param mustBeSent whether the response includes the assignment; otherwise it must omit it
     */
    record ConsumerAssigned(Assigned current, boolean mustBeSent, ConsumerTimeouts overrides) implements GroupReply {}

    record Configured(ConsumerTimeouts overrides) implements GroupReply {}

    /** The outcome for each partition of the command, in order. */
    record OffsetsCommitted(List<CommitOutcome> outcomes) implements GroupReply {}

    /**
     * The outcome for one partition. Exactly one component is present.
     *
     * @param offset the offset that is now committed
     */
    record CommitOutcome(Optional<Long> offset, Optional<ApiError> error) {}

    /**
     * The committed offsets of a group.
     *
     * @param topicNames the topic names, by id
     * @param unstable the partitions for which an open transaction has an offset
     */
    record Offsets(List<OffsetEntry> offsets, SortedMap<Long, String> topicNames, List<PartitionKey> unstable)
            implements GroupReply {
        public Offsets(List<OffsetEntry> offsets, SortedMap<Long, String> topicNames) {
            this(offsets, topicNames, List.of());
        }
    }

    record OffsetEntry(PartitionKey partition, OffsetAndMetadata committed) {}

    record PendingListed(List<PendingTransaction> transactions) implements GroupReply {}

    record PendingTransaction(String group, long producerId, long transactionNumber) {}

    record PositionsListed(List<Position> positions) implements GroupReply {}

    /** @param committedOffset -1 if the group has not committed an offset for the partition */
    record Position(String group, long committedOffset) {}

    record Listed(List<Summary> groups) implements GroupReply {}

    /**
     * An overview of a group.
     *
     * @param protocol the protocol that the members use; empty if there are none
     * @param classic present if the last member was a classic one, or if the group never had a member
     */
    record Summary(String group, State state, int members, String protocol, Optional<ClassicSummary> classic) {}

    record ClassicSummary(ClassicGroupMetadata.Phase phase, String protocolType) {}

    record Classic(ClassicReply reply) implements GroupReply {}

    record ClassicDescribed(ClassicGroupMetadata metadata) implements GroupReply {}

    /** @param subscribed the partitions whose offsets were kept because a member subscribes to the topic */
    record OffsetsDeleted(List<PartitionKey> subscribed) implements GroupReply {}

    enum State {
        EMPTY,
        REBALANCING,
        STABLE
    }

    /**
     * The complete state of a group.
     *
     * @param protocol as in {@link Summary}
     * @param assignor the assignor in use
     * @param topicNames the topic names, by id
     */
    record Described(
            String group,
            State state,
            long epoch,
            String protocol,
            String assignor,
            SortedMap<String, Member> members,
            Set<String> classicMemberIds,
            List<OffsetEntry> offsets,
            SortedMap<Long, String> topicNames)
            implements GroupReply {
        /** Returns whether a member uses Kafka's consumer protocol (KIP-848). */
        public boolean usesConsumerProtocol() {
            return protocol.equals("consumer");
        }
    }
}
