package io.millrace.requests.metrics;

import java.util.List;
import java.util.Optional;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** The records and bytes per second of several brokers, and their produce latency, which is empty without requests. */
public record TrafficRates(
        double produceRecords,
        double produceBytes,
        double fetchRecords,
        double fetchBytes,
        Optional<Double> medianMillis,
        Optional<Double> p99Millis) {

    /** Two readings of one broker's counters. */
    record Interval(Traffic before, Traffic after) {
        long millis() {
            return increase(Traffic::timeMillis);
        }

        /** Returns false if a restart has reset the counters, or if the broker's clock was set back. */
        boolean isContinuous() {
            return millis() > 0
                    && Stream.<ToLongFunction<Traffic>>of(
                                    Traffic::produceRecords,
                                    Traffic::produceBytes,
                                    Traffic::fetchRecords,
                                    Traffic::fetchBytes,
                                    Traffic::produceRequests)
                            .allMatch(counter -> increase(counter) >= 0);
        }

        long increase(ToLongFunction<Traffic> counter) {
            return counter.applyAsLong(after) - counter.applyAsLong(before);
        }
    }

    static TrafficRates of(List<Interval> brokers) {
        return new TrafficRates(
                rate(brokers, Traffic::produceRecords),
                rate(brokers, Traffic::produceBytes),
                rate(brokers, Traffic::fetchRecords),
                rate(brokers, Traffic::fetchBytes),
                latency(brokers, 0.5),
                latency(brokers, 0.99));
    }

    private static double rate(List<Interval> brokers, ToLongFunction<Traffic> counter) {
        return brokers.stream()
                .mapToDouble(interval -> interval.increase(counter) * 1000.0 / interval.millis())
                .sum();
    }

    /** Interpolates within a bucket, like Prometheus's {@code histogram_quantile}. */
    private static Optional<Double> latency(List<Interval> brokers, double quantile) {
        double rank = quantile * rate(brokers, Traffic::produceRequests);
        if (rank == 0) {
            return Optional.empty();
        }
        double lowMillis = 0;
        double lowRate = 0;
        for (Traffic.Bucket bucket : brokers.get(0).after().produceLatency()) {
            double rate = rate(brokers, traffic -> traffic.requestsUpTo(bucket.upToMillis()));
            if (rate >= rank) {
                return Optional.of(lowMillis + (bucket.upToMillis() - lowMillis) * (rank - lowRate) / (rate - lowRate));
            }
            lowMillis = bucket.upToMillis();
            lowRate = rate;
        }
        return Optional.of(lowMillis);
    }
}
