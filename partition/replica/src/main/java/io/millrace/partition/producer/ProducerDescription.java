package io.millrace.partition.producer;

/**
 * The committed state of one producer in a partition.
 *
 * @param lastSequence the sequence number of its last record in this epoch, or -1 if there is none
 * @param openFirstOffset the first offset of its open transaction, or -1 if there is none
 * @param openLastOffset the last offset of its open transaction, or -1 if there is none
 */
public record ProducerDescription(
        long producerId, short epoch, int lastSequence, long openFirstOffset, long openLastOffset) {}
