package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.PartitionRef;
import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.TopicPartitions;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Factories and derived values for the messages of {@code group_commands.proto}. */
public final class GroupMessages {
    /** The field that an {@code InvalidRequest} error names if the group's members use another protocol. */
    public static final String PROTOCOL_FIELD = "group protocol";

    static final ApiError UNKNOWN_COMMAND = CommonMessages.UNKNOWN_COMMAND;
    static final GroupReply DONE =
            GroupReply.newBuilder().setDone(StoredMarker.getDefaultInstance()).build();

    private GroupMessages() {}

    /** Returns the name of the command's group, or an empty string if the command is for all groups. */
    public static String groupOf(GroupCommand command) {
        return switch (command.getTypeCase()) {
            case HEARTBEAT -> command.getHeartbeat().getGroup();
            case CONSUMER_HEARTBEAT -> command.getConsumerHeartbeat().getGroup();
            case LEAVE -> command.getLeave().getGroup();
            case CLASSIC -> command.getClassic().getGroup();
            case COMMIT -> command.getCommit().getGroup();
            case KAFKA_COMMIT -> command.getKafkaCommit().getCommit().getGroup();
            case TRANSACTIONAL_COMMIT ->
                command.getTransactionalCommit().getCommit().getGroup();
            case END_TRANSACTION -> command.getEndTransaction().getGroup();
            case FETCH_OFFSETS -> command.getFetchOffsets().getGroup();
            case DELETE_OFFSETS -> command.getDeleteOffsets().getGroup();
            case CONFIGURE -> command.getConfigure().getGroup();
            case DESCRIBE -> command.getDescribe();
            case DESCRIBE_CLASSIC -> command.getDescribeClassic();
            case DELETE -> command.getDelete();
            case LIST_GROUPS, LIST_PENDING, LIST_POSITIONS, FIND_READERS, TYPE_NOT_SET -> "";
        };
    }

    public static GroupReply rejected(ApiError error) {
        return GroupReply.newBuilder().setRejected(CommonMessages.encode(error)).build();
    }

    static GroupReply classicReply(ClassicReply reply) {
        return GroupReply.newBuilder().setClassic(reply).build();
    }

    public static GroupCommand.PartitionOffset partitionOffset(
            PartitionKey partition, String topic, OffsetAndMetadata offset) {
        return GroupCommand.PartitionOffset.newBuilder()
                .setStored(offset.toStored(partition))
                .setTopic(topic)
                .build();
    }

    public static PartitionKey partitionOf(StoredOffset offset) {
        return CommonMessages.decode(offset.getPartition());
    }

    public static List<PartitionRef> refs(Collection<PartitionKey> partitions) {
        return partitions.stream().map(CommonMessages::encode).toList();
    }

    public static SortedSet<PartitionKey> keys(List<PartitionRef> partitions) {
        return partitions.stream().map(CommonMessages::decode).collect(Collectors.toCollection(TreeSet::new));
    }

    /** Groups partitions in the order of their topic ids. A topic that {@code names} lacks gets an empty name. */
    public static List<TopicPartitions> byTopic(Collection<PartitionKey> partitions, Map<Long, String> names) {
        SortedMap<Long, TopicPartitions.Builder> byTopic = new TreeMap<>();
        for (PartitionKey partition : partitions) {
            byTopic.computeIfAbsent(
                            partition.topicId(),
                            id -> TopicPartitions.newBuilder().setTopicId(id).setTopic(names.getOrDefault(id, "")))
                    .addPartitions(partition.partition());
        }
        return byTopic.values().stream().map(TopicPartitions.Builder::build).toList();
    }

    /** Returns the timeouts that apply to a group. An override of 0 is not set, so the merge keeps the default. */
    public static StoredConsumerTimeouts effectiveTimeouts(
            StoredConsumerTimeouts overrides, StoredConsumerTimeouts defaults) {
        long sessionMillis =
                overrides.getSessionMillis() > 0 ? overrides.getSessionMillis() : defaults.getSessionMillis();
        return defaults.toBuilder()
                .setHeartbeatMillis(Math.min(defaults.getHeartbeatMillis(), sessionMillis / 2))
                .mergeFrom(overrides)
                .build();
    }
}
