package io.millrace.requests.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.millrace.protocol.v1.TrafficRates;
import io.millrace.protocol.v1.TrafficSample;
import io.millrace.requests.metrics.StatusExchange.GroupLag;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class TrafficHistoryTest {
    private final TrafficHistory history = new TrafficHistory();
    private List<GroupLag> lags = List.of();

    /** Reports the produced records of up to two brokers. Broker 0 takes up to 10 ms, and broker 1 up to 110 ms. */
    private void report(long seconds, long... records) {
        Map<Integer, Traffic> counters = new HashMap<>();
        for (int broker = 0; broker < records.length; broker++) {
            long n = records[broker];
            var latency = List.of(new Traffic.Bucket(10, broker == 0 ? n : 0), new Traffic.Bucket(110, n));
            counters.put(broker, new Traffic(seconds * 1000, n, 2 * n, 3 * n, 4 * n, n, latency));
        }
        history.add(seconds * 1000, 2, counters, lags);
    }

    @Test
    void sumsRatesAndMergesHistograms() {
        report(0, 7, 9);
        report(10, 507, 509);
        report(20, 507, 509);

        assertThat(history.samples())
                .map(TrafficSample::getRates)
                .containsExactly(
                        TrafficRates.newBuilder()
                                .setProduceRecords(100)
                                .setProduceBytes(200)
                                .setFetchRecords(300)
                                .setFetchBytes(400)
                                .setMedianMillis(10)
                                .setP99Millis(108)
                                .build(),
                        TrafficRates.getDefaultInstance());
    }

    @Test
    void restartedOrSilentBrokerIsMissingAndCausesNoSpike() {
        report(0, 0, 900);
        report(10, 10, 5);
        report(20, 20);
        report(30, 30, 5000);
        report(40, 40, 5010);

        assertThat(history.samples()).map(TrafficSample::getMissingBrokers).containsExactly(1, 1, 1, 0);
        assertThat(history.samples())
                .map(it -> it.getRates().getProduceRecords())
                .containsExactly(1.0, 1.0, 1.0, 2.0);
    }

    @Test
    void pauseLeavesAGapAndAnEarlierClockKeepsTheOrder() {
        LongStream.of(0, 10, 70, 80, 90, 100, 85, 95).forEach(seconds -> report(seconds, 0));

        assertThat(history.samples()).map(TrafficSample::getTimeMillis).containsExactly(10_000L, 80_000L, 95_000L);
    }

    @Test
    void isBoundedByCountAndAge() {
        LongStream.rangeClosed(0, 1000).forEach(seconds -> report(seconds, 0));
        assertThat(history.samples()).hasSize(TrafficHistory.SAMPLES_MAX);

        report(999 + 3600, 0);
        assertThat(history.samples()).map(TrafficSample::getTimeMillis).containsExactly(1_000_000L);
    }

    @Test
    void countsEachLagOnceAndKeepsOnlyTheLargestNames() {
        lags = new ArrayList<>(Collections.nCopies(2, new GroupLag("moved", "t", 500)));
        IntStream.range(0, 10_000).forEach(i -> lags.add(new GroupLag("wide", "t" + i, 1)));
        report(0, 0);
        report(10, 0);

        assertThat(history.samples()).map(TrafficSample::getLag).containsExactly(10_500L);
        assertThat(history.samples(lag -> lag.group().equals("wide")))
                .map(TrafficSample::getLag)
                .containsExactly(TrafficHistory.LAGS_MAX - 1L);
    }

    @Test
    void lagIsMeasuredRarelyAfterTrafficEnds() {
        List<Long> due = new ArrayList<>();
        for (long seconds = 0; seconds <= 600; seconds += 10) {
            if (history.isLagDue()) {
                due.add(seconds);
            }
            report(seconds, Math.min(seconds, 60));
        }

        assertThat(due).containsExactly(0L, 30L, 60L, 90L, 120L, 300L, 600L);
    }

    @Test
    void deletedTopicDoesNotLookLikeARestart() {
        TopicMeters topics = new TopicMeters(new SimpleMeterRegistry(), 1);
        topics.of("deleted").produceRecords.add(5);
        topics.retain(Set.of());

        assertThat(topics.total(counters -> counters.produceRecords)).isEqualTo(5);
    }
}
