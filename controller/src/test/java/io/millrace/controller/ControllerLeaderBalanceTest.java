package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.assertj.core.api.Assertions.within;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LoadUpdate;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.partition.replica.api.PartitionCommand.TransferLeadership;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.testing.Await;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests leader balancing by a controller on broker 1. The cluster has three brokers and one topic with six partitions,
 * two preferred on each broker. A probe stands in for the replicas, and the test controls the clock.
 */
class ControllerLeaderBalanceTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ManualTime.config().withFallback(ConfigFactory.load("application-test")));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final Duration CYCLE = Duration.ofSeconds(10);
    private static final Duration SETTLE = Duration.ofSeconds(30);
    private static final List<List<Integer>> ASSIGNMENT = List.of(
            List.of(1, 2, 3), List.of(2, 3, 1), List.of(3, 1, 2), List.of(1, 3, 2), List.of(2, 1, 3), List.of(3, 2, 1));

    private record TransferRequest(ReplicaId replica, TransferLeadership message) {
        void succeed() {
            message.replyTo()
                    .tell(new PartitionReply.LeadershipTransferred(
                            message.requestId(), message.target().orElseThrow()));
        }

        void reject(TransferFailure reason) {
            message.replyTo().tell(new PartitionReply.TransferFailed(message.requestId(), reason));
        }
    }

    private static final class ManualClock extends Clock {
        private volatile Instant now = Instant.parse("2026-01-02T03:04:05Z");

        @Override
        public ZoneId getZone() {
            return ZoneOffset.UTC;
        }

        @Override
        public Clock withZone(ZoneId zone) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Instant instant() {
            return now;
        }
    }

    private final class ProbeRouter implements PeerRouter {
        @Override
        public boolean send(ReplicaId to, ReplicaMessage message) {
            replicas.getRef().tell(new TransferRequest(to, (TransferLeadership) message));
            return true;
        }

        @Override
        public boolean isReachable(int brokerId) {
            return true;
        }
    }

    private final TestProbe<ReplicaMessage> metadata = KIT.createTestProbe();
    private final TestProbe<TransferRequest> replicas = KIT.createTestProbe();
    private final TestProbe<ControllerReply> replies = KIT.createTestProbe();
    private final MetadataView view = new MetadataView();
    private final BrokerLiveness liveness = new BrokerLiveness();
    private final ManualClock clock = new ManualClock();
    private final ActorRef<ControllerCommand> controller = KIT.spawn(Controller.create(
            1,
            metadata.getRef()::tell,
            new ProbeRouter(),
            view,
            liveness,
            Samples.configuration(() -> ControllerSettings.DEFAULT.withCycle(
                    CYCLE, Optional.of(new BalancerSettings(0.15, 2, SETTLE.toMillis(), 300_000, 15_000)))),
            () -> "c",
            (grant, security) -> true,
            clock));
    private long topicId;

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @BeforeEach
    void activate() {
        liveness.publish(Samples.live(1, 2, 3));
        ClusterMetadata cluster = Samples.apply(
                Samples.cluster(1, 2, 3), Samples.createTopic(1, "orders", 3, ASSIGNMENT, new TreeMap<>()));
        topicId = cluster.topic("orders").orElseThrow().id();
        view.publish(new MetadataView.State(cluster, true, Optional.empty()));
        MetadataReplica.Propose claim = metadata.expectMessageClass(MetadataReplica.Propose.class);
        claim.replyTo().tell(new ProposalOutcome.Applied(claim.requestId(), 1, new MetadataResult.Claimed(1, "c")));
        assertThat(describe().phase()).isEqualTo("ACTIVE");
    }

    @AfterEach
    void stopController() {
        KIT.stop(controller);
    }

    private ControllerReply.Description describe() {
        controller.tell(new ControllerCommand.DescribeController(replies.getRef()));
        return replies.expectMessageClass(ControllerReply.Description.class);
    }

    private void advance(Duration time) {
        clock.now = clock.now.plus(time);
        var unused = describe(); // waits until earlier messages are processed
        TIME.timePasses(time);
        unused = describe();
    }

    /** Sends a load report from every broker. The arguments are the leaders of the partitions, in order. */
    private void reportLeaders(Integer... leaders) {
        for (int broker = 1; broker <= 3; broker++) {
            int own = broker;
            List<PartitionLoad> led = IntStream.range(0, leaders.length)
                    .filter(partition -> leaders[partition] == own)
                    .mapToObj(partition -> new PartitionLoad(partition, 1_000, 0, 0, 0, 0))
                    .toList();
            BrokerLoad load = new BrokerLoad(broker, false, List.of(new TopicLoad(topicId, led)));
            controller.tell(new ControllerCommand.UpdateLoad(
                    new LoadUpdate(0, true, load, List.of()),
                    TestInbox.<ControllerReply>create().getRef()));
        }
    }

    /** Runs a cycle in a settled cluster where broker 2 leads nothing after a restart. */
    private void runCycleWhileUnbalanced() {
        advance(CYCLE); // the controller sees the live brokers
        advance(SETTLE);
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(CYCLE);
    }

    private TransferRequest next() {
        return replicas.receiveMessage();
    }

    /** Advances the clock until the next request arrives, because the retry timer may not be set yet. */
    private TransferRequest awaitRetry() {
        return Await.untilReturned(() -> {
            TIME.timePasses(Duration.ofMillis(100));
            return replicas.receiveMessage(Duration.ofSeconds(1));
        });
    }

    // Automatic balancing

    @Test
    void leadershipReturnsToARestartedBrokerAndTheReasonIsLogged() {
        advance(CYCLE);
        assertThat(describe().leaderBalance()).isEqualTo("blocked: a broker joined or left recently");
        advance(SETTLE);
        replicas.expectNoMessage(Duration.ZERO);
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(CYCLE);

        List<TransferRequest> both = Stream.of(next(), next()) // sent by two actors, so in any order
                .sorted(Comparator.comparingInt(request -> request.replica().partition()))
                .toList();
        TransferRequest first = both.get(0);
        TransferRequest second = both.get(1);
        assertThat(first.replica()).isEqualTo(new ReplicaId("orders", topicId, 1, 1));
        assertThat(second.replica()).isEqualTo(new ReplicaId("orders", topicId, 4, 3));
        assertThat(first.message().target()).hasValue(2);
        assertThat(describe().leaderBalance()).isEqualTo("transferring 2 leaders");
        first.succeed();
        second.reject(TransferFailure.UNREACHABLE);
        Await.untilAsserted(() -> assertThat(describe().decisions())
                .extracting(ControllerReply.Decision::request, ControllerReply.Decision::outcome)
                .containsExactlyInAnyOrder(
                        tuple(
                                "transfer leadership of orders-1 from broker 1 to broker 2: "
                                        + "broker 1 is at 150% of the mean load, broker 2 at 0% (preferred leader)",
                                "done"),
                        tuple(
                                "transfer leadership of orders-4 from broker 3 to broker 2: "
                                        + "broker 3 is at 150% of the mean load, broker 2 at 50% (preferred leader)",
                                "broker 2: it cannot be reached")));

        advance(CYCLE);
        reportLeaders(1, 2, 3, 1, 3, 3);
        advance(CYCLE);
        // The failed partition is in its cooldown, so another one is chosen even though broker 2 is not its preferred
        // leader.
        assertThat(next().replica().partition()).isIn(2, 5);
    }

    @Test
    void cycleWaitsForTheTransfersOfThePreviousOne() {
        runCycleWhileUnbalanced();
        TransferRequest first = next();
        TransferRequest second = next();
        advance(CYCLE.dividedBy(2));
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(CYCLE.dividedBy(2).minusSeconds(1)); // stay below the transfer timeout
        replicas.expectNoMessage(Duration.ZERO);
        first.succeed();
        second.succeed();
        Await.untilAsserted(() -> assertThat(describe().decisions()).hasSize(2));
        advance(CYCLE);
        assertThat(describe().leaderBalance())
                .as("reports from before the transfers are ignored")
                .isEqualTo("blocked: broker 1 has not reported its load recently");
        reportLeaders(1, 2, 3, 1, 2, 3);
        advance(CYCLE);
        replicas.expectNoMessage(Duration.ZERO);
        assertThat(describe().leaderBalance()).isEqualTo("balanced");
    }

    @Test
    void onlyALastingImbalanceMovesLeaders() {
        advance(CYCLE);
        advance(SETTLE);
        for (int burst = 0; burst < 3; burst++) {
            runCycles(1, 1, 2, 3, 1, 2, 3);
            assertThat(describe().leaderBalance()).isEqualTo("balanced");
            runCycles(12, 1, 1, 3, 1, 3, 3);
            assertThat(describe().leaderBalance()).isEqualTo("waiting to see whether an imbalance lasts");
        }
        replicas.expectNoMessage(Duration.ZERO);

        runCycles(1, 1, 1, 3, 1, 3, 3);
        assertThat(next().message().target()).hasValue(2);
    }

    @Test
    void imbalanceAfterARestartWaitsOnlyForTheSettleTime() {
        advance(CYCLE);
        advance(SETTLE);
        runCycles(1, 1, 2, 3, 1, 2, 3);
        liveness.publish(Samples.live(1, 3));
        advance(CYCLE);
        liveness.publish(Samples.live(1, 2, 3));
        runCycleWhileUnbalanced();
        assertThat(next().message().target()).hasValue(2);
    }

    private void runCycles(int count, Integer... leaders) {
        for (int i = 0; i < count; i++) {
            reportLeaders(leaders);
            advance(CYCLE);
        }
    }

    @Test
    void brokerThatHasJustLeftPausesBalancing() {
        advance(CYCLE);
        advance(SETTLE);
        liveness.publish(Samples.live(1, 3));
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(CYCLE);
        assertThat(describe().leaderBalance()).isEqualTo("blocked: a broker joined or left recently");
        replicas.expectNoMessage(Duration.ZERO);
    }

    @Test
    void deposedControllerTransfersNothing() {
        advance(CYCLE);
        advance(SETTLE);
        view.publish(new MetadataView.State(
                Samples.apply(view.current(), new MetadataCommand.ClaimController(1, 2, "c")), true, Optional.empty()));
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(CYCLE);
        replicas.expectNoMessage(Duration.ZERO);
        assertThat(describe().phase()).isEqualTo("FENCED");
    }

    @Test
    void newControllerAsksForACompleteLoadUpdate() {
        LoadUpdate update = new LoadUpdate(7, false, new BrokerLoad(1, false, List.of()), List.of());
        controller.tell(new ControllerCommand.UpdateLoad(update, replies.getRef()));
        replies.expectMessageClass(ControllerReply.Failed.class);
    }

    // Operator requests

    private ControllerReply transfer(String topic, int partition, int broker) {
        controller.tell(new ControllerCommand.TransferLeader(topic, partition, broker, replies.getRef()));
        return replies.receiveMessage();
    }

    @Test
    void requestedTransferFollowsRedirectsToTheLeader() {
        controller.tell(new ControllerCommand.TransferLeader("orders", 3, 3, replies.getRef()));
        TransferRequest preferred = next();
        assertThat(preferred.replica().brokerId()).isEqualTo(1);
        preferred
                .message()
                .replyTo()
                .tell(new PartitionReply.NotLeader(preferred.message().requestId(), OptionalInt.of(2)));
        TransferRequest leader = next();
        assertThat(leader.replica().brokerId()).isEqualTo(2);
        leader.succeed();
        replies.expectMessage(new ControllerReply.LeaderTransferred("orders", 3, 3));
        assertThat(describe().decisions())
                .first()
                .satisfies(
                        decision -> assertThat(decision.request())
                                .isEqualTo(
                                        "transfer leadership of orders-3 from broker 1 to broker 3: requested by an administrator"));
    }

    @Test
    void transferToTheCurrentLeaderSucceeds() {
        controller.tell(new ControllerCommand.TransferLeader("orders", 3, 1, replies.getRef()));
        next().reject(TransferFailure.ALREADY_LEADER);
        replies.expectMessage(new ControllerReply.LeaderTransferred("orders", 3, 1));
    }

    @Test
    void invalidTransferIsRejectedWithItsReason() {
        assertThat(transfer("nothing", 0, 1))
                .isEqualTo(new ControllerReply.Failed(new TopicError.UnknownTopic("nothing")));
        assertThat(transfer("orders", 6, 1))
                .isEqualTo(new ControllerReply.Failed(new TopicError.UnknownPartition("orders", 6, 6)));
        assertThat(transfer("orders", 0, 9)).isEqualTo(new ControllerReply.Failed(new ClusterError.UnknownBroker(9)));
        controller.tell(new ControllerCommand.TransferLeader("orders", 0, 2, replies.getRef()));
        next().reject(TransferFailure.NOT_A_VOTER);
        replies.expectMessage(new ControllerReply.Failed(
                new ClusterError.LeaderNotTransferred("orders", 0, 2, TransferFailure.NOT_A_VOTER)));
    }

    /** This happens for a new topic, whose leader has not heard from all replicas yet. */
    @Test
    void laggingTargetIsRetriedUntilTheTimeout() {
        controller.tell(new ControllerCommand.TransferLeader("orders", 0, 2, replies.getRef()));
        next().reject(TransferFailure.BEHIND);
        TransferRequest again = awaitRetry();
        assertThat(again.replica().brokerId()).isEqualTo(1);
        again.succeed();
        replies.expectMessage(new ControllerReply.LeaderTransferred("orders", 0, 2));

        controller.tell(new ControllerCommand.TransferLeader("orders", 0, 2, replies.getRef()));
        next().reject(TransferFailure.BEHIND);
        awaitRetry().reject(TransferFailure.BEHIND);
        TIME.timePasses(Duration.ofSeconds(10));
        replies.expectMessage(new ControllerReply.Failed(
                new ClusterError.LeaderNotTransferred("orders", 0, 2, TransferFailure.BEHIND)));
    }

    @Test
    void transferTimesOutIfTheLeaderDoesNotRespond() {
        controller.tell(new ControllerCommand.TransferLeader("orders", 0, 2, replies.getRef()));
        var _ = next();
        TIME.timePasses(Duration.ofSeconds(10));
        replies.expectMessage(new ControllerReply.Failed(
                new RequestError.OutcomeUnknown("orders", OptionalInt.of(0), "the leader did not respond in time")));
    }

    @Test
    void rebalanceReturnsThePlanAndDryRunExecutesNothing() {
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(Duration.ofMillis(1));
        controller.tell(new ControllerCommand.RebalanceLeaders(true, replies.getRef()));
        ControllerReply.LeadersPlanned plan = replies.expectMessageClass(ControllerReply.LeadersPlanned.class);
        assertThat(plan.moves()).hasSize(2).allMatch(move -> move.to() == 2);
        assertThat(plan.loadAfter())
                .containsOnlyKeys(1, 2, 3)
                .allSatisfy((broker, relativeLoad) -> assertThat(relativeLoad).isCloseTo(1, within(1e-9)));
        replicas.expectNoMessage(Duration.ZERO);

        controller.tell(new ControllerCommand.RebalanceLeaders(false, replies.getRef()));
        replies.expectMessageClass(ControllerReply.LeadersPlanned.class);
        next().succeed();
        next().succeed();
        Await.untilAsserted(() -> assertThat(describe().decisions()).hasSize(2));
    }

    @Test
    void rebalanceIsRejectedWhileTransfersAreInProgress() {
        reportLeaders(1, 1, 3, 1, 3, 3);
        advance(Duration.ofMillis(1));
        controller.tell(new ControllerCommand.RebalanceLeaders(false, replies.getRef()));
        controller.tell(new ControllerCommand.RebalanceLeaders(false, replies.getRef()));

        assertThat(replies.expectMessageClass(ControllerReply.LeadersPlanned.class)
                        .moves())
                .hasSize(2);
        replies.expectMessage(new ControllerReply.Unavailable("leadership transfers are already in progress"));
        next().succeed();
        next().succeed();
        Await.untilAsserted(() -> assertThat(describe().decisions()).hasSize(2));
        replicas.expectNoMessage(Duration.ZERO);

        advance(Duration.ofMillis(1));
        reportLeaders(1, 2, 3, 1, 2, 3);
        controller.tell(new ControllerCommand.RebalanceLeaders(false, replies.getRef()));
        assertThat(replies.expectMessageClass(ControllerReply.LeadersPlanned.class)
                        .moves())
                .isEmpty();
    }
}
