package io.millrace.controller.balance;

import io.millrace.protocol.PartitionKey;

/** A planned leadership transfer for one partition. */
public record LeaderMove(String topic, long topicId, int partition, int from, int to, String reason) {
    public PartitionKey id() {
        return new PartitionKey(topicId, partition);
    }

    @Override
    public String toString() {
        return "transfer leadership of " + topic + "-" + partition + (from == to ? "" : " from broker " + from)
                + " to broker " + to;
    }
}
