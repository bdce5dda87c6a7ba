package io.millrace.client.admin.recovery;

import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The operations behind {@code millrace backup}. Exports and imports need a super user. Thread-safe. All methods block,
 * and fail with a {@link MillraceException}.
 */
public interface BackupAdmin {
    /**
     * The offsets of a partition at one moment.
     *
     * @param start the log start offset
     * @param lastStable the offset below which all transactions have ended
     * @param highWatermark the offset after the last acknowledged record
     */
    record LogBounds(long start, long lastStable, long highWatermark) {}

    /**
     * Looks up the offsets of a partition with a linearizable read.
     *
     * @param partition the partition
     * @return offsets that include every write that was acknowledged before the call
     */
    LogBounds bounds(TopicPartition partition);

    /**
     * Lists the topics with a linearizable read, which needs a majority of the metadata voters.
     *
     * @return the topics after every change that completed before the call, except the internal ones
     */
    List<TopicDescription> currentTopics();

    /**
     * Looks up one topic with a linearizable read, like {@link #currentTopics}.
     *
     * @param name the name of a topic, which may be an internal one
     * @return the topic, or empty if it does not exist
     */
    Optional<TopicDescription> currentTopic(String name);

    /**
     * Takes a checkpoint of the cluster.
     *
     * @param request an encoded {@code TakeCheckpointRequest} of {@code backup.proto}
     * @return the encoded {@code Checkpoint}, which can include credentials
     * @throws IllegalArgumentException if the request is malformed
     */
    Bytes takeCheckpoint(Bytes request);

    /**
     * Reads stored batches, including transaction markers. No quota applies.
     *
     * @param partition the partition
     * @param topicId the id of its topic, or 0 for any. Another id causes {@code UNKNOWN_TOPIC}.
     * @param offset the first offset to read
     * @param options the limits and the isolation level
     * @return whole, encoded record batches, whose checksums have not been verified
     */
    Bytes fetchBatches(TopicPartition partition, long topicId, long offset, FetchOptions options);

    /**
     * Imports one entry. Restore the records first, and keep the order of the export.
     *
     * @param entry an encoded {@code StateEntry}
     * @return false if an existing user, quota or share group was kept in place of the entry or a part of it
     * @throws IllegalArgumentException if the entry is malformed or has an unknown type
     */
    boolean importState(Bytes entry);

    /**
     * Starts a call of {@code ReadState} or {@code WriteState}, for the copier of a standby. It does not block.
     *
     * @param request an encoded {@code StateItem} of {@code backup.proto}
     * @param write whether to write the item instead of reading it
     * @return the encoded response
     * @throws IllegalArgumentException if the request is malformed
     */
    CompletableFuture<Bytes> copyState(Bytes request, boolean write);
}
