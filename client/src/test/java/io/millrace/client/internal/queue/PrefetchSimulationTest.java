package io.millrace.client.internal.queue;

import static io.millrace.client.internal.queue.PrefetchSimulation.spareRetry;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.eventbus.EventBus;
import io.millrace.client.queue.QueueSettings;
import io.millrace.protocol.v1.ReceiveResponse;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the prefetch keeps fast applications busy, and that slow ones withhold no messages. */
class PrefetchSimulationTest {
    private static final QueueSettings BUS = EventBus.DEFAULT_QUEUE_SETTINGS;
    private static final Duration ROUND_TRIP = ofMillis(5);
    private static final int BACKLOG = 10_000_000;

    @ParameterizedTest
    @CsvSource({"8, 400, 2", "8, 800, 80", "1, 1000, 5", "1, 60000, 100", "100, 50000, 10", "4, 200000, 5"})
    void workersStayBusy(int workers, int jobMicros, int roundTripMillis) {
        Duration job = Duration.ofNanos(jobMicros * 1_000L);
        var simulation =
                new PrefetchSimulation(1, BUS.withWorkers(workers), job, ofMillis(roundTripMillis)).startWorkers();
        simulation.produce(BACKLOG);
        simulation.runFor(ofMillis(30L * roundTripMillis));

        Duration time = ofMillis(500).plus(job.multipliedBy(100));
        assertThat(simulation.runFor(time)).isGreaterThan(workers * time.dividedBy(job) * 92 / 100);
        assertThat(simulation.returned).isZero();
    }

