package io.millrace.client.consumer;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A client that reads records from several partitions, in offset order within each partition. It prefetches records
 * into a bounded buffer per partition, so a paused or slow partition does not delay the others, and no record is
 * dropped.
 *
 * <pre>{@code
 * try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("billing"))) {
 *     consumer.subscribe("orders");
 *     while (running) {
 *         for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
 *             handle(record);
 *         }
 *     }
 * }
 * }</pre>
 *
 * <p>The consumer retries transient errors, such as a leader change or an unreachable or overloaded broker, with
 * exponential backoff. It does not report them; {@link #poll} returns no records meanwhile. {@link #poll} throws a
 * permanent error after it has returned the records that precede the error. It also throws if no broker has ever
 * responded, because the bootstrap address is then probably wrong.
 *
 * <p>Create a consumer with {@code MillraceClient.newConsumer}. Applications may implement this interface in tests.
 *
 * <p>Consumers are thread-safe, but only one thread at a time may call {@link #poll}, {@link #forEach} or
 * {@link #unsubscribe}.
 */
public interface Consumer extends AutoCloseable {
    /**
     * Returns all partitions of a topic. Blocks until the metadata is available.
     *
     * @param topic the topic's name
     * @return the partitions, in order
     * @throws MillraceException UNKNOWN_TOPIC, or a connection error after the client's timeout
     */
    List<TopicPartition> partitionsOf(String topic);

    /**
     * Replaces the set of partitions that this consumer reads. Partitions that stay keep their position. New ones start
     * according to {@link ConsumerSettings#autoOffsetReset}, unless the application calls {@link #seek}.
     *
     * @param partitions the partitions to read; may be empty
     * @throws IllegalStateException if the consumer has a subscription
     * @throws MillraceException CLOSED
     */
    void assign(Collection<TopicPartition> partitions);

    /**
     * Subscribes to one topic; see {@link #subscribe(Collection, RebalanceListener)}.
     *
     * @param topic the topic's name, which is never interpreted as a pattern
     * @throws IllegalStateException if the settings have no group, or partitions were assigned with {@link #assign}
     * @throws MillraceException CLOSED
     */
    default void subscribe(String topic) {
        subscribe(topic, RebalanceListener.NONE);
    }

    /**
     * Subscribes to one topic; see {@link #subscribe(Collection, RebalanceListener)}.
     *
     * @param topic the topic's name, which is never interpreted as a pattern
     * @param listener notified when partitions are assigned, revoked or lost
     * @throws IllegalStateException if the settings have no group, or partitions were assigned with {@link #assign}
     * @throws MillraceException CLOSED
     */
    default void subscribe(String topic, RebalanceListener listener) {
        subscribe(List.of(topic), listener);
    }

    /**
     * Subscribes to topics without a listener; see {@link #subscribe(Collection, RebalanceListener)}.
     *
     * @param topics the topics' names
     * @throws IllegalStateException if the settings have no group, or partitions were assigned with {@link #assign}
     * @throws MillraceException CLOSED
     */
    default void subscribe(Collection<String> topics) {
        subscribe(topics, RebalanceListener.NONE);
    }

    /**
     * Subscribes to topics as a member of the consumer group, which assigns each partition to one member. The consumer
     * joins in the background. Partitions are assigned and revoked during {@link #poll} or {@link #forEach}. They start
     * at the group's committed offset or, without one, according to {@link ConsumerSettings#autoOffsetReset}. A topic
     * that does not exist yet is read once it is created.
     *
     * <p>Another call replaces the subscription, without interrupting the topics that stay. If the coordinator rejects
     * the change because a name or pattern is invalid, {@link #poll} or {@link #forEach} throws once, and the previous
     * subscription and listener remain in effect.
     *
     * @param topics the topics' names
     * @param listener notified when partitions are assigned, revoked or lost
     * @throws IllegalStateException if the settings have no group, or partitions were assigned with {@link #assign}
     * @throws MillraceException CLOSED
     */
    void subscribe(Collection<String> topics, RebalanceListener listener);

    /**
     * Subscribes to a pattern without a listener; see {@link #subscribe(Pattern, RebalanceListener)}.
     *
     * @param pattern must match a topic's whole name
     * @throws IllegalArgumentException if the pattern has the flag {@link Pattern#COMMENTS}
     * @throws IllegalStateException if the settings have no group, or partitions were assigned with {@link #assign}
     * @throws MillraceException CLOSED
     */
    default void subscribe(Pattern pattern) {
        subscribe(pattern, RebalanceListener.NONE);
    }

    /**
     * Subscribes to all topics that match a pattern, including topics that are created later. Otherwise like
     * {@link #subscribe(Collection, RebalanceListener)}.
     *
     * <p>The broker evaluates the pattern with <a href="https://github.com/google/re2/wiki/Syntax">RE2</a>, not with
     * {@code java.util.regex}. RE2 has no lookaround, backreferences or possessive quantifiers; for such a pattern, the
     * next {@link #poll} throws INVALID_REQUEST. Do not nest or intersect character classes, because RE2 reads those
     * characters literally.
     *
     * <p>The flags {@link Pattern#CASE_INSENSITIVE} and {@link Pattern#LITERAL} are honored, and
     * {@link Pattern#COMMENTS} is rejected. The other flags are ignored, because a topic name is a single line of
     * ASCII.
     *
     * @param pattern must match a topic's whole name
     * @param listener notified when partitions are assigned, revoked or lost
     * @throws IllegalArgumentException if the pattern has the flag {@link Pattern#COMMENTS}
     * @throws IllegalStateException if the settings have no group, or partitions were assigned with {@link #assign}
     * @throws MillraceException CLOSED
     */
    void subscribe(Pattern pattern, RebalanceListener listener);

    /**
     * Commits like {@link #close}, leaves the group and stops reading its partitions. Blocks.
     *
     * @throws IllegalStateException if another thread is in {@link #poll} or {@link #forEach}
     */
    void unsubscribe();

    /**
     * Returns this consumer's member id, as listed by {@code Admin.describeGroup}. The id changes when the consumer
     * rejoins the group.
     *
     * @return the id, or empty if the consumer is neither a member of a group nor joining one
     */
    Optional<String> memberId();

    /**
     * Returns the membership under which the polled records were read, for {@code TransactionalProducer.sendOffsets}.
     * Call it after the poll that returned the records, and before the next one.
     *
     * @return the group, member id and member epoch
     * @throws IllegalStateException if the settings have no group, or have automatic commits, which would commit the
     *     offsets of aborted transactions
     * @throws MillraceException UNKNOWN_MEMBER if the consumer is subscribed but has never had a partition
     */
    GroupMetadata groupMetadata();

    /**
     * Returns the partitions that this consumer currently reads.
     *
     * @return an immutable snapshot
     */
    Set<TopicPartition> assignment();

    /**
     * Sets the position of a partition and discards its prefetched records.
     *
     * @param partition an assigned partition
     * @param offset the offset of the next record to read
     * @throws IllegalArgumentException if the offset is negative
     * @throws IllegalStateException if the partition is not assigned
     */
    void seek(TopicPartition partition, long offset);

    /**
     * Seeks to the earliest available record.
     *
     * @param partitions the partitions to seek; if none is given, all assigned partitions
     * @throws IllegalStateException if one of the partitions is not assigned
     */
    void seekToBeginning(TopicPartition... partitions);

    /**
     * Seeks to the end, so that only new records are read.
     *
     * @param partitions the partitions to seek; if none is given, all assigned partitions
     * @throws IllegalStateException if one of the partitions is not assigned
     */
    void seekToEnd(TopicPartition... partitions);

    /**
     * Seeks to the first record with the given timestamp or a later one, or to the end if there is none. Producers set
     * the timestamps, so older records may follow.
     *
     * @param timestampMillis milliseconds since the Unix epoch
     * @param partitions the partitions to seek; if none is given, all assigned partitions
     * @throws IllegalStateException if one of the partitions is not assigned
     */
    void seekToTimestamp(long timestampMillis, TopicPartition... partitions);

    /**
     * Stops fetching and delivering records of these partitions until {@link #resume}. Prefetched records are kept.
     *
     * @param partitions the partitions to pause
     * @throws IllegalStateException if one of the partitions is not assigned
     */
    void pause(Collection<TopicPartition> partitions);

    /**
     * Resumes paused partitions.
     *
     * @param partitions the partitions to resume
     * @throws IllegalStateException if one of the partitions is not assigned
     */
    void resume(Collection<TopicPartition> partitions);

    /**
     * Returns the paused partitions.
     *
     * @return a snapshot
     */
    Set<TopicPartition> paused();

    /**
     * Returns the offset of the next record that {@link #poll} will return for a partition. Does not block.
     *
     * @param partition an assigned partition
     * @return the offset, or empty until the start offset is known
     * @throws IllegalStateException if the partition is not assigned
     */
    OptionalLong position(TopicPartition partition);

    /**
     * Returns the readable offsets of a partition, as of the last broker response. Does not block.
     *
     * @param partition an assigned partition
     * @return the range, or empty before the first response
     * @throws IllegalStateException if the partition is not assigned
     */
    Optional<OffsetRange> available(TopicPartition partition);

    /**
     * Returns the number of records after the current position, as of the last broker response. Does not block.
     *
     * @param partition an assigned partition
     * @return the lag in records, or empty before the first response
     * @throws IllegalStateException if the partition is not assigned
     */
    OptionalLong lag(TopicPartition partition);

    /**
     * Returns the consumer's statistics without sending a request. Any thread may call it, also after closing.
     *
     * @return the current values
     */
    ConsumerStats stats();

    /**
     * Returns the next records, and waits if there are none. Partitions are served in rotation. Calling this method
     * marks the records of the previous call as processed, so that automatic commits include them.
     *
     * <p>An error of a partition is thrown again by later calls until the application seeks or changes the assignment.
     * Its metadata contains the topic and the partition.
     *
     * @param timeout the maximum time to wait for the first record
     * @return an unmodifiable list of at most {@link ConsumerSettings#pollRecordsMax} records; empty after the timeout
     *     or a {@link #wakeup}
     * @throws MillraceException for a permanent error, such as OFFSET_OUT_OF_RANGE with {@link
     *     OffsetResetStrategy#NONE}, CORRUPT_BATCH, or UNKNOWN_TOPIC and UNKNOWN_PARTITION for a manually assigned
     *     partition; also CLOSED and INTERRUPTED
     * @throws IllegalStateException if another thread is in {@link #poll} or {@link #forEach}
     */
    List<ConsumerRecord> poll(Duration timeout);

    /**
     * Processes records with {@link WorkerSettings#DEFAULT}; see {@link #forEach(WorkerSettings, RecordHandler)}.
     *
     * @param handler called for each record, on one worker thread
     * @throws MillraceException with the errors of {@link #forEach(WorkerSettings, RecordHandler)}
     * @throws IllegalStateException if another thread is in {@link #poll} or {@link #forEach}
     */
    default void forEach(RecordHandler handler) {
        forEach(WorkerSettings.DEFAULT, handler);
    }

    /**
     * Passes each record to a handler on a pool of worker threads. The calling thread only dispatches. Returns after
     * {@link #wakeup} or {@link #close}, once the running handlers have finished. They are interrupted after the
     * client's {@code shutdownTimeout}. The queued records are delivered again, as they are after a rebalance.
     *
     * <p>To commit manually, call {@link #commitSync(ConsumerRecord)} at the end of the handler. It never commits past
     * a record that another worker has yet to process. {@link #commitSync()} does not include the handler's current
     * record.
     *
     * @param workers the number of threads and the ordering guarantee
     * @param handler called for each record; must be thread-safe if there are several workers
     * @throws MillraceException with the errors of {@link #poll}. If the handler throws: INTERNAL_ERROR with that
     *     cause, and with the record's topic, partition and offset in the metadata
     * @throws IllegalStateException if another thread is in {@link #poll} or {@link #forEach}
     */
    void forEach(WorkerSettings workers, RecordHandler handler);

    /**
     * Makes {@link #forEach} or a waiting {@link #poll} return. If no call is waiting, the next one that would wait
     * returns instead. Any thread may call this method.
     */
    void wakeup();

    /**
     * Commits the consumer's progress and waits for the result. The progress covers all records that {@link #poll} has
     * returned or that the workers of {@link #forEach} have processed. While the consumer is closing, the records of
     * the last poll count as described at {@link #close}.
     *
     * @throws MillraceException UNKNOWN_MEMBER, FENCED_MEMBER_EPOCH or PARTITION_NOT_OWNED if the group has reassigned
     *     the partitions, or a connection error after the client's timeout
     * @throws IllegalStateException if the settings have no group
     */
    void commitSync();

    /**
     * Commits the given offsets and waits for the result. An offset below the committed one takes effect only after a
     * {@link #seek}; otherwise it is treated as a delayed commit and succeeds without effect.
     *
     * @param offsets for each partition, the offset of the next record to process and its metadata
     * @throws MillraceException with the errors of {@link #commitSync()}
     * @throws IllegalStateException if the settings have no group
     */
    void commitSync(Map<TopicPartition, OffsetAndMetadata> offsets);

    /**
     * Commits a record's partition up to and including that record, and waits for the result. When called from the
     * record's handler in {@link #forEach}, it does not commit past a record that another worker has yet to process.
     *
     * @param record the last processed record
     * @throws MillraceException with the errors of {@link #commitSync()}
     * @throws IllegalStateException if the settings have no group
     */
    void commitSync(ConsumerRecord record);

    /**
     * Commits like {@link #commitSync()}, without blocking.
     *
     * @param callback receives the result on one of the client's worker threads
     * @throws IllegalStateException if the settings have no group
     */
    void commitAsync(CommitCallback callback);

    /**
     * Commits like {@link #commitSync(Map)}, without blocking.
     *
     * @param offsets for each partition, the offset of the next record to process and its metadata
     * @param callback receives the result on one of the client's worker threads
     * @throws IllegalStateException if the settings have no group
     */
    void commitAsync(Map<TopicPartition, OffsetAndMetadata> offsets, CommitCallback callback);

    /**
     * Fetches the group's committed offsets. Blocks, also while an open transaction has an offset for one of them.
     *
     * @param partitions the partitions to look up; they need not be assigned
     * @return the offsets and their metadata; partitions without a commit are omitted
     * @throws MillraceException COORDINATOR_UNAVAILABLE, UNSTABLE_OFFSETS or a connection error after the client's
     *     timeout
     * @throws IllegalStateException if the settings have no group
     */
    Map<TopicPartition, OffsetAndMetadata> committed(Collection<TopicPartition> partitions);

    /**
     * Closes the consumer. A group member commits its progress if automatic commits are on, and leaves the group so
     * that its partitions are reassigned immediately. A waiting {@link #poll} fails with CLOSED. {@link #forEach}
     * returns once its running handlers have finished or timed out, and this method waits for that. Closing takes at
     * most the client's {@code shutdownTimeout}.
     *
     * <p>With automatic commits, the records of the last poll count as processed. If the application left a loop over
     * them early, by an exception or {@code break}, only the records before that point count. If the point is unknown,
     * none count. An application that first collects records and processes them later should commit
     * manually.
     *
     * @throws IllegalStateException if called from a record handler, which should call {@link #wakeup} instead
     */
    @Override
    void close();

    /**
     * Closes like {@link #close()}, with another timeout than {@code shutdownTimeout}.
     *
     * @param timeout the maximum time to wait; running handlers are interrupted after two thirds of it
     */
    void close(Duration timeout);
}
