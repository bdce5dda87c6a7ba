package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.testing.Await;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ClockMonitorTest {
    private static final Instant NOW = Instant.parse("2026-11-22T12:00:00Z");

    private final ActorTestKit kit = ActorTestKit.create(
            ConfigFactory.parseString("akka.actor.provider = local").withFallback(ManualTime.config()));
    private final ManualTime time = ManualTime.get(kit.system());
    private final ClusterClock clocks = aheadBy(Duration.ZERO);

    @AfterEach
    void shutDown() {
        kit.shutdownTestKit();
    }

    private static ClusterClock aheadBy(Duration ahead) {
        return new ClusterClock(NOW.plus(ahead)::toEpochMilli, () -> 0);
    }

    /**
     * Advances the clock until these differences are reported. The monitors  respond
     * asynchronously.
     */
    private void awaitDifferences(Map<Integer, Duration> expected) {
        Await.untilAsserted(() -> {
            Map<Integer, Duration> reported = clocks.differences();
            if (!reported.equals(expected)) {
                time.timePasses(ClockMonitor.POLL_INTERVAL);
            }
            assertThat(reported).isEqualTo(expected);
        });
    }

    @Test
    void reportsMinimumSkewAndForgetsUnresponsiveBrokers() {
        var own = kit.spawn(ClockMonitor.create(1, clocks));
        var close = kit.spawn(ClockMonitor.create(2, aheadBy(Duration.ofMillis(-1))));
        ActorRef<ClockMonitor.Command> ahead = kit.spawn(ClockMonitor.create(3, aheadBy(Duration.ofSeconds(3))));
        var behind = kit.spawn(ClockMonitor.create(4, aheadBy(Duration.ofSeconds(-3))));
        own.tell(new ClockMonitor.Listing(Set.of(close, ahead, behind)));

        Duration minimumSkew = Duration.ofSeconds(3).minusMillis(1);
        awaitDifferences(Map.of(2, Duration.ZERO, 3, minimumSkew, 4, minimumSkew));

        kit.stop(ahead);
        awaitDifferences(Map.of(2, Duration.ZERO, 4, minimumSkew));
    }

    @Test
    void messagesAreSerializable() {
        TestProbe<ClockMonitor.Command> probe = kit.createTestProbe(ClockMonitor.Command.class);
        kit.serializationTestKit().verifySerialization(new ClockMonitor.TimeRequest(-5, probe.getRef()), true);
        kit.serializationTestKit().verifySerialization(new ClockMonitor.TimeResponse(3, 1L << 41, -5), true);
    }
}
