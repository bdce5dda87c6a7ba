package io.millrace.coordinator.share.state;

import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** A request to a share coordinator, or the result of one of its effects. */
public sealed interface ShareCommand {
    /** Returns the name of the group. */
    String group();

    /** A topic as the sender's metadata has it. */
    record SubscribedTopic(String name, long id, int partitions) {}

    /**
     * Joins a group or stays in it. Creates the group, and its positions in new topics and partitions.
     *
     * @param nonce a random string that distinguishes a new group from a deleted one with the same name
     * @param kafkaHost present if the member is a Kafka client, whose new group gets Kafka's defaults
     */
    record Heartbeat(
            String group,
            String memberId,
            String clientId,
            List<SubscribedTopic> topics,
            String nonce,
            RunAs runAs,
            Optional<String> kafkaHost)
            implements ShareCommand {
        public Heartbeat(String group, String memberId, String clientId, List<SubscribedTopic> topics, String nonce) {
            this(group, memberId, clientId, topics, nonce, RunAs.NONE, Optional.empty());
        }
    }

    /** The result of a scan that has read nothing, because the consumer lacks a right or has used up its quota. */
    record Postponed(String group, long effectId) implements ShareCommand {}

    /** Leaves a group. Unless the member keeps its leases, they are returned as by {@link Action#RETURN}. */
    record Leave(String group, String memberId, boolean keepsLeases) implements ShareCommand {
        public Leave(String group, String memberId) {
            this(group, memberId, false);
        }
    }

    /** Releases the leases of a Kafka share session. */
    record EndSession(String group, String memberId, long sessionId, boolean disconnected) implements ShareCommand {}

    /**
     * Leases available messages. If there are none, the reply waits until there may be some, and is then empty. A
     * consumer that has gone away during the wait therefore gets no leases.
     *
     * @param partitions the only partitions of the topics to use; empty selects all
     * @param bytesMax the limit on the sum of the sizes; the first message may exceed it
     * @param sessionId for {@link EndSession}, or 0
     */
    record Acquire(
            String group,
            String memberId,
            Set<Long> topicIds,
            Set<PartitionKey> partitions,
            int messagesMax,
            int bytesMax,
            long sessionId)
            implements ShareCommand {
        public Acquire(
                String group,
                String memberId,
                Set<Long> topicIds,
                Set<PartitionKey> partitions,
                int messagesMax,
                int bytesMax) {
            this(group, memberId, topicIds, partitions, messagesMax, bytesMax, 0);
        }
    }

    /** What a member does with leased messages. */
    enum Action {
        ACKNOWLEDGE,
        RELEASE,
        REJECT,
        RENEW,
        /** Ends the lease without counting the delivery, because the message was not processed. */
        RETURN,
        /** Like {@link #RETURN}, after a failed read. The group then prefers its other partitions for a while. */
        UNREADABLE,
        /** Finishes a message whose record no longer exists. Only brokers use it. */
        LOST
    }

    /**
     * One action on messages of one partition.
     *
     * @param deliveryCount the delivery that is meant, or 0 for the current one
     * @param delayMillis the delay after a release, or -1 for the group's backoff
     * @param reason the failure reason for a dead letter; it is truncated
     */
    record LeaseAction(
            PartitionKey partition,
            List<Long> offsets,
            Action action,
            int deliveryCount,
            long delayMillis,
            String reason) {
        private static final int REASON_LENGTH_MAX = 256;

        public LeaseAction {
            if (reason.length() > REASON_LENGTH_MAX) { // Protobuf logs a stack trace for half of a surrogate pair.
                boolean splitsPair = Character.isLowSurrogate(reason.charAt(REASON_LENGTH_MAX));
                reason = reason.substring(0, REASON_LENGTH_MAX - (splitsPair ? 1 : 0));
            }
        }

        public LeaseAction(PartitionKey partition, List<Long> offsets, Action action) {
            this(partition, offsets, action, 0, -1, "");
        }
    }

