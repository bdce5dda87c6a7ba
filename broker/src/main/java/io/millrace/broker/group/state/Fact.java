package io.millrace.broker.group.state;

import io.millrace.broker.routing.PartitionKey;

/**
 * A record in a coordinator's log. Only the latest record for each group, member or offset counts. The log's prefix can
 * therefore be truncated once all records that are still current have been written again.
 */
public sealed interface Fact {
    String group();

    /**
     * The state of the group itself.
     *
     * @param epoch incremented whenever the members or their assignments change
     * @param emptyMillis a lower bound on how long the group has had no members
     */
    record GroupIs(String group, long epoch, long emptyMillis) implements Fact {}

    /** A tombstone for a group, including its members and offsets. */
    record GroupGone(String group) implements Fact {}

    record MemberIs(String group, String memberId, Member member) implements Fact {}

    record MemberGone(String group, String memberId) implements Fact {}

    record OffsetIs(String group, PartitionKey partition, Committed committed) implements Fact {}

    record OffsetGone(String group, PartitionKey partition) implements Fact {}
}
