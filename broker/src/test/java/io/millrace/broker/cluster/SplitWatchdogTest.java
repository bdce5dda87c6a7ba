package io.millrace.broker.cluster;

import static io.millrace.broker.cluster.SampleStatuses.bound;
import static io.millrace.broker.cluster.SampleStatuses.cluster;
import static io.millrace.broker.cluster.SampleStatuses.empty;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.storage.ClusterRecord;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class SplitWatchdogTest {
    private static final ClusterRecord OURS = cluster("ours", 10, Set.of(1, 2, 3), 1, 2, 3);

    private record Probe(int broker, CompletableFuture<Optional<BrokerStatus>> response) {}

    private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.parseString(
                    "akka.actor.provider = local, akka.actor.testkit.typed.single-expect-default = 60 s")
            .withFallback(ConfigFactory.load()));
    private final TestProbe<Probe> probes = kit.createTestProbe();
    private final TestProbe<String> rejoins = kit.createTestProbe();

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    private ActorRef<?> startWatchdog(BrokerStatus self, Set<Integer> connected) {
        return kit.spawn(SplitWatchdog.create(
                () -> self,
                connected::contains,
                (broker, http) -> {
                    Probe probe = new Probe(broker, new CompletableFuture<>());
                    probes.ref().tell(probe);
                    return probe.response();
                },
                () -> rejoins.ref().tell("rejoin")));
    }

    private void respond(BrokerStatus status) {
        Probe probe = probes.receiveMessage();
        assertThat(probe.broker()).isEqualTo(status.brokerId());
        probe.response().complete(Optional.of(status));
    }

    @Test
    void brokerRestartsOnlyForLargerSideOfItsOwnCluster() {
        ActorRef<?> watchdog = startWatchdog(bound(1, OURS, 1, 3), Set.of(3));

        respond(empty(2, 1));
        respond(bound(2, cluster("other", 10, Set.of(2), 2), 2, 4, 5));
        respond(bound(2, OURS, 2));
        respond(bound(2, OURS, 1, 2, 3));
        Probe last = probes.receiveMessage();
        rejoins.expectNoMessage(Duration.ZERO);

        last.response().complete(Optional.of(bound(2, OURS, 2, 3)));
        rejoins.expectMessage("rejoin");
        rejoins.expectTerminated(watchdog);
    }

    @Test
    void memberIsProbedAsSoonAsItsConnectionCloses() {
        startWatchdog(bound(1, OURS, 1, 2, 3), Set.of(2));

        assertThat(probes.receiveMessage().broker()).isEqualTo(3);
    }

    @Test
    void exactlyOneOfTwoSidesMustRejoin() {
        Set<Integer> one = Set.of(1);
        Set<Integer> two = Set.of(2);
        Set<Integer> both = Set.of(2, 3);
        assertThat(SplitWatchdog.isGreater(both, one)).isTrue();
        assertThat(SplitWatchdog.isGreater(one, both)).isFalse();
        assertThat(SplitWatchdog.isGreater(one, two)).isTrue();
        assertThat(SplitWatchdog.isGreater(two, one)).isFalse();
        assertThat(SplitWatchdog.isGreater(Set.of(1, 2), Set.of(1, 3)))
                .as("1 has removed broker 3, which does not know it yet")
                .isTrue();
        assertThat(SplitWatchdog.isGreater(one, Set.of(1, 2, 3)))
                .as("1 has removed both")
                .isFalse();
        assertThat(SplitWatchdog.isGreater(Set.of(), one)).isFalse();
        assertThat(SplitWatchdog.isGreater(one, Set.of())).isFalse();
    }
}
