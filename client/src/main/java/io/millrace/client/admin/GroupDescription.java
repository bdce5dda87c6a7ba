package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * A consumer group with its members and offsets. Immutable.
 *
 * @param groupId the id of the group
 * @param state EMPTY, REBALANCING or STABLE
 * @param protocol the protocol that the members use, as in {@link GroupListing}
 * @param epoch the group epoch, which increases with every change of membership or assignment
 * @param assignor the name of the assignor in use
 * @param members the current members
 * @param partitions the partitions that the group reads or has committed offsets for
 */
public record GroupDescription(
        String groupId,
        String state,
        String protocol,
        long epoch,
        String assignor,
        List<MemberDescription> members,
        List<PartitionProgress> partitions) {

    /**
     * A member of a consumer group. Instances that the client returns are immutable.
     *
     * @param memberId the id of the member
     * @param instanceId the instance id of a static member; empty for a dynamic member
     * @param rack the member's rack; empty if it has none
     * @param assignment the partitions that the member may consume
     * @param revoking the partitions that the member must release
     * @param disconnected whether this is a static member that has left and is expected to rejoin
     * @param clientId the name that the member's client gave itself, possibly empty
     * @param clientHost the IP address from which the member has joined; empty if it is unknown
     */
    public record MemberDescription(
            String memberId,
            String instanceId,
            String rack,
            List<TopicPartition> assignment,
            List<TopicPartition> revoking,
            boolean disconnected,
            String clientId,
            String clientHost) {
        /**
         * Creates the description of a member whose client is unknown.
         *
         * @param memberId the id of the member
         * @param instanceId the instance id of a static member
         * @param rack the member's rack
         * @param assignment the partitions that the member may consume
         * @param revoking the partitions that the member must release
         * @param disconnected whether this is a static member that has left
         */
        public MemberDescription(
                String memberId,
                String instanceId,
                String rack,
                List<TopicPartition> assignment,
                List<TopicPartition> revoking,
                boolean disconnected) {
            this(memberId, instanceId, rack, assignment, revoking, disconnected, "", "");
        }
    }

    /**
     * A group's progress in a partition that it reads or has read. Immutable.
     *
     * @param partition the topic and partition
     * @param memberId the member that owns the partition; empty if it is unassigned
     * @param committedOffset the offset of the next record to read; empty if none is committed
     * @param metadata the metadata that was committed with the offset
     * @param endOffset the offset that the next written record will get; empty if the partition's leader did not
     *     respond
     * @param lag the number of records left to read; empty if unknown
     */
    public record PartitionProgress(
            TopicPartition partition,
            Optional<String> memberId,
            OptionalLong committedOffset,
            String metadata,
            OptionalLong endOffset,
            OptionalLong lag) {}

    /**
     * Creates a description from copies of the given lists.
     *
     * @param groupId the id of the group
     * @param state EMPTY, REBALANCING or STABLE
     * @param protocol the protocol that the members use
     * @param epoch the group epoch
     * @param assignor the name of the assignor in use
     * @param members the current members
     * @param partitions the partitions that the group reads or has committed offsets for
     */
    public GroupDescription {
        members = List.copyOf(members);
        partitions = List.copyOf(partitions);
    }
}
