package io.millrace.client.producer;

/**
 * A custom partitioning strategy for records that do not specify a partition. It runs on the thread that sends the
 * record, so it must be thread-safe if several threads share the producer.
 */
@FunctionalInterface
public interface Partitioner {
    /**
     * Chooses the partition for a record.
     *
     * @param record the record to be sent
     * @param partitions the number of partitions of the record's topic
     * @return a partition number from 0 to {@code partitions - 1}
     */
    int partition(ProducerRecord record, int partitions);
}
