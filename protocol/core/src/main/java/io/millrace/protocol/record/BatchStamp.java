package io.millrace.protocol.record;

import java.util.OptionalLong;

/**
 * What the leader has written to the header of a batch, apart from its offsets.
 *
 * @param appendTimeMillis present if the timestamp type is {@link TimestampType#LOG_APPEND_TIME}
 */
public record BatchStamp(int leaderEpoch, OptionalLong appendTimeMillis) {
    public static final BatchStamp NONE = new BatchStamp(RecordBatch.NO_LEADER_EPOCH, OptionalLong.empty());

    public static BatchStamp of(RecordBatch batch) {
        boolean stamped = batch.timestampType() == TimestampType.LOG_APPEND_TIME;
        return new BatchStamp(
                batch.partitionLeaderEpoch(),
                stamped ? OptionalLong.of(batch.maxTimestampMillis()) : OptionalLong.empty());
    }
}
