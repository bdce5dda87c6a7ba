package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A client that writes records to topics. It collects records into one batch per partition, sends each batch to the
 * partition's leader, and retries until the batch is acknowledged or {@link ProducerSettings#deliveryTimeout} expires.
 * The records of a partition are written in the order in which they were sent. An acknowledged record is on the disks
 * of a majority of the partition's replicas, unless the topic's flush policy is weaker (see
 * {@link RecordMetadata#flushPolicy}).
 *
 * <p>A producer is idempotent by default ({@link ProducerSettings#idempotent}). After an attempt with an unknown
 * outcome, such as a lost connection, it resends the batch with the same sequence number, and the partition writes it
 * only once. A record that fails with {@link MillraceException#isOutcomeUnknown()} may have been written, at most once.
 * If the application sends it again, it is a new record.
 *
 * <p>Without idempotence, delivery is at least once: a retried batch may be written twice. {@link #stats()} counts such
 * batches.
 *
 * <p>Create a producer with {@code MillraceClient.newProducer}. Applications may implement this interface in tests.
 *
 * <p>Producers are thread-safe. Futures and callbacks complete on the client's worker threads, not on an I/O thread.
 * They should not block, because that delays the later results of the same partition.
 */
public interface Producer extends AutoCloseable {
    /**
     * Sends a record asynchronously. Blocks for at most {@link ProducerSettings#blockMax} while the buffer is full,
     * while the topic's metadata is first fetched, or while the topic does not exist yet.
     *
     * @param record the record to write
     * @return a future of the record's partition and offset. It fails with a {@link MillraceException}: BUFFER_FULL,
     *     CLOSED, INVALID_TOPIC_NAME, UNKNOWN_TOPIC or INTERRUPTED if the producer did not accept the record, and
     *     otherwise the error of the last attempt
     */
    CompletableFuture<RecordMetadata> send(ProducerRecord record);

    /**
     * Sends a record like {@link #send(ProducerRecord)}, but reports the result to a callback. This is cheaper than a
     * future at high rates.
     *
     * @param record the record to write
     * @param callback called exactly once; on the calling thread if the producer does not accept the record
     */
    void send(ProducerRecord record, SendCallback callback);

    /**
     * Sends a record and waits for the result. This is slow for many records, because each waits for the previous one.
     *
     * @param record the record to write
     * @return the record's partition and offset
     * @throws MillraceException with the errors of {@link #send(ProducerRecord)}, or INTERRUPTED
     */
    RecordMetadata sendSync(ProducerRecord record);

    /**
     * Sends several records with {@link BatchMode#PARTIAL}; see {@link #sendBatch(List, BatchMode)}.
     *
     * @param records the records to write
     * @return one result per record, in the order of {@code records}; the future never completes exceptionally
     */
    default CompletableFuture<List<SendResult>> sendBatch(List<ProducerRecord> records) {
        return sendBatch(records, BatchMode.PARTIAL);
    }

    /**
     * Sends several records and reports a result for each. In both modes, the records keep their order relative to this
     * producer's other sends, and an idempotent producer's retries never write them twice. May block like
     * {@link #send(ProducerRecord)}.
     *
     * @param records the records to write
     * @param mode whether an invalid record fails alone or fails the whole batch
     * @return one result per record, in the order of {@code records}; the future never completes exceptionally
     */
    CompletableFuture<List<SendResult>> sendBatch(List<ProducerRecord> records, BatchMode mode);

    /**
     * Sends all buffered records without lingering, and waits until each is acknowledged or has failed. Failures are
     * reported to the records' futures and callbacks, not by this method.
     *
     * @throws MillraceException INTERRUPTED
     * @throws IllegalStateException if called from a callback of this producer
     */
    void flush();

    /**
     * Returns the producer's counters. Each counter is exact, but they are not read atomically.
     *
     * @return the totals since the producer was created
     */
    ProducerStats stats();

    /**
     * Stops accepting records and waits like {@link #flush()}, for at most the client's {@code shutdownTimeout}. The
     * remaining records then fail with CLOSED; those that were in flight may still be written.
     *
     * @throws MillraceException INTERRUPTED
     * @throws IllegalStateException if called from a callback of this producer
     */
    @Override
    void close();

    /**
     * Stops accepting records and waits a limited time for the accepted ones. The remaining records then fail with
     * CLOSED; those that were in flight may still be written.
     *
     * @param timeout the maximum time to wait; with zero, nothing more is sent
     * @return true if every record was acknowledged or had failed before the timeout
     */
    boolean close(Duration timeout);
}
