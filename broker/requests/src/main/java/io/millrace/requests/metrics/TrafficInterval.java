package io.millrace.requests.metrics;

import io.millrace.protocol.v1.TrafficRates;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** Two readings of one broker's counters, from which its rates follow. */
record TrafficInterval(Traffic before, Traffic after) {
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

    private long increase(ToLongFunction<Traffic> counter) {
        return counter.applyAsLong(after) - counter.applyAsLong(before);
    }

    /** Returns the combined rates and produce latency of several brokers. */
    static TrafficRates rates(List<TrafficInterval> brokers) {
        TrafficRates.Builder rates = TrafficRates.newBuilder()
                .setProduceRecords(rate(brokers, Traffic::produceRecords))
                .setProduceBytes(rate(brokers, Traffic::produceBytes))
                .setFetchRecords(rate(brokers, Traffic::fetchRecords))
                .setFetchBytes(rate(brokers, Traffic::fetchBytes));
        latency(brokers, 0.5).ifPresent(rates::setMedianMillis);
        latency(brokers, 0.99).ifPresent(rates::setP99Millis);
        return rates.build();
    }

    private static double rate(List<TrafficInterval> brokers, ToLongFunction<Traffic> counter) {
        return brokers.stream()
                .mapToDouble(interval -> interval.increase(counter) * 1000.0 / interval.millis())
                .sum();
    }

    /** Interpolates within a bucket, like Prometheus's {@code histogram_quantile}. */
    private static OptionalDouble latency(List<TrafficInterval> brokers, double quantile) {
        double rank = quantile * rate(brokers, Traffic::produceRequests);
        if (rank == 0) {
            return OptionalDouble.empty();
        }
        double lowMillis = 0;
        double lowRate = 0;
        for (Traffic.Bucket bucket : brokers.get(0).after().produceLatency()) {
            double rate = rate(brokers, traffic -> traffic.requestsUpTo(bucket.upToMillis()));
            if (rate >= rank) {
                return OptionalDouble.of(
                        lowMillis + (bucket.upToMillis() - lowMillis) * (rank - lowRate) / (rate - lowRate));
            }
            lowMillis = bucket.upToMillis();
            lowRate = rate;
        }
        return OptionalDouble.of(lowMillis);
    }
}