    @Test
    void streamWithManySlowJobsInParallelStaysBusy() {
        var simulation = new PrefetchSimulation(1, QueueSettings.DEFAULT, ofMillis(200), ROUND_TRIP).startStream(500);
        simulation.produce(BACKLOG);
        simulation.runFor(ofSeconds(1));

        assertThat(simulation.runFor(ofSeconds(2))).isGreaterThan(4_700);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 10, 150})
    void hotKeyKeepsItsHandlerBusy(int jobMillis) {
        var simulation = new PrefetchSimulation(1, BUS, ofMillis(jobMillis), ROUND_TRIP).startWorkers();
        simulation.hasOneKey = true;
        simulation.produce(BACKLOG);
        simulation.runFor(ofSeconds(2));

        assertThat(simulation.runFor(ofMillis(2_000L * jobMillis))).isGreaterThan(1_940);
        assertThat(simulation.returned).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 8, 100})
    void slowWorkersNeverPrefetch(int workers) {
        var simulation = new PrefetchSimulation(1, BUS.withWorkers(workers), ofSeconds(1), ROUND_TRIP).startWorkers();
        simulation.produce(BACKLOG);

        assertThat(simulation.runFor(ofSeconds(20))).isGreaterThan(18L * workers);
        assertThat(simulation.heldMax).isEqualTo(workers);
        assertThat(simulation.returned).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void workersThatBecomeSlowReturnTheirPrefetchAndGetNoMore(boolean isIdleBefore) {
        var simulation = new PrefetchSimulation(1, BUS, ofMillis(1), ROUND_TRIP).startWorkers();
        simulation.produce(isIdleBefore ? 2_000 : BACKLOG);
        simulation.runFor(ofMillis(500));

        simulation.job = ofSeconds(5);
        simulation.produce(100);
        simulation.runFor(ofMillis(600));
        long returned = simulation.returned;
        assertThat(returned).isPositive();
        assertThat(simulation.leased).isEqualTo(BUS.workers());

        simulation.heldMax = 0;
        assertThat(simulation.runFor(ofSeconds(20))).isGreaterThan(20);
        assertThat(simulation.heldMax).isEqualTo(BUS.workers());
        assertThat(simulation.returned).isEqualTo(returned);
    }

    @ParameterizedTest
    @CsvSource({"1, 900", "500, 900", "50000, 18"})
    void loopThatPollsOnceASecondKeepsUp(int jobMicros, int messagesPerSecond) {
        Duration job = Duration.ofNanos(jobMicros * 1_000L);
        var simulation = new PrefetchSimulation(1, BUS.withPrefetch(1_000), job, ROUND_TRIP);
        simulation.startPolling(10, ofSeconds(1)).produce(BACKLOG);
        simulation.runFor(ofMillis(2_500));

        assertThat(simulation.runFor(ofSeconds(10))).isGreaterThan(10L * messagesPerSecond);
        assertThat(simulation.returned).isZero();
    }

    @Test
    void pollingLoopThatBecomesSlowKeepsOnlyItsNextBatch() {
        var simulation = new PrefetchSimulation(1, BUS.withPrefetch(1_000), Duration.ofNanos(1_000), ROUND_TRIP);
        simulation.startPolling(10, ofSeconds(1)).produce(BACKLOG);
        simulation.runFor(ofMillis(3_500));

        simulation.job = ofSeconds(5);
        simulation.runFor(ofMillis(1_200));
        assertThat(simulation.leased).isEqualTo(20);
    }

    @Test
    void loopThatStopsReceivingKeepsOnlyWhatItHasAskedFor() {
        var simulation = new PrefetchSimulation(1, QueueSettings.DEFAULT, Duration.ofNanos(1_000), ROUND_TRIP);
        simulation.startDraining(10, 2_000).produce(2_000);
        assertThat(simulation.runFor(ofSeconds(1))).isEqualTo(2_000);

        simulation.produce(BACKLOG);
        simulation.runFor(ofMillis(600));
        assertThat(simulation.leased).isEqualTo(10);
    }

    @Test
    void loopThatStopsPollingKeepsOnlyItsNextBatches() {
        var simulation = new PrefetchSimulation(1, QueueSettings.DEFAULT, Duration.ofNanos(1_000), ROUND_TRIP);
        simulation.startPolling(10, ofSeconds(1)).produce(BACKLOG);
        simulation.runFor(ofMillis(3_500));

        simulation.hasStoppedPolling = true;
        simulation.runFor(ofSeconds(8));
        assertThat(simulation.leased).isGreaterThan(100);
        simulation.runFor(ofSeconds(3));
        assertThat(simulation.leased).isEqualTo(20);
    }

    @Test
    void hotKeyOfANewConsumerNeedsFewRuns() {
        var simulation = new PrefetchSimulation(1, BUS, Duration.ofNanos(20_000), ofMillis(400)).startWorkers();
        simulation.hasOneKey = true;
        simulation.produce(800);

        assertThat(simulation.runFor(ofSeconds(4))).isEqualTo(800);
    }

    @Test
    void idleConsumerGetsTheNextBurstInOneRoundTrip() {
        var simulation = new PrefetchSimulation(1, BUS, Duration.ofNanos(20_000), ofMillis(20)).startWorkers();
        for (int i = 0; i < 1_000; i++) {
            simulation.produce(1);
            simulation.runFor(ofSeconds(1));
        }

        simulation.produce(500);
        assertThat(simulation.runFor(ofMillis(30))).isEqualTo(500);
    }

    @Test
    void handlersPrefetchNothingWithoutASpareRetry() {
        assertThat(heldMax(QueueSettings.DEFAULT, spareRetry(false))).isOne();
        assertThat(heldMax(BUS, spareRetry(false))).isEqualTo(BUS.workers());
    }

    @Test
    void streamPrefetchesNothingWithoutASpareRetry() {
        var simulation = new PrefetchSimulation(1, QueueSettings.DEFAULT, ofMillis(1), ROUND_TRIP, spareRetry(false));
        simulation.startStream(1).produce(BACKLOG);

        assertThat(simulation.runFor(ofMillis(500))).isPositive();
        assertThat(simulation.heldMax).isOne();
    }

    @Test
    void brokerThatDoesNotReportASpareRetryGetsNoPrefetch() {
        assertThat(heldMax(QueueSettings.DEFAULT, ReceiveResponse.getDefaultInstance()))
                .isOne();
    }

    @Test
    void explicitPrefetchNeedsNoSpareRetry() {
        assertThat(heldMax(QueueSettings.DEFAULT.withPrefetch(20), spareRetry(false)))
                .isEqualTo(21);
    }

    private static long heldMax(QueueSettings settings, ReceiveResponse firstResponse) {
        var simulation = new PrefetchSimulation(1, settings, ofMillis(1), ROUND_TRIP, firstResponse).startWorkers();
        simulation.produce(BACKLOG);
        simulation.runFor(ofMillis(500));
        return simulation.heldMax;
    }

    @Test
    void idleConsumerFollowsChangesOfTheSpareRetry() {
        var simulation = new PrefetchSimulation(1, QueueSettings.DEFAULT, ofMillis(1), ROUND_TRIP).startWorkers();
        simulation.produce(300);
        assertThat(simulation.runFor(ofSeconds(1))).isEqualTo(300);

        simulation.respond(spareRetry(false));
        simulation.runFor(ROUND_TRIP);
        simulation.heldMax = 0;
        simulation.produce(BACKLOG);
        simulation.runFor(ofMillis(500));
        assertThat(simulation.heldMax).isOne();

        simulation.respond(spareRetry(true));
        simulation.runFor(ofMillis(500));
        assertThat(simulation.heldMax).isGreaterThan(50);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 20})
    void settingLimitsThePrefetch(int prefetch) {
        var simulation = new PrefetchSimulation(
                        1, QueueSettings.DEFAULT.withPrefetch(prefetch), ofMillis(1), ROUND_TRIP)
                .startWorkers();
        simulation.produce(BACKLOG);
        simulation.runFor(ofMillis(500));

        assertThat(simulation.heldMax).isEqualTo(prefetch + 1);
    }
}
