package io.millrace.controller;

import static io.millrace.controller.Samples.broker;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.Grant;
import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LoadUpdate;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.controller.config.BrokerConfiguration;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.Applied;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a controller on broker 1 against a scripted metadata group. */
@Tag("slow")
class ControllerTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ManualTime.config().withFallback(ConfigFactory.load("application-test")));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final ControllerSettings SETTINGS = new ControllerSettings(
            100,
            3,
            Duration.ofSeconds(60),
            SECOND,
            Duration.ofSeconds(4),
            Duration.ofSeconds(5),
            Duration.ofSeconds(30),
            4,
            Duration.ofSeconds(10),
            Optional.empty(),
            new ControllerSettings.ReassignmentSettings(SECOND, 2, 0, Duration.ofSeconds(10), false, 3));

    private volatile ControllerSettings settings = SETTINGS;
    private final BrokerConfiguration configuration = Samples.configuration(() -> settings);
    private volatile Instant now = NOW;
    private final Clock clock = new Clock() {
        @Override
        public ZoneId getZone() {
            return ZoneOffset.UTC;
        }

        @Override
        public Clock withZone(ZoneId zone) {
            return this;
        }

        @Override
        public Instant instant() {
            return now;
        }
    };

    private final TestProbe<ReplicaMessage> metadata = KIT.createTestProbe();
    private final TestProbe<ControllerReply> replies = KIT.createTestProbe();
    private final MetadataView view = new MetadataView();
    private final BrokerLiveness liveness = new BrokerLiveness();

    /** The committed metadata. {@link #view} may lag behind it. */
    private ClusterMetadata committed = ClusterMetadata.EMPTY;

    private final ActorRef<ControllerCommand> controller = KIT.spawn(Controller.create(
            1,
            metadata.getRef()::tell,
            NoReplicas.INSTANCE,
            view,
            liveness,
            configuration,
            () -> "c",
            (grant, security) -> grant.operations().isEmpty(),
            clock));

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    /** Keeps the controller's timers from firing in the next test. */
    @AfterEach
    void stopController() {
        KIT.stop(controller);
    }

    // Claiming an epoch

    @Test
    void claimsAnEpochOnStartup() {
        assertThat(nextProposal().command()).isEqualTo(new MetadataCommand.ClaimController(0, 1, "c"));
    }

    @Test
    void claimIsRetriedWithBackoffWithoutAMetadataLeader() {
        for (Duration delay :
                new Duration[] {SECOND, SECOND.multipliedBy(2), SECOND.multipliedBy(4), SECOND.multipliedBy(4)}) {
            MetadataReplica.Propose claim = nextProposal();
            assertThat(claim.command()).isInstanceOf(MetadataCommand.ClaimController.class);
            claim.replyTo().tell(new ProposalOutcome.NoLeader(claim.requestId()));
            awaitHandled();
            TIME.expectNoMessageFor(delay.minusMillis(1), metadata);
            advance(Duration.ofMillis(1));
        }
        nextProposal();
    }

    @Test
    void claimWithoutAResponseIsRetried() {
        MetadataReplica.Propose lost = nextProposal();
        advance(SETTINGS.claimTimeout());
        advance(SECOND);
        MetadataReplica.Propose again = nextProposal();

        // A late response to the first claim is ignored.
        lost.replyTo().tell(new ProposalOutcome.NoLeader(lost.requestId()));
        commit(again);
        assertThat(describe().phase()).isEqualTo("ACTIVE");
    }

    @Test
    void staleClaimIsRetriedForTheNextEpoch() {
        MetadataReplica.Propose stale = nextProposal();
        commit(new MetadataCommand.ClaimController(0, 2, "c"));
        // the local view lacks that claim
        view.publish(new MetadataView.State(ClusterMetadata.EMPTY, false, Optional.empty()));
        commit(stale);
        advance(SECOND);

        MetadataReplica.Propose again = nextProposal();
        assertThat(again.command()).isEqualTo(new MetadataCommand.ClaimController(1, 1, "c"));
        commit(again);
        assertThat(describe().epoch()).isEqualTo(2);
    }

    @Test
    void requestOfAClientIsDecidedOnlyIfItsGrantStillHolds() {
        activate(1, 2, 3);
        var create = TestCommands.createTopic("orders", 2, 1, List.of(), Map.of(), 10_000, replies.getRef());
        Principal user = Principal.user("ann");
        Grant lost = new Grant(user, "10.0.0.1", true, List.of(Operation.CREATE), Resource.topic("orders"));

        controller.tell(new ControllerCommand.OnBehalfOf(lost, create));
        replies.expectMessage(new ControllerReply.Failed(new SecurityError.NotAuthorized("CREATE", "TOPIC", "orders")));
        metadata.expectNoMessage();

        Grant valid = new Grant(user, "10.0.0.1", true, List.of(), Resource.topic("orders"));
        controller.tell(new ControllerCommand.OnBehalfOf(valid, create));
        commit(nextProposal());
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
    }

    @Test
    void requestsWaitUntilTheControllerIsActive() {
        create("orders", 10_000);
        MetadataReplica.Propose claim = nextProposal();
        awaitHandled();
        metadata.expectNoMessage();

        commit(claim);
        register(2);
        assertThat(replies.expectMessageClass(ControllerReply.Unavailable.class).problem())
                .contains("too many brokers are unreachable");
    }

    @Test
    void becomesActiveOnlyOnceItsClaimIsAppliedLocally() {
        create("orders", 10_000);
        MetadataReplica.Propose claim = nextProposal();
        commitElsewhere(claim);
        awaitHandled();
        replies.expectNoMessage();

        publish();
        replies.expectMessageClass(ControllerReply.Unavailable.class);
    }

    @Test
    void requestThatTimesOutInTheQueueIsNotExecuted() {
        create("orders", 2_000);
        advance(Duration.ofSeconds(2));

        replies.expectMessageClass(ControllerReply.Unavailable.class);
        commit(nextClaim());
        metadata.expectNoMessage();
    }

    @Test
    void requestsBeyondTheQueueLimitAreRejectedImmediately() {
        for (int i = 0; i < SETTINGS.requestsWaitingMax(); i++) {
            create("topic" + i, 10_000);
        }
        awaitHandled();
        replies.expectNoMessage();
        create("one-more", 10_000);

        replies.expectMessageClass(ControllerReply.Unavailable.class);
    }

    // Active controller

    @Test
    void topicCreationIsAcknowledgedOnCommit() {
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose proposal = nextProposal();
        awaitHandled();
        replies.expectNoMessage();

        commit(proposal);
        TopicMetadata topic = committed.topic("orders").orElseThrow();
        replies.expectMessage(new ControllerReply.TopicCreated(topic, committed.appliedIndex()));
        assertThat(topic.partitionCount()).isEqualTo(2);
    }

    @Test
    void findRequestRepliesOnlyIfTheRequestIsNotPending() {
        TestProbe<ControllerReply> other = KIT.createTestProbe();
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose proposal = nextProposal();
        // queued behind the first request
        controller.tell(new ControllerCommand.DeleteTopic("orders", 0, 10_000, other.getRef()));
        controller.tell(new ControllerCommand.FindRequest(replies.getRef(), replies.getRef()));
        controller.tell(new ControllerCommand.FindRequest(other.getRef(), other.getRef()));
        awaitHandled();
        replies.expectNoMessage();
        other.expectNoMessage();

        commit(proposal);
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
        controller.tell(new ControllerCommand.FindRequest(replies.getRef(), replies.getRef()));
        replies.expectMessageClass(ControllerReply.NoSuchRequest.class);
    }

    @Test
    void placementUsesTheReportedLoad() {
        activate(1, 2, 3);
        awaitHandled();
        commit(Samples.createTopic(1, "busy", 1, List.of(List.of(1), List.of(2), List.of(3))));
        long busy = committed.topic("busy").orElseThrow().id();
        BrokerLoad load = new BrokerLoad(
                1, false, List.of(new TopicLoad(busy, List.of(new PartitionLoad(0, 0, 0, 50_000_000, 0, 0)))));
        controller.tell(new ControllerCommand.UpdateLoad(
                new LoadUpdate(0, true, load, List.of()),
                TestInbox.<ControllerReply>create().getRef()));
        create("orders", 10_000);

        assertThat(((MetadataCommand.CreateTopic) nextProposal().command()).assignment())
                .containsExactly(List.of(2), List.of(3));
    }

    @Test
    void onlyOneOfTwoConcurrentCreationsSucceeds() {
        activate(1, 2, 3);
        create("orders", 10_000);
        create("orders", 10_000);
        commit(nextProposal());

        replies.expectMessageClass(ControllerReply.TopicCreated.class);
        replies.expectMessage(new ControllerReply.Failed(new TopicError.TopicAlreadyExists("orders")));
        metadata.expectNoMessage();
    }

    @Test
    void nextDecisionWaitsUntilThePreviousOneIsAppliedLocally() {
        activate(1, 2, 3);
        create("first", 10_000);
        commitElsewhere(nextProposal());
        create("second", 10_000);
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
        awaitHandled();
        metadata.expectNoMessage();

        publish();
        commit(nextProposal());
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
    }

    @Test
    void changesOfDifferentTopicsAreInFlightTogetherAndPlacedEvenly() {
        activate(1, 2, 3);
        List.of("a", "b", "c").forEach(topic -> create(topic, 10_000));

        List.of(nextProposal(), nextProposal(), nextProposal()).forEach(this::commit);

        assertThat(replies.receiveSeveralMessages(3)).hasOnlyElementsOfType(ControllerReply.TopicCreated.class);
        assertThat(List.of(1, 2, 3)).allMatch(broker -> committed.replicasOn(broker) == 2);
    }

    @Test
    void otherChangesNeitherJoinARoundNorAreOvertaken() {
        activate(1, 2, 3);
        create("a", 10_000);
        register(4);
        create("b", 10_000);

        for (Class<?> type : List.of(MetadataCommand.CreateTopic.class, MetadataCommand.RegisterBroker.class)) {
            MetadataReplica.Propose only = nextProposal();
            assertThat(only.command()).isInstanceOf(type);
            awaitHandled();
            metadata.expectNoMessage();
            commit(only);
        }
        assertThat(nextProposal().command()).isInstanceOf(MetadataCommand.CreateTopic.class);
    }

    @Test
    void creationsInFlightCountAgainstTheirOwnersShare() {
        activate(1, 2, 3);
        var share = new PartitionAllowance("User:ann", 3);
        for (String topic : List.of("a", "b")) {
            controller.tell(new ControllerCommand.CreateTopic(
                    topic, 2, 1, List.of(), Map.of(), share, false, 10_000, replies.getRef()));
        }

        replies.expectMessage(new ControllerReply.Failed(new TopicError.InvalidPartitions(2, 1)));
    }

    @Test
    void timeoutOfOneProposalDoesNotFenceTheRestOfItsRound() {
        activate(1, 2, 3);
        create("impatient", 500);
        create("patient", 10_000);
        MetadataReplica.Propose late = nextProposal();
        MetadataReplica.Propose other = nextProposal();

        advance(SECOND);
        replies.expectMessage(new ControllerReply.OutcomeUnknown());
        create("next", 10_000);
        awaitHandled();
        metadata.expectNoMessage();
        commit(other);
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
        commit(nextClaim());
        commit(late);
        commit(nextProposal());

        assertThat(committed.topics()).containsOnlyKeys("patient", "next");
        assertThat(describe().phase()).isEqualTo("ACTIVE");
    }

    @Test
    void roundWithoutAMetadataLeaderIsRepeatedAfterOneBackoff() {
        activate(1, 2, 3);
        List.of("a", "b", "c").forEach(topic -> create(topic, 10_000));
        List.of(nextProposal(), nextProposal(), nextProposal())
                .forEach(refused -> refused.replyTo().tell(new ProposalOutcome.NoLeader(refused.requestId())));

        advance(SECOND);
        List.of(nextProposal(), nextProposal(), nextProposal()).forEach(this::commit);

        assertThat(committed.topics()).containsOnlyKeys("a", "b", "c");
    }

    @Test
    void topicIsDeleted() {
        activate(1);
        create("orders", 10_000);
        commit(nextProposal());
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
        controller.tell(new ControllerCommand.DeleteTopic("orders", 0, 10_000, replies.getRef()));
        commit(nextProposal());

        assertThat(replies.expectMessageClass(ControllerReply.TopicDeleted.class)
                        .name())
                .isEqualTo("orders");
        assertThat(committed.topics()).isEmpty();
    }

    @Test
    void rejectedProposalIsRetriedUntilTheRequestTimesOut() {
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose proposal = nextProposal();
        proposal.replyTo().tell(new ProposalOutcome.NoLeader(proposal.requestId()));
        advance(SECOND);
        proposal = nextProposal();
        proposal.replyTo().tell(new ProposalOutcome.Overloaded(proposal.requestId(), 1));
        advance(SECOND.multipliedBy(2));
        commit(nextProposal());

        replies.expectMessageClass(ControllerReply.TopicCreated.class);
    }

    @Test
    void requestThatWasNeverAppendedFailsAsUnavailable() {
        activate(1, 2, 3);
        create("orders", 500);
        MetadataReplica.Propose proposal = nextProposal();
        proposal.replyTo().tell(new ProposalOutcome.NoLeader(proposal.requestId()));
        advance(SECOND);

        replies.expectMessageClass(ControllerReply.Unavailable.class);
        metadata.expectNoMessage();
    }

    @Test
    void proposalTimeoutHasAnUnknownOutcome() {
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose proposal = nextProposal();
        advance(Duration.ofSeconds(10));
        replies.expectMessage(new ControllerReply.OutcomeUnknown());

        // The command commits after all. The caller has already received its reply.
        commit(proposal);
        commit(nextClaim());
        create("orders", 10_000);
        replies.expectMessage(new ControllerReply.Failed(new TopicError.TopicAlreadyExists("orders")));
    }

    /** Otherwise a request to add one partition would add one for each attempt. */
    @Test
    void newClaimFencesAProposalWithAnUnknownOutcome() {
        activate(1, 2, 3);
        create("orders", 10_000);
        commit(nextProposal());
        replies.expectMessageClass(ControllerReply.TopicCreated.class);
        growOrders();
        MetadataReplica.Propose late = nextProposal();
        late.replyTo().tell(new ProposalOutcome.OutcomeUnknown(late.requestId()));
        replies.expectMessage(new ControllerReply.OutcomeUnknown());
        growOrders();
        commit(nextClaim());
        commit(late.command());
        commit(nextProposal());
        assertThat(replies.expectMessageClass(ControllerReply.TopicAltered.class)
                        .topic()
                        .partitionCount())
                .isEqualTo(3);
        assertThat(describe().epoch()).isEqualTo(2);
    }

    private void growOrders() {
        controller.tell(TestCommands.alterTopic("orders", Map.of(), List.of(), 3, List.of(), 10_000, replies.getRef()));
    }

    @Test
    void reclaimDoesNotDeposeANewerController() {
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose lost = nextProposal();
        committed = committed
                .apply(committed.appliedIndex() + 1, new MetadataCommand.ClaimController(1, 2, "c"))
                .next();
        lost.replyTo().tell(new ProposalOutcome.OutcomeUnknown(lost.requestId()));
        commitElsewhere(nextClaim());
        awaitHandled();
        publish();
        advance(SECOND);
        assertThat(describe().phase()).isEqualTo("FENCED");
        metadata.expectNoMessage();
    }

    @Test
    void outcomeIsUnknownWhenTheMetadataLeaderIsLost() {
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose proposal = nextProposal();
        proposal.replyTo().tell(new ProposalOutcome.OutcomeUnknown(proposal.requestId()));

        replies.expectMessage(new ControllerReply.OutcomeUnknown());
    }

    @Test
    void metadataReplicaFailureIsReportedToTheCaller() {
        activate(1, 2, 3);
        create("orders", 10_000);
        MetadataReplica.Propose proposal = nextProposal();
        proposal.replyTo().tell(new ProposalOutcome.ReplicaFailed(proposal.requestId(), "fsync failed"));

        assertThat(replies.expectMessageClass(ControllerReply.Unavailable.class).problem())
                .contains("fsync failed");
    }

    // Stepping down

    @Test
    void controllerStepsDownWhenItSeesANewerEpoch() {
        activate(1, 2, 3);
        create("orders", 10_000);
        growOrders();
        MetadataReplica.Propose proposal = nextProposal();
        commit(new MetadataCommand.ClaimController(1, 2, "c"));

        replies.expectMessage(new ControllerReply.OutcomeUnknown());
        replies.expectMessageClass(ControllerReply.Unavailable.class);
        assertThat(describe().phase()).isEqualTo("FENCED");
        commit(proposal);
        assertThat(committed.topics()).isEmpty();
    }

    @Test
    void controllerStepsDownOnAStaleResultBeforeItsViewCatchesUp() {
        activate(1, 2, 3);
        committed = committed
                .apply(committed.appliedIndex() + 1, new MetadataCommand.ClaimController(1, 2, "c"))
                .next();
        create("orders", 10_000);
        commitElsewhere(nextProposal());

        replies.expectMessageClass(ControllerReply.Unavailable.class);
        create("orders", 10_000);
        replies.expectMessageClass(ControllerReply.Unavailable.class);
        metadata.expectNoMessage();
    }

    @Test
    void deposedControllerClaimsAgainAfterThePause() {
        activate(1, 2, 3);
        commit(new MetadataCommand.ClaimController(1, 2, "c"));
        assertThat(describe().phase()).isEqualTo("FENCED");
        TIME.expectNoMessageFor(SETTINGS.deposedPause().minusMillis(1), metadata);
        advance(Duration.ofMillis(1));

        commit(nextProposal());
        assertThat(describe().phase()).isEqualTo("ACTIVE");
        assertThat(describe().epoch()).isEqualTo(3);
    }

    @Test
    void stoppingRepliesToAllPendingRequests() {
        activate(1, 2, 3);
        create("orders", 10_000);
        growOrders();
        nextProposal();
        controller.tell(ControllerCommand.Stop.INSTANCE);

        replies.expectMessage(new ControllerReply.OutcomeUnknown());
        replies.expectMessageClass(ControllerReply.Unavailable.class);
        replies.expectTerminated(controller);
    }

    // Reassignments

    /** Activates the controller with brokers 1, 2 and 3, and creates three partitions on brokers 1 and 2. */
    private void activateWithOrders() {
        activate(1, 2, 3);
        awaitHandled();
        commit(Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2), List.of(1, 2), List.of(2, 1))));
    }

    private void drain(int broker) {
        controller.tell(
                new ControllerCommand.SetBrokerState(broker, BrokerState.DRAINING, false, 10_000, replies.getRef()));
    }

    private MetadataCommand.ReassignPartitions reassignmentsOf(MetadataReplica.Propose proposal) {
        return (MetadataCommand.ReassignPartitions) proposal.command();
    }

    /** Reports a completed reassignment, as the partition's leader would. */
    private void reportReassigned(int partition) {
        TopicMetadata orders = committed.topic("orders").orElseThrow();
        controller.tell(new ControllerCommand.CompleteReassignments(
                List.of(new MetadataCommand.PartitionReassigned(
                        "orders",
                        orders.id(),
                        partition,
                        orders.reassignment(partition).orElseThrow().index())),
                10_000,
                replies.getRef()));
    }

    private void advanceSeconds(int seconds) {
        for (int i = 0; i < seconds; i++) {
            now = now.plus(SECOND);
            advance(SECOND);
            awaitHandled();
        }
    }

    @Test
    void drainReassignsAFewPartitionsAtATimeUntilTheBrokerIsEmpty() {
        activateWithOrders();
        drain(2);
        commit(nextProposal());
        assertThat(replies.expectMessageClass(ControllerReply.ReassignmentsPlanned.class)
                        .moves())
                .hasSize(3);

        MetadataReplica.Propose first = nextProposal();
        assertThat(reassignmentsOf(first).partitions()).hasSize(2);
        commit(first);
        awaitHandled();
        metadata.expectNoMessage();

        for (int partition : new int[] {1, 0}) {
            reportReassigned(partition);
            commit(nextProposal());
            replies.expectMessageClass(ControllerReply.Changed.class);
            if (partition == 1) {
                commit(nextProposal()); // the third reassignment starts once the first has completed
            }
        }
        reportReassigned(2);
        commit(nextProposal());
        replies.expectMessageClass(ControllerReply.Changed.class);
        assertThat(committed.replicasOn(2)).isZero();
        advanceSeconds(3);
        metadata.expectNoMessage();
        assertThat(describe().decisions())
                .anySatisfy(decision -> assertThat(decision.request()).contains("broker 2 is draining"));
    }

    @Test
    void raisedReassignmentLimitAppliesAtTheNextCheck() {
        activateWithOrders();
        commit(new MetadataCommand.SetBrokerState(1, 2, BrokerState.DRAINING));
        awaitHandled();
        advanceSeconds(1);
        MetadataReplica.Propose first = nextProposal();
        assertThat(reassignmentsOf(first).partitions()).hasSize(2);
        commit(first);
        awaitHandled();
        advanceSeconds(1);
        metadata.expectNoMessage();

        settings = SETTINGS.withReassignments(
                new ControllerSettings.ReassignmentSettings(SECOND, 3, 0, Duration.ofSeconds(10), false, 3));
        advanceSeconds(1);
        assertThat(reassignmentsOf(nextProposal()).partitions()).hasSize(1);
    }

    @Test
    void nextControllerResumesADrain() {
        activateWithOrders();
        commit(new MetadataCommand.SetBrokerState(1, 2, BrokerState.DRAINING));
        awaitHandled();
        advanceSeconds(1);
        MetadataReplica.Propose lost = nextProposal(); // this controller's last proposal
        assertThat(reassignmentsOf(lost).partitions()).hasSize(2);
        KIT.stop(controller);

        ActorRef<ControllerCommand> next = KIT.spawn(Controller.create(
                3,
                metadata.getRef()::tell,
                NoReplicas.INSTANCE,
                view,
                liveness,
                configuration,
                () -> "c",
                (grant, security) -> grant.operations().isEmpty(),
                clock));
        commit(nextClaim());
        MetadataReplica.Propose again = nextProposal();
        assertThat(again.command().epoch()).isEqualTo(2);
        assertThat(reassignmentsOf(again).partitions())
                .isEqualTo(reassignmentsOf(lost).partitions());
        KIT.stop(next);
    }

    @Test
    void reassignmentsWithAnUnknownOutcomeAreProposedAgain() {
        activateWithOrders();
        commit(new MetadataCommand.SetBrokerState(1, 2, BrokerState.DRAINING));
        awaitHandled();
        advanceSeconds(1);
        nextProposal();
        advanceSeconds(4);
        metadata.expectNoMessage();
        advanceSeconds(1);
        commit(nextClaim());
        assertThat(reassignmentsOf(nextProposal()).partitions()).hasSize(2);
    }

    @Test
    void reassignmentsAreRetriedOnceTheMetadataHasALeader() {
        activateWithOrders();
        commit(new MetadataCommand.SetBrokerState(1, 2, BrokerState.DRAINING));
        awaitHandled();
        advanceSeconds(1);
        MetadataReplica.Propose rejected = nextProposal();
        rejected.replyTo().tell(new ProposalOutcome.NoLeader(rejected.requestId()));
        awaitHandled();
        advanceSeconds(1);
        assertThat(reassignmentsOf(nextProposal()).partitions()).hasSize(2);
    }

    private ControllerReply.ReplicasPlanned rebalance(
            ActorRef<ControllerCommand> target, ControllerCommand.RebalanceReplicas.Mode mode) {
        target.tell(new ControllerCommand.RebalanceReplicas(mode, 10_000, replies.getRef()));
        if (mode != ControllerCommand.RebalanceReplicas.Mode.DRY_RUN) {
            MetadataReplica.Propose proposal = nextProposal();
            assertThat(proposal.command()).isInstanceOf(MetadataCommand.SetRebalancing.class);
            commit(proposal);
        }
        return replies.expectMessageClass(ControllerReply.ReplicasPlanned.class);
    }

    @Test
    void rebalanceRunsInBatchesAndSurvivesFailoverUntilStopped() {
        activateWithOrders();
        commit(Samples.createTopic(
                1,
                "more",
                2,
                List.of(List.of(1, 2), List.of(1, 2), List.of(2, 1), List.of(2, 1), List.of(1, 2), List.of(2, 1))));
        ControllerReply.ReplicasPlanned plan = rebalance(controller, ControllerCommand.RebalanceReplicas.Mode.DRY_RUN);
        assertThat(plan.moves()).hasSize(7); // the last one only changes a preferred leader
        assertThat(plan.recommended()).isTrue();
        advanceSeconds(1);
        metadata.expectNoMessage();

        assertThat(rebalance(controller, ControllerCommand.RebalanceReplicas.Mode.START)
                        .moves())
                .isEqualTo(plan.moves());
        MetadataReplica.Propose first = nextProposal();
        assertThat(reassignmentsOf(first).partitions())
                .hasSize(2)
                .allMatch(move -> move.cause() == ReassignmentCause.BALANCE
                        && move.target().contains(3));
        commit(first);
        advanceSeconds(2);
        metadata.expectNoMessage();
        KIT.stop(controller);

        ActorRef<ControllerCommand> next = KIT.spawn(Controller.create(
                3,
                metadata.getRef()::tell,
                NoReplicas.INSTANCE,
                view,
                liveness,
                configuration,
                () -> "c",
                (grant, security) -> grant.operations().isEmpty(),
                clock));
        commit(nextClaim());
        long startIndex = committed.appliedIndex() - 1;
        commit(new MetadataCommand.CompleteReassignments(
                2,
                reassignmentsOf(first).partitions().stream()
                        .map(done -> new MetadataCommand.PartitionReassigned(
                                done.topic(), done.topicId(), done.partition(), startIndex))
                        .toList()));
        assertThat(describe(next).replicaBalance()).isEqualTo("rebalancing");
        assertThat(rebalance(next, ControllerCommand.RebalanceReplicas.Mode.DRY_RUN)
                        .inProgress())
                .isTrue();
        for (int i = 0; i <= SETTINGS.cycle().toSeconds(); i++) {
            now = now.plus(SECOND);
            TIME.timePasses(SECOND);
            describe(next);
        }
        MetadataReplica.Propose more = nextProposal();
        assertThat(reassignmentsOf(more).partitions())
                .as("resumes even though no reassignment was in progress")
                .filteredOn(move -> move.target().contains(3)) // a change of the preferred leader has no limit
                .hasSize(2);
        commit(more);

        rebalance(next, ControllerCommand.RebalanceReplicas.Mode.STOP);
        assertThat(describe(next).replicaBalance()).doesNotContain("rebalancing");
        MetadataReplica.Propose rollback = nextProposal();
        assertThat(reassignmentsOf(rollback).partitions())
                .extracting(move -> move.target())
                .containsExactlyInAnyOrderElementsOf(reassignmentsOf(more).partitions().stream()
                        .map(move -> committed.topic(move.topic()).orElseThrow().replicas(move.partition()))
                        .toList());
        commit(rollback);
        now = now.plus(SECOND);
        TIME.timePasses(SECOND);
        metadata.expectNoMessage();
        KIT.stop(next);
    }

    @Test
    void autoRebalanceStartsAfterASustainedImbalance() {
        ControllerSettings.ReassignmentSettings moves = SETTINGS.reassignments();
        KIT.stop(controller);
        nextClaim();
        ActorRef<ControllerCommand> automatic = KIT.spawn(Controller.create(
                1,
                metadata.getRef()::tell,
                NoReplicas.INSTANCE,
                view,
                liveness,
                Samples.configuration(() -> SETTINGS.withReassignments(new ControllerSettings.ReassignmentSettings(
                        moves.checkInterval(), moves.perBrokerMax(), 0, moves.replacementDelay(), true, 3))),
                () -> "c",
                (grant, security) -> grant.operations().isEmpty(),
                clock));
        commit(nextClaim());
        for (int broker = 1; broker <= 3; broker++) {
            commit(Samples.register(1, broker));
        }
        liveness.publish(Samples.live(1, 2, 3));
        commit(Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2), List.of(1, 2), List.of(2, 1))));
        long cycles = 6 * SETTINGS.cycle().toSeconds();
        for (int i = 0; i < cycles - 1; i++) {
            now = now.plus(SECOND);
            TIME.timePasses(SECOND);
        }
        metadata.expectNoMessage();
        for (int i = 0; i < 2; i++) {
            now = now.plus(SECOND);
            TIME.timePasses(SECOND);
        }
        MetadataReplica.Propose begin = nextProposal();
        assertThat(begin.command()).isEqualTo(new MetadataCommand.SetRebalancing(1, true));
        commit(begin);
        describe(automatic);
        now = now.plus(SECOND);
        TIME.timePasses(SECOND);
        assertThat(reassignmentsOf(nextProposal()).partitions()).hasSize(2);
        KIT.stop(automatic);
    }

    @Test
    void replicasOfALostBrokerAreReplaced() {
        activateWithOrders();
        commit(Samples.createTopic(1, "safe", 3, List.of(List.of(1, 2, 3))));
        register(4);
        commit(nextProposal());
        replies.expectMessageClass(ControllerReply.BrokerRegistered.class);
        liveness.publish(Samples.live(1, 3, 4));
        advanceSeconds(10);
        metadata.expectNoMessage();
        advanceSeconds(1);
        MetadataCommand.ReassignPartitions moves = reassignmentsOf(nextProposal());
        assertThat(moves.partitions())
                .as("the partitions of orders have lost their majority")
                .containsExactly(new MetadataCommand.PartitionTarget(
                        "safe",
                        committed.topic("safe").orElseThrow().id(),
                        0,
                        List.of(1, 4, 3),
                        ReassignmentCause.BROKER_LOST));
    }

    // Inspection

    @Test
    void descriptionListsRecentDecisionsAndTheirOutcomes() {
        assertThat(describe().phase()).isEqualTo("CLAIMING");
        activate(1);
        create("a/b", 10_000);
        assertThat(replies.receiveMessage()).satisfies(Failures.of(TopicError.InvalidTopicName.class));
        ControllerReply.Description description = describe();

        assertThat(description.epoch()).isEqualTo(1);
        assertThat(description.brokerId()).isEqualTo(1);
        assertThat(description.since()).contains(NOW);
        assertThat(description.decisions()).hasSize(2);
        assertThat(description.decisions().get(0).request()).contains("create topic a/b");
        assertThat(description.decisions().get(0).outcome())
                .isEqualTo(
                        "rejected: " + TopicName.validationErrorForCreate("a/b").orElseThrow());
        for (int i = 0; i < SETTINGS.decisionLogSize(); i++) {
            create("__millrace" + i, 10_000);
            replies.receiveMessage();
        }
        assertThat(describe().decisions()).hasSize(SETTINGS.decisionLogSize());
    }

    private void create(String topic, long timeoutMillis) {
        controller.tell(TestCommands.createTopic(topic, 2, 1, List.of(), Map.of(), timeoutMillis, replies.getRef()));
    }

    private void register(int broker) {
        controller.tell(new ControllerCommand.RegisterBroker(
                Optional.empty(), false, "member-" + broker, broker(broker), 10_000, replies.getRef()));
    }

    /** Commits the controller's claim, and makes these brokers registered and alive. */
    private void activate(int... brokers) {
        commit(nextClaim());
        for (int broker : brokers) {
            register(broker);
            commit(nextProposal());
            replies.expectMessage(new ControllerReply.BrokerRegistered("c", committed.appliedIndex()));
        }
        liveness.publish(Samples.live(brokers));
    }

    private MetadataReplica.Propose nextProposal() {
        return metadata.expectMessageClass(MetadataReplica.Propose.class);
    }

    private MetadataReplica.Propose nextClaim() {
        MetadataReplica.Propose proposal = nextProposal();
        assertThat(proposal.command()).isInstanceOf(MetadataCommand.ClaimController.class);
        return proposal;
    }

    /** Applies the proposal locally and then replies, as on the metadata leader. */
    private void commit(MetadataReplica.Propose proposal) {
        Applied applied = committed.apply(committed.appliedIndex() + 1, proposal.command());
        committed = applied.next();
        publish();
        respond(proposal, applied);
    }

    /** Replies to the proposal before the local view reflects it. */
    private void commitElsewhere(MetadataReplica.Propose proposal) {
        Applied applied = committed.apply(committed.appliedIndex() + 1, proposal.command());
        committed = applied.next();
        respond(proposal, applied);
    }

    /** Commits a command from another proposer. */
    private void commit(MetadataCommand command) {
        committed = committed.apply(committed.appliedIndex() + 1, command).next();
        publish();
    }

    private void respond(MetadataReplica.Propose proposal, Applied applied) {
        proposal.replyTo()
                .tell(new ProposalOutcome.Applied(
                        proposal.requestId(), applied.next().appliedIndex(), applied.result()));
    }

    private void publish() {
        view.publish(new MetadataView.State(committed, true, Optional.empty()));
    }

    private void advance(Duration duration) {
        awaitHandled();
        TIME.timePasses(duration);
    }

    /** Waits until the controller has set its timers, so that the clock can be advanced. */
    private void awaitHandled() {
        describe();
    }

    private ControllerReply.Description describe() {
        return describe(controller);
    }

    private static ControllerReply.Description describe(ActorRef<ControllerCommand> described) {
        TestProbe<ControllerReply> inspector = KIT.createTestProbe();
        described.tell(new ControllerCommand.DescribeController(inspector.getRef()));
        return inspector.expectMessageClass(ControllerReply.Description.class);
    }
}
