package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;

/**
 * A request to a coordinator. Names and sizes are already validated.
 *
 * <p>Brokers of different versions exchange these. A component may be added if its absence has a defined meaning, and
 * must never be renamed.
 */
public sealed interface GroupCommand {
    /** The field that an {@code InvalidRequest} error names if the group's members use another protocol. */
    String PROTOCOL_FIELD = "group protocol";

    /** Returns the name of the group, or an empty string if the command is for all groups. */
    String group();

    /**
     * Joins the group (epoch 0), or renews the session and reports the owned partitions. Returns
     * {@link GroupReply.Assigned} or an error.
     *
     * @param settings required when joining; afterwards present only to change it
     * @param owned all partitions that the member is processing
     */
    record Heartbeat(
            String group, String memberId, long epoch, Optional<MemberSettings> settings, Set<PartitionKey> owned)
            implements GroupCommand {}

    /**
     * A heartbeat of Kafka's consumer protocol (KIP-848). Returns {@link GroupReply.ConsumerAssigned} or an error.
     *
     * @param epoch 0 to join
     * @param owned the partitions that the member owns, or empty if they are unchanged
     */
    record ConsumerHeartbeat(
            String group,
            String memberId,
            long epoch,
            String clientId,
            MemberSettings.Subscriber client,
            long sessionTimeoutMillis,
            SettingsChanges changes,
            Optional<Set<PartitionKey>> owned)
            implements GroupCommand {}

    /** Changes to {@link MemberSettings}. An absent value, or an empty instance id, is unchanged. */
    record SettingsChanges(
            String instanceId,
            Optional<String> rack,
            Optional<Long> rebalanceTimeoutMillis,
            Optional<SortedSet<String>> topics,
            Optional<String> pattern,
            Optional<String> assignor) {}

    /** Leaves the group. Returns {@link GroupReply.Done}. */
    record Leave(String group, String memberId, boolean retainAssignment) implements GroupCommand {}

    /**
     * Commits offsets. Returns {@link GroupReply.OffsetsCommitted} or an error.
     *
     * @param memberId empty for a standalone commit, which requires a group without members
     * @param allowRewind whether offsets may be lower than the committed ones
     */
    record Commit(String group, String memberId, long epoch, List<PartitionOffset> offsets, boolean allowRewind)
            implements GroupCommand {}

    /**
     * An offset to commit.
     *
     * @param topic the topic name, for error responses
     */
    record PartitionOffset(PartitionKey partition, String topic, OffsetAndMetadata committed) {}

    /**
     * Fetches the committed offsets. Returns {@link GroupReply.Offsets} or an error.
     *
     * @param memberId empty if the caller is not a member
     * @param requireStable whether the reply waits for a write, so that a deposed coordinator cannot return the offsets
     *     from before a transaction
     */
    record FetchOffsets(String group, String memberId, long epoch, boolean requireStable) implements GroupCommand {
        public FetchOffsets(String group, String memberId, long epoch) {
            this(group, memberId, epoch, false);
        }
    }

    /** Lists the transactions that have pending offsets. Returns {@link GroupReply.PendingListed}. */
    record ListPending() implements GroupCommand {
        @Override
        public String group() {
            return "";
        }
    }

    /** Lists the groups that own a partition or have an offset in its topic, as {@link GroupReply.PositionsListed}. */
    record ListPositions(PartitionKey partition) implements GroupCommand {
        @Override
        public String group() {
            return "";
        }
    }

    /** Lists the coordinator's groups. Returns {@link GroupReply.Listed}. */
    record ListGroups() implements GroupCommand {
        @Override
        public String group() {
            return "";
        }
    }

    /** Describes a group. Returns {@link GroupReply.Described} or an error. */
    record Describe(String group) implements GroupCommand {}

    /** A request of Kafka's classic protocol. Returns {@link GroupReply.Classic} or an error. */
    record Classic(String group, ClassicCommand command) implements GroupCommand {}

    /**
     * Commits offsets for a Kafka client, whose group may use any protocol. A classic group rejects a commit with a
     * {@link GroupReply.Classic}.
     *
     * @param commit its epoch is the generation of a classic member, and negative for a standalone commit
     */
    record KafkaCommit(Commit commit, String instanceId) implements GroupCommand {
        @Override
        public String group() {
            return commit.group();
        }
    }

    /**
     * Adds offsets to an open transaction (KIP-447), either all of them or none. Returns the same replies as
     * {@link Commit} or {@link KafkaCommit}.
     *
     * @param kafkaInstanceId present, possibly as an empty string, if the sender is a Kafka client
     * @param transactionNumber the number that the transaction coordinator returned for this group
     * @param forAnyMember whether the producer may commit for the member of another principal
     */
    record TransactionalCommit(
            Commit commit,
            Optional<String> kafkaInstanceId,
            long producerId,
            long transactionNumber,
            boolean forAnyMember)
            implements GroupCommand {
        @Override
        public String group() {
            return commit.group();
        }
    }

    /** The marker that commits or discards a transaction's offsets. Idempotent. Returns {@link GroupReply.Done}. */
    record EndTransaction(String group, long producerId, long transactionNumber, boolean commit)
            implements GroupCommand {}

    /** Deletes offsets, unless a member subscribes to the topic. Returns {@link GroupReply.OffsetsDeleted} or an error. */
    record DeleteOffsets(String group, List<PartitionKey> partitions) implements GroupCommand {}

    /** Like {@link Describe}, but returns {@link GroupReply.ClassicDescribed} for a classic group. */
    record DescribeClassic(String group) implements GroupCommand {}

    /** Changes the timeouts that are present. Returns {@link GroupReply.Configured} or an error. */
    record Configure(
            String group,
            Optional<Long> sessionMillis,
            Optional<Long> heartbeatMillis,
            ConsumerTimeouts defaults,
            boolean validateOnly)
            implements GroupCommand {}

    /** Deletes an empty group. Returns {@link GroupReply.Done} or an error. */
    record Delete(String group) implements GroupCommand {}
}
