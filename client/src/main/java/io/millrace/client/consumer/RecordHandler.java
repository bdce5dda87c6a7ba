package io.millrace.client.consumer;

/**
 * The application's processing of each record in {@link Consumer#forEach}. It must be thread-safe if there is more than
 * one worker.
 */
@FunctionalInterface
public interface RecordHandler {
    /**
     * Handles one record.
     *
     * @param record the next record in the order that {@link WorkerSettings#order} specifies
     * @throws Exception if handling fails; the record then does not count as handled, and {@link Consumer#forEach} ends
     *     with the error
     */
    void handle(ConsumerRecord record) throws Exception;
}
