package io.millrace.partition.producer;

/**
 * A record that was not written because an identical one exists.
 *
 * @param recordIndex the zero-based index of the record in its request
 * @param offset the offset of the existing record
 */
public record DuplicateRecord(int recordIndex, long offset) {}