    /**
     * Applies actions in order. A recent action that ended a lease succeeds again if it is repeated.
     *
     * @param kafka whether Kafka's rules apply instead: the actions on one partition succeed or fail together, and
     *     offsets below its start offset are ignored
     */
    record Settle(String group, String memberId, List<LeaseAction> actions, boolean kafka) implements ShareCommand {
        public Settle(String group, String memberId, List<LeaseAction> actions) {
            this(group, memberId, actions, false);
        }
    }

    /**
     * Changes settings, and creates the group if necessary.
     *
     * @param nonce as in {@link Heartbeat}
     * @param kafka whether a new group gets Kafka's defaults, and is hidden from Kafka clients until it is used
     */
    record Alter(String group, Map<String, String> changes, List<String> reset, String nonce, boolean kafka)
            implements ShareCommand {
        public Alter(String group, Map<String, String> changes, List<String> reset, String nonce) {
            this(group, changes, reset, nonce, false);
        }
    }

    record Describe(String group) implements ShareCommand {}

    /** Deletes a group that has neither members nor leases. In Kafka, the configs of a group outlast it. */
    record Delete(String group, boolean keepsKafkaConfigs) implements ShareCommand {
        public Delete(String group) {
            this(group, false);
        }
    }

    /** @param offsets by partition; a negative one leaves the choice to {@code auto.offset.reset} */
    record StartOffsets(SubscribedTopic topic, Map<Integer, Long> offsets) {}

    /**
     * Sets and deletes start offsets of a group that has neither members nor leases, atomically.
     *
     * @param removedTopicIds the topics that the group forgets, as if it had never read them
     * @param nonce as in {@link Heartbeat}, or empty if the group must exist
     * @param kafka whether a new group gets Kafka's defaults
     */
    record Reset(
            String group, List<StartOffsets> starts, List<Long> removedTopicIds, Optional<String> nonce, boolean kafka)
            implements ShareCommand {}

    /** Lists all groups of the coordinator. The group name is ignored. */
    record ListGroups(String group) implements ShareCommand {}

    /** Reports the state of one message in all groups of the coordinator. The group name is ignored. */
    record TraceMessage(String group, PartitionKey partition, long offset) implements ShareCommand {}

    /** Lists the unfinished messages of a group, except for those that only wait for a consumer. */
    record ListMessages(String group, int limit) implements ShareCommand {}

    /** Redrives or purges the group's dead letters of a topic, up to an offset in the dead-letter topic. */
    record ResolveDeadLetters(String group, long topicId, long deadLetterTopicId, long endOffset, boolean redrive)
            implements ShareCommand {}

    /** Redrives one dead letter, which the sender has read, unless it was already redriven or purged. */
    record RedriveOne(String group, ScannedMessage letter) implements ShareCommand {}

    /**
     * A message that a scan has found.
     *
     * @param keyHash a hash of the topic and the key, or 0 if the key is null
     */
    record ScannedMessage(MessageLocation location, long keyHash, long timestampMillis, int sizeBytes) {}

    /** The result of a scan. The offsets refer to the scanned partition. */
    record Scanned(String group, long effectId, List<ScannedMessage> messages, long nextOffset, long logStartOffset)
            implements ShareCommand {}

    /**
     * The result of writing dead letters.
     *
     * @param lost the messages whose records no longer exist
     */
    record DeadLettersWritten(String group, long effectId, Set<MessageLocation> lost) implements ShareCommand {}

    /** What has made a write of dead letters fail: the dead-letter topic, the source partition or a record. */
    enum FailureScope {
        TARGET,
        SOURCE,
        RECORD
    }

    /** The result of an attempt at writing dead letters that must be repeated. */
    record DeadLettersFailed(String group, long effectId, FailureScope scope) implements ShareCommand {}

    /** Reads the settings, the cursors and one page of unfinished messages for a backup. */
    record Export(String group, long afterSequence) implements ShareCommand {}

    /**
     * Adds state from a backup, and creates the group with the backup's settings if necessary.
     *
     * @param nonce as in {@link Heartbeat}
     */
    record Import(String group, PortableShareState state, String nonce) implements ShareCommand {}
}
