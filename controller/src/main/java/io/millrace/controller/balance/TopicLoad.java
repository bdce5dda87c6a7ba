package io.millrace.controller.balance;

import java.util.List;

/** The load of the partitions of one topic that a broker leads. */
public record TopicLoad(long topicId, List<PartitionLoad> partitions) {
    public TopicLoad {
        partitions = List.copyOf(partitions);
    }
}
