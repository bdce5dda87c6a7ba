package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;

/**
 * A snapshot of a producer's counters since it was created. Immutable.
 *
 * @param recordsAcknowledged the number of records that a majority of replicas acknowledged
 * @param recordsFailed the number of accepted records that failed; {@link MillraceException#isOutcomeUnknown()}
 *     indicates for each whether it may have been written anyway
 * @param batchesRetried the number of batches that were acknowledged after at least one failed attempt
 * @param batchesPossiblyDuplicated the number of retried batches that had an attempt with an unknown outcome, so that
 *     their records may have been written twice; always 0 for an idempotent producer
 * @param recordsPossiblyDuplicated the number of records in those batches
 * @param recordsRejected the number of records that the producer did not accept, for example with BUFFER_FULL
 * @param batchesAcknowledged the number of batches that were acknowledged
 * @param batchLatencyMicros the total time from the creation of those batches to their acknowledgement, in microseconds
 * @param bufferedBytes the part of {@link ProducerSettings#bufferBytesMax} that is in use now
 */
public record ProducerStats(
        long recordsAcknowledged,
        long recordsFailed,
        long batchesRetried,
        long batchesPossiblyDuplicated,
        long recordsPossiblyDuplicated,
        long recordsRejected,
        long batchesAcknowledged,
        long batchLatencyMicros,
        long bufferedBytes) {}
