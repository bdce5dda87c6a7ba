package io.millrace.client.consumer;

/**
 * The settings of the worker threads of {@link Consumer#forEach}. Immutable.
 *
 * @param workers the number of threads; at least 1. Default: 1
 * @param order which records are handled sequentially and in order. Default: {@link Order#PARTITION}
 * @param queueRecordsMax the capacity of each worker's queue, in records; at least 1. A full queue delays only the
 *     partitions whose next record goes to that worker. A queue is also full when it has its share of 16 MiB.
 *     Default: 100
 */
public record WorkerSettings(int workers, Order order, int queueRecordsMax) {
    /** The scope within which records are handled in order. */
    public enum Order {
        /** The records of each partition are handled in order. */
        PARTITION,
        /**
         * The records of each partition that have the same key are handled in order, which allows more parallelism.
         * Records without a key count as one key.
         */
        KEY
    }

    /** The default settings: one thread, which handles all records in order, with a queue of 100 records. */
    public static final WorkerSettings DEFAULT = new WorkerSettings(1, Order.PARTITION, 100);

    /**
     * Creates validated settings.
     *
     * @param workers the number of threads
     * @param order which records are handled sequentially and in order
     * @param queueRecordsMax the capacity of each worker's queue, in records
     * @throws IllegalArgumentException if a value is out of range
     */
    public WorkerSettings {
        if (workers < 1 || queueRecordsMax < 1) {
            throw new IllegalArgumentException("workers is " + workers + " and queueRecordsMax is " + queueRecordsMax
                    + ", but both must be at least 1");
        }
    }

    /**
     * Returns a copy with a different value of {@link #workers}.
     *
     * @param newWorkers the number of threads, at least 1
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public WorkerSettings withWorkers(int newWorkers) {
        return new WorkerSettings(newWorkers, order, queueRecordsMax);
    }

    /**
     * Returns a copy with a different value of {@link #order}.
     *
     * @param newOrder which records are handled in order
     * @return the modified copy
     */
    public WorkerSettings withOrder(Order newOrder) {
        return new WorkerSettings(workers, newOrder, queueRecordsMax);
    }

    /**
     * Returns a copy with a different value of {@link #queueRecordsMax}.
     *
     * @param newQueueRecordsMax the capacity of each worker's queue, at least 1
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public WorkerSettings withQueueRecordsMax(int newQueueRecordsMax) {
        return new WorkerSettings(workers, order, newQueueRecordsMax);
    }
}
