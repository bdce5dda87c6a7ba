package io.millrace.broker.membership;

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

class SingletonWatchTest {
    private final ActorTestKit kit = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private final ManualTime time = ManualTime.get(kit.system());
    private final TestProbe<String> looked = kit.createTestProbe();
    private final TestProbe<String> shutdown = kit.createTestProbe();
    private volatile List<String> expected = List.of();
    private volatile Set<String> running = Set.of();
    private final ActorRef<?> watch =
            StartedActor.spawn(kit, SingletonWatch.create(this::expected, this::runs, () -> shutdown.getRef()
                    .tell("restart")));

    /** Reads the result before notifying the test, which may then change it. The other callback does the same. */
    private List<String> expected() {
        List<String> answer = expected;
        looked.getRef().tell("expected singletons");
        return answer;
    }

    private CompletionStage<Boolean> runs(String path) {
        boolean answer = running.contains(path);
        looked.getRef().tell(path);
        return CompletableFuture.completedFuture(answer);
    }

    private void looks(int times) {
        for (int i = 0; i < times; i++) {
            time.timePasses(SingletonWatch.LOOKS_EVERY);
            looked.expectMessage("expected singletons");
            expected.forEach(looked::expectMessage);
        }
    }

    private boolean runsThere(String path) {
        return SingletonWatch.runs(kit.system(), path).toCompletableFuture().join();
    }

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void oldestMemberRestartsWhenSingletonIsMissingForLong() {
        looks(SingletonWatch.MISSED_MAX); // not the oldest member, so no singletons are expected
        expected = List.of("controller", "coordinator");
        looks(SingletonWatch.MISSED_MAX - 1); // the takeover is in progress
        running = Set.of("controller", "coordinator");
        looks(1);
        running = Set.of("controller");
        looks(SingletonWatch.MISSED_MAX - 1);
        shutdown.expectNoMessage(Duration.ZERO);
        looks(1);
        shutdown.expectMessage("restart");
        shutdown.expectTerminated(watch);
    }

    @Test
    void onlyNonexistentActorCountsAsMissing() {
        String path = kit.spawn(Behaviors.ignore(), "here").path().toStringWithoutAddress();
        assertThat(runsThere(path)).isTrue();
        assertThat(runsThere(path + "/not")).isFalse();
    }
}
