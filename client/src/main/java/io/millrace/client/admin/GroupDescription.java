package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * A consumer group: who is in it, and how far it has read.
 *
 * @param state EMPTY, REBALANCING or STABLE
 * @param epoch grows with each change of members or assignment
 * @param assignor the one in use
 */
public record GroupDescription(
        String group,
        String state,
        long epoch,
        String assignor,
        List<MemberDescription> members,
        List<PartitionOfGroup> partitions) {
    

    /**
     * One member.
     *
     * @param instanceId empty unless it is a static member
     * @param rack empty if it named none
     * @param assignment what it may act on
     * @param revoking what it is to let go of
     * @param away it left and is expected back
     */
    public record MemberDescription(
            String memberId,
            String instanceId,
            String rack,
            List<TopicPartition> assignment,
            List<TopicPartition> revoking,
            boolean away) {}

    /**
     * A partition that the group reads or has read.
     *
     * @param memberId empty: nobody's just now
     * @param committed offset of the next record to read; empty: nothing committed
     * @param metadata committed with it
     * @param latest the offset that the next record will get; empty if the partition's leader did not answer
     * @param lag records left to read
     */
    public record PartitionOfGroup(
            TopicPartition partition,
            Optional<String> memberId,
            OptionalLong committed,
            String metadata,
            OptionalLong latest,
            OptionalLong lag) {}

    public GroupDescription {
        members = List.copyOf(members);
        partitions = List.copyOf(partitions);
    }
}
