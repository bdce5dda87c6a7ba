package io.millrace.copy.log;

import io.millrace.client.MillraceClient;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;

/**
 * The offsets of a partition at one moment, from a lookup or from a seal.
 *
 * @param start the log start offset
 * @param lastStable the offset below which all transactions have ended
 * @param highWatermark the offset after the last acknowledged record
 */
public record LogBounds(long start, long lastStable, long highWatermark) {
    /** Looks up offsets that include every write that was acknowledged before the call. */
    public static LogBounds read(MillraceClient client, TopicPartition partition) {
        var request = ListOffsetsRequest.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setLinearizable(true);
        var offsets = client.call(MessageServiceGrpc.getListOffsetsMethod(), request.build());
        return new LogBounds(offsets.getEarliest(), offsets.getLastStableOffset(), offsets.getLatest());
    }
}
