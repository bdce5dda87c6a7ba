package io.millrace.requests.share;

import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The limits of one request for messages. The broker may lower them.
 *
 * @param partitions the partitions to take messages from, or empty for all partitions of the subscribed topics
 * @param bytesMax the limit for the uncompressed records, which the first record may exceed
 * @param waitMillis how long to wait if no message is available
 * @param wholeBatches whether the rest of the last record batch may exceed {@code messagesMax}
 * @param requestId see {@code ShareCommand.Acquire}
 * @param requestsInFlight the ids of the consumer's other requests, which this one does not replace
 */
public record AcquireLimits(
        List<SharedPartition> partitions,
        int messagesMax,
        int bytesMax,
        long waitMillis,
        boolean wholeBatches,
        long requestId,
        List<Long> requestsInFlight) {
    /** Creates the limits for a consumer that sends one request at a time, with a new request id. */
    public AcquireLimits(
            List<SharedPartition> partitions, int messagesMax, int bytesMax, long waitMillis, boolean wholeBatches) {
        this(
                partitions,
                messagesMax,
                bytesMax,
                waitMillis,
                wholeBatches,
                ThreadLocalRandom.current().nextLong() | 1,
                List.of());
    }

    public AcquireLimits {
        partitions = List.copyOf(partitions);
        requestsInFlight = List.copyOf(requestsInFlight);
    }
}
