package io.millrace.requests.metrics;

import java.util.List;

/**
 * The client traffic that one broker has served since it started. Rates are the differences between two samples. The
 * record and byte counts omit internal topics that have their own series.
 *
 * @param timeMillis the time of the sample, by the broker's wall clock
 * @param produceRequests the number of acknowledged produce requests
 * @param produceLatency the cumulative histogram of those requests
 */
public record Traffic(
        long timeMillis,
        long produceRecords,
        long produceBytes,
        long fetchRecords,
        long fetchBytes,
        long produceRequests,
        List<Bucket> produceLatency) {
    public Traffic {
        produceLatency = List.copyOf(produceLatency);
    }

    /** The number of requests that took at most this long. */
    public record Bucket(double upToMillis, long count) {}

    long requestsUpTo(double millis) {
        return produceLatency.stream()
                .filter(bucket -> bucket.upToMillis() <= millis)
                .mapToLong(Bucket::count)
                .reduce(0, Math::max);
    }
}
