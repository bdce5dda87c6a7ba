package io.millrace.broker.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.StartedActor;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class SingletonWatchdogTest {
    private final ActorTestKit kit = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private final ManualTime time = ManualTime.get(kit.system());
    private final TestProbe<String> checks = kit.createTestProbe();
    private final TestProbe<String> shutdown = kit.createTestProbe();
    private volatile List<String> expected = List.of();
    private volatile Set<String> running = Set.of();
    private final ActorRef<?> watchdog =
            StartedActor.spawn(kit, SingletonWatchdog.create(this::expected, this::isRunning, () -> shutdown.getRef()
                    .tell("restart")));

    /** Reads the result before notifying the test, which may then change it. The other callback does the same. */
    private List<String> expected() {
        List<String> result = expected;
        checks.getRef().tell("expected singletons");
        return result;
    }

    private CompletionStage<Boolean> isRunning(String path) {
        boolean result = running.contains(path);
        checks.getRef().tell(path);
        return CompletableFuture.completedFuture(result);
    }

    private void runChecks(int times) {
        for (int i = 0; i < times; i++) {
            time.timePasses(SingletonWatchdog.CHECK_INTERVAL);
            checks.expectMessage("expected singletons");
            expected.forEach(checks::expectMessage);
        }
    }

    private boolean isRunningAt(String path) {
        return SingletonWatchdog.isRunning(kit.system(), path)
                .toCompletableFuture()
                .join();
    }

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void oldestMemberRestartsWhenSingletonIsMissingForLong() {
        runChecks(SingletonWatchdog.MISSED_MAX); // not the oldest member, so no singletons are expected
        expected = List.of("controller", "coordinator");
        runChecks(SingletonWatchdog.MISSED_MAX - 1); // the takeover is in progress
        running = Set.of("controller", "coordinator");
        runChecks(1);
        running = Set.of("controller");
        runChecks(SingletonWatchdog.MISSED_MAX - 1);
        shutdown.expectNoMessage(Duration.ZERO);
        runChecks(1);
        shutdown.expectMessage("restart");
        shutdown.expectTerminated(watchdog);
    }

    @Test
    void onlyNonexistentActorCountsAsMissing() {
        String path = kit.spawn(Behaviors.ignore(), "here").path().toStringWithoutAddress();
        assertThat(isRunningAt(path)).isTrue();
        assertThat(isRunningAt(path + "/not")).isFalse();
    }
}
