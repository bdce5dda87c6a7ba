package io.millrace.partition.routing;

import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies one replica of a partition. It names the replica's sharded entity, directory and journal.
 *
 * @param topic the topic name
 * @param topicId distinguishes the topic from earlier ones with the same name; 0 for the metadata group
 * @param brokerId the broker that hosts the replica; it never changes
 */
public record ReplicaId(String topic, long topicId, int partition, int brokerId) implements MemberId {
    /** How much of a topic name {@link #group} keeps. Directory names depend on it, so it must not change. */
    public static final int GROUP_TOPIC_LENGTH_MAX = 180;

    private static final Pattern FORMAT =
            Pattern.compile("(?<topic>.+)-(?<partition>\\d+)~(?<id>\\d+)@(?<broker>\\d+)");

    /** Returns the replica that a member stands for. Every Raft group of a broker has ids of this class. */
    public static ReplicaId of(MemberId member) {
        return (ReplicaId) member;
    }

    @Override
    public boolean isMetadata() {
        return topicId == 0;
    }

    @Override
    public ReplicaId on(int otherBrokerId) {
        return new ReplicaId(topic, topicId, partition, otherBrokerId);
    }

    /**
     * Returns the name of the Raft group, such as {@code orders-0~17}. It is a valid file name, so a long topic name is
     * truncated. The topic id keeps it unique.
     */
    @Override
    public String group() {
        return topic.substring(0, Math.min(topic.length(), GROUP_TOPIC_LENGTH_MAX)) + "-" + partition + "~" + topicId;
    }

    @Override
    public GroupKey groupKey() {
        return new GroupKey(topicId, partition);
    }

    /** Returns the sharded entity id, such as {@code orders-0~17@2}. */
    @Override
    public String entityId() {
        return topic + "-" + partition + "~" + topicId + "@" + brokerId;
    }

    /**
     * Parses an entity id.
     *
     * @throws IllegalArgumentException if it does not have the format of {@link #entityId}
     */
    public static ReplicaId parse(String entityId) {
        Matcher matcher = FORMAT.matcher(entityId);
        if (!matcher.matches()) {
            throw new IllegalArgumentException("not a replica id: " + entityId);
        }
        return new ReplicaId(
                matcher.group("topic"),
                Long.parseLong(matcher.group("id")),
                Integer.parseInt(matcher.group("partition")),
                Integer.parseInt(matcher.group("broker")));
    }

    @Override
    public String toString() {
        return entityId();
    }
}
