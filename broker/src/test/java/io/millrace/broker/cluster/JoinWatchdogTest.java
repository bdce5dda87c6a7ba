package io.millrace.broker.cluster;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.cluster.MemberStatus;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.StartedActor;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class JoinWatchdogTest {
    private final ActorTestKit kit = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private final ManualTime time = ManualTime.get(kit.system());
    private final TestProbe<MemberStatus> seen = kit.createTestProbe();
    private final TestProbe<String> shutdown = kit.createTestProbe();
    private volatile MemberStatus status = MemberStatus.removed();
    private final ActorRef<?> watchdog =
            StartedActor.spawn(kit, JoinWatchdog.create(this::currentStatus, () -> shutdown.getRef()
                    .tell("restart")));

    private MemberStatus currentStatus() {
        MemberStatus found = status;
        seen.getRef().tell(found);
        return found;
    }

    private void runChecks(int times, MemberStatus found) {
        status = found;
        for (int i = 0; i < times; i++) {
            time.timePasses(JoinWatchdog.JOIN_TIMEOUT.dividedBy(10));
            seen.expectMessage(found);
        }
    }

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void admittedBrokerThatNeverBecomesUpRestarts() {
        runChecks(100, MemberStatus.removed()); // no cluster is found yet, which is not this watchdog's concern
        runChecks(5, MemberStatus.joining());
        runChecks(5, MemberStatus.weaklyUp());
        shutdown.expectNoMessage(Duration.ZERO);
        runChecks(1, MemberStatus.weaklyUp());
        shutdown.expectMessage("restart");
        shutdown.expectTerminated(watchdog);
    }

    @Test
    void watchdogStopsWhenBrokerIsUp() {
        runChecks(5, MemberStatus.joining());
        runChecks(1, MemberStatus.up());
        shutdown.expectTerminated(watchdog);
        shutdown.expectNoMessage(Duration.ZERO);
    }
}
