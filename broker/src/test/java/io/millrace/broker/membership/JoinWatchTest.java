package io.millrace.broker.membership;

import org.junit.jupiter.api.Tag;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.cluster.MemberStatus;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.StartedActor;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

@Tag("slow")
class JoinWatchTest {
    private final ActorTestKit kit = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private final ManualTime time = ManualTime.get(kit.system());
    private final TestProbe<MemberStatus> seen = kit.createTestProbe();
    private final TestProbe<String> shutdown = kit.createTestProbe();
    private volatile MemberStatus status = MemberStatus.removed();
    private final ActorRef<?> watch = StartedActor.spawn(
            kit, JoinWatch.create(this::look, () -> shutdown.getRef().tell("restart")));

    private MemberStatus look() {
        MemberStatus found = status;
        seen.getRef().tell(found);
        return found;
    }

    private void looks(int times, MemberStatus found) {
        status = found;
        for (int i = 0; i < times; i++) {
            time.timePasses(JoinWatch.PATIENCE.dividedBy(10));
            seen.expectMessage(found);
        }
    }

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void admittedBrokerThatNeverBecomesUpRestarts() {
        looks(100, MemberStatus.removed()); // no cluster is found yet, which is not this watchdog's concern
        looks(5, MemberStatus.joining());
        looks(5, MemberStatus.weaklyUp());
        shutdown.expectNoMessage(Duration.ZERO);
        looks(1, MemberStatus.weaklyUp());
        shutdown.expectMessage("restart");
        shutdown.expectTerminated(watch);
    }

    @Test
    void watchdogStopsWhenBrokerIsUp() {
        looks(5, MemberStatus.joining());
        looks(1, MemberStatus.up());
        shutdown.expectTerminated(watch);
        shutdown.expectNoMessage(Duration.ZERO);
    }
}
