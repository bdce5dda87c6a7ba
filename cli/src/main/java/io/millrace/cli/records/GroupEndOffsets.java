package io.millrace.cli.records;

import io.millrace.client.admin.Admin;
import io.millrace.client.admin.GroupDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.protocol.TopicPartition;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The stop condition of {@code consume --group --until-end}: the end offsets at the start of the command.
 *
 * <p>A member stops when it has reached the end of every partition assigned to it. It does not wait for other members:
 * two members with different end offsets could wait for each other forever.
 */
final class GroupEndOffsets {
    private final Admin admin;
    private final String group;
    /** The end offset of each partition that still has records to print. */
    private final Map<TopicPartition, Long> unfinished = new HashMap<>();

    GroupEndOffsets(
            Admin admin,
            String group,
            Map<TopicPartition, OffsetRange> ranges,
            Map<TopicPartition, OffsetAndMetadata> committed) {
        this.admin = admin;
        this.group = group;
        ranges.forEach((partition, range) -> {
            OffsetAndMetadata position = committed.get(partition);
            if (Math.max(range.earliest(), position == null ? 0 : position.offset()) < range.latest()) {
                unfinished.put(partition, range.latest());
            }
        });
    }

    /** Returns the end offset of a partition, or 0 if it is finished. */
    long offset(TopicPartition partition) {
        return unfinished.getOrDefault(partition, 0L);
    }

    /** Whether the record was written before the command started. */
    boolean includes(ConsumerRecord record) {
        return record.offset() < offset(record.topicPartition());
    }

    /** Pauses finished partitions and returns whether to stop. All polled records must be committed or excluded. */
    boolean pauseAndCheckDone(Consumer consumer) {
        for (TopicPartition partition : consumer.assignment()) {
            if (consumer.position(partition).orElse(0) >= offset(partition)) {
                unfinished.remove(partition);
                consumer.pause(List.of(partition));
            }
        }
        return unfinished.isEmpty()
                || (Collections.disjoint(consumer.assignment(), unfinished.keySet())
                        && othersOwnTheRest(consumer.memberId()));
    }

    /** Whether partitions are left to other members. */
    boolean hasUnfinishedPartitions() {
        return !unfinished.isEmpty();
    }

    /** Asks the coordinator, because the consumer's own assignment is incomplete during a rebalance. */
    private boolean othersOwnTheRest(Optional<String> memberId) {
        if (memberId.isEmpty()) {
            return false;
        }
        GroupDescription description;
        try {
            description = admin.describeGroup(group);
        } catch (MillraceException e) {
            if (e.errorCode() == ErrorCode.UNKNOWN_GROUP) {
                return false; // The first heartbeat has not created the group yet.
            }
            throw e;
        }
        return description.state().equals("STABLE")
                && description.members().stream()
                        .anyMatch(member -> member.memberId().equals(memberId.get())
                                && Collections.disjoint(member.assignment(), unfinished.keySet()));
    }
}
