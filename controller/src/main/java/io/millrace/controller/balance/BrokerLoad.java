package io.millrace.controller.balance;

import java.util.List;

/**
 * The load of all partitions that a broker leads, including idle ones. Each report is complete, so losing one is
 * harmless.
 *
 * @param diskFull whether the broker rejects records because its disk is full, and so gives up its leaderships
 */
public record BrokerLoad(int brokerId, boolean diskFull, List<TopicLoad> topics) {
    public BrokerLoad {
        topics = List.copyOf(topics);
    }
}
