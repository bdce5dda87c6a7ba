package io.millrace.controller.balance;

import java.util.List;

/** The load of the partitions of one topic that a broker leads. */
public record TopicLoad(long topicId, List<PartitionLoad> led) {
    public TopicLoad {
        led = List.copyOf(led);
    }
}
