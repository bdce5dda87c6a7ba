package io.millrace.controller;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static io.millrace.controller.Samples.live;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.api.ControllerResult.Respond;
import io.millrace.controller.api.ControllerResult.Submit;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataCommand.PartitionTarget;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.errors.ClusterError;
import io.millrace.errors.TopicError;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests the validation of requests to reassign partitions and to drain or unregister brokers. */
class ReassignmentDecisionsTest {
    private static final ActorRef<ControllerReply> REPLY_TO =
            TestInbox.<ControllerReply>create().getRef();
    private static final LiveBrokers ALL = live(1, 2, 3, 4);

    private final ControllerDecisions decisions = new ControllerDecisions(
            100, () -> Samples.TOPIC_UUID, Samples.configuration(() -> ControllerSettings.DEFAULT));
    /** Topic orders has partition 0 on brokers 1, 2, 3 and partition 1 on brokers 2, 3, 1. */
    private final ClusterMetadata metadata = apply(
            cluster(Set.of(1, 2, 3), 1, 2, 3, 4),
            Samples.createTopic(1, "orders", 3, List.of(List.of(1, 2, 3), List.of(2, 3, 1))));

    private ControllerResult reassign(ClusterMetadata known, boolean dryRun, ControllerCommand.Destination... to) {
        return reassign(known, false, dryRun, to);
    }

    private ControllerResult reassign(
            ClusterMetadata known, boolean replace, boolean dryRun, ControllerCommand.Destination... to) {
        return decisions.decide(
                new ControllerCommand.ReassignPartitions(List.of(to), replace, dryRun, 1, REPLY_TO),
                known,
                ALL,
                () -> ReplicaWeights.UNIFORM);
    }

    private static ControllerCommand.Destination to(String topic, int partition, Integer... brokers) {
        return new ControllerCommand.Destination(topic, partition, List.of(brokers));
    }

    private ControllerResult drain(ClusterMetadata known, LiveBrokers live, int broker, boolean dryRun) {
        return decisions.decide(
                new ControllerCommand.SetBrokerState(broker, BrokerState.DRAINING, dryRun, 1, REPLY_TO),
                known,
                live,
                () -> ReplicaWeights.UNIFORM);
    }

    private ControllerResult unregister(ClusterMetadata known, LiveBrokers live, int broker) {
        return decisions.decide(
                new ControllerCommand.UnregisterBroker(broker, 1, REPLY_TO), known, live, () -> ReplicaWeights.UNIFORM);
    }

    private static ControllerReply replyOf(ControllerResult decision) {
        return ((Respond) decision).reply();
    }

    private static String problem(ControllerResult decision) {
        return Failures.errorOf(replyOf(decision), ClusterError.ReassignmentRefused.class)
                .problem();
    }

    // Reassignment

    @Test
    void reassignmentIsPlannedAndSubmitted() {
        Submit submit = (Submit) reassign(metadata, false, to("orders", 0, 1, 2, 4));
        assertThat(submit.command())
                .isEqualTo(new MetadataCommand.ReassignPartitions(
                        1,
                        List.of(new PartitionTarget("orders", 6, 0, List.of(1, 2, 4), ReassignmentCause.REQUESTED))));
        ControllerReply.ReassignmentsPlanned plan =
                (ControllerReply.ReassignmentsPlanned) submit.plan().orElseThrow();
        assertThat(plan.moves()).hasSize(1);
        assertThat(plan.before().values())
                .extracting(ReplicaBalancer.Share::replicas)
                .containsExactly(2, 2, 2, 0);
        assertThat(plan.after().values())
                .extracting(ReplicaBalancer.Share::replicas)
                .containsExactly(2, 2, 1, 1);
        assertThat(replyOf(reassign(metadata, true, to("orders", 0, 1, 2, 4))))
                .as("a dry run returns the same plan")
                .isEqualTo(plan);
    }

    @Test
    void reassignmentBelowMinInSyncReplicasIsRejected() {
        ClusterMetadata withMinInSync = apply(
                metadata,
                new MetadataCommand.AlterTopic(
                        1, "orders", 6, new TreeMap<>(Map.of("min.insync.replicas", "2")), List.of(), ""));
        assertThat(replyOf(reassign(withMinInSync, true, to("orders", 0, 1, 2))))
                .isInstanceOf(ControllerReply.ReassignmentsPlanned.class);
        assertThat(problem(reassign(withMinInSync, true, to("orders", 0, 1))))
                .isEqualTo("orders-0: min.insync.replicas is 2, which exceeds the replication factor of 1");
    }

    @Test
    void unknownTopicPartitionOrBrokerIsRejected() {
        assertThat(replyOf(reassign(metadata, false, to("nothing", 0, 1))))
                .isEqualTo(new ControllerReply.Failed(new TopicError.UnknownTopic("nothing")));
        assertThat(replyOf(reassign(metadata, false, to("orders", 2, 1))))
                .isEqualTo(new ControllerReply.Failed(new TopicError.UnknownPartition("orders", 2, 2)));
        assertThat(replyOf(reassign(metadata, false, to("orders", -1, 1))))
                .isEqualTo(new ControllerReply.Failed(new TopicError.UnknownPartition("orders", -1, 2)));
        assertThat(replyOf(reassign(metadata, false, to("orders", 0, 1, 2, 9))))
                .isEqualTo(new ControllerReply.Failed(new ClusterError.UnknownBroker(9)));
    }

    @Test
    void duplicateBrokerInTheTargetIsRejected() {
        assertThat(problem(reassign(metadata, false, to("orders", 0, 1, 2, 2)))).contains("two replicas on broker 2");
        assertThat(problem(reassign(metadata, false, to("orders", 0, 1, 2, 3, 4, 1))))
                .contains("two replicas on broker 1");
        assertThat(reassign(metadata, false, to("orders", 0, 1, 2, 3, 4)))
                .as("every broker once")
                .isInstanceOf(Submit.class);
    }

    @Test
    void duplicatePartitionIsRejected() {
        assertThat(problem(reassign(metadata, false, to("orders", 0, 1), to("orders", 0, 2))))
                .contains("listed twice");
    }

    @Test
    void drainingOrUnreachableTargetIsRejected() {
        ClusterMetadata draining = apply(metadata, new MetadataCommand.SetBrokerState(1, 4, BrokerState.DRAINING));
        assertThat(problem(reassign(draining, false, to("orders", 0, 1, 2, 4)))).contains("broker 4 is draining");
        assertThat(problem(decisions.decide(
                        new ControllerCommand.ReassignPartitions(
                                List.of(to("orders", 0, 1, 2, 4)), false, false, 1, REPLY_TO),
                        metadata,
                        live(1, 2, 3),
                        () -> ReplicaWeights.UNIFORM)))
                .contains("broker 4 cannot be reached");
    }

    @Test
    void reassignmentNeedsALiveMajorityButCancellationDoesNot() {
        ControllerCommand.ReassignPartitions request =
                new ControllerCommand.ReassignPartitions(List.of(to("orders", 0, 1, 4)), false, false, 1, REPLY_TO);
        assertThat(decisions.decide(request, metadata, live(1, 3, 4), () -> ReplicaWeights.UNIFORM))
                .as("a majority can reassign away from a lost broker")
                .isInstanceOf(Submit.class);
        assertThat(problem(decisions.decide(request, metadata, live(1, 4), () -> ReplicaWeights.UNIFORM)))
                .isEqualTo("orders-0 cannot be reassigned because a majority of its brokers [1, 2, 3] is unreachable; "
                        + "start them first");
        ClusterMetadata reassigning =
                apply(metadata, ((Submit) reassign(metadata, false, to("orders", 0, 1, 4))).command());
        assertThat(decisions.decide(
                        new ControllerCommand.ReassignPartitions(List.of(to("orders", 0)), false, false, 1, REPLY_TO),
                        reassigning,
                        live(1, 4),
                        () -> ReplicaWeights.UNIFORM))
                .isInstanceOf(Submit.class);
    }

    @Test
    void multiPartitionRequestIsAllOrNothing() {
        assertThat(replyOf(reassign(metadata, false, to("orders", 0, 1, 2, 4), to("orders", 1, 9))))
                .isEqualTo(new ControllerReply.Failed(new ClusterError.UnknownBroker(9)));
    }

    @Test
    void requestOverridesRebalancingAndDrainOverridesARequest() {
        ClusterMetadata balancing = reassigning(ReassignmentCause.BALANCE, 1, 2, 4);
        assertThat(reassign(balancing, false, to("orders", 0, 4, 2, 3))).isInstanceOf(Submit.class);

        assertThat(problem(reassign(reassigning(ReassignmentCause.DRAIN, 1, 2, 4), false, to("orders", 0, 4, 2, 3))))
                .startsWith("orders-0 is already being reassigned to 1,2,4 because a broker is draining; "
                        + "cancel that reassignment first");

        ClusterMetadata requested = reassigning(ReassignmentCause.REQUESTED, 1, 2, 4);
        assertThat(((ControllerReply.ReassignmentsPlanned) replyOf(drain(requested, ALL, 4, true))).moves())
                .singleElement()
                .hasToString(
                        "orders-0 from 1,2,4 to 1,2,3: broker 4 is draining, which overrides a requested reassignment");
    }

    /** Returns metadata in which partition 0 of orders is being reassigned to these brokers. */
    private ClusterMetadata reassigning(ReassignmentCause cause, Integer... to) {
        return apply(
                metadata,
                new MetadataCommand.ReassignPartitions(
                        1, List.of(new PartitionTarget("orders", 6, 0, List.of(to), cause))));
    }

    @Test
    void cancellationRevertsAReassignmentInProgress() {
        assertThat(problem(reassign(metadata, false, to("orders", 0)))).contains("not being reassigned");
        ClusterMetadata reassigning =
                apply(metadata, ((Submit) reassign(metadata, false, to("orders", 0, 1, 2, 4))).command());
        Submit cancel = (Submit) reassign(reassigning, false, to("orders", 0));
        ClusterMetadata cancelled = apply(reassigning, cancel.command());
        assertThat(cancelled.topic("orders").orElseThrow().targetReplicas(0)).containsExactly(1, 2, 3);
    }

    @Test
    void reassignmentInProgressIsRedirectedOnlyWithReplace() {
        ClusterMetadata reassigning =
                apply(metadata, ((Submit) reassign(metadata, false, to("orders", 0, 1, 2, 4))).command());
        assertThat(problem(reassign(reassigning, false, to("orders", 0, 4, 2, 3))))
                .isEqualTo("orders-0 is already being reassigned to 1,2,4; "
                        + "cancel that reassignment first, or replace it (--replace)");
        Submit other = (Submit) reassign(reassigning, true, false, to("orders", 0, 4, 2, 3));
        assertThat(((ControllerReply.ReassignmentsPlanned) other.plan().orElseThrow()).moves())
                .singleElement()
                .hasToString("orders-0 from 1,2,4 to 4,2,3: requested, replacing the reassignment to 1,2,4");
        ClusterMetadata changed = apply(reassigning, other.command());
        assertThat(changed.topic("orders").orElseThrow().targetReplicas(0)).containsExactly(4, 2, 3);
        assertThat(replyOf(reassign(changed, false, to("orders", 0, 4, 2, 3))))
                .as("a repeated request is a no-op")
                .isInstanceOfSatisfying(
                        ControllerReply.ReassignmentsPlanned.class,
                        plan -> assertThat(plan.moves()).isEmpty());
    }

    // Replication factor

    private ControllerResult resize(ClusterMetadata known, LiveBrokers live, String topic, int replicationFactor) {
        return decisions.decide(
                new ControllerCommand.SetReplicationFactor(topic, replicationFactor, false, false, 1, REPLY_TO),
                known,
                live,
                () -> ReplicaWeights.UNIFORM);
    }

    @Test
    void replicationFactorCanBeRaisedOrLowered() {
        ClusterMetadata more = apply(metadata, ((Submit) resize(metadata, ALL, "orders", 4)).command());
        assertThat(more.topic("orders").orElseThrow().targetReplicas(0)).containsExactly(1, 2, 3, 4);
        assertThat(more.topic("orders").orElseThrow().minInSyncReplicas(0, 4))
                .as("while the new replica catches up")
                .isEqualTo(3);
        assertThat(more.topic("orders").orElseThrow().targetReplicas(1)).containsExactly(2, 3, 1, 4);

        ClusterMetadata fewer = apply(metadata, ((Submit) resize(metadata, live(1, 2, 4), "orders", 2)).command());
        assertThat(fewer.topic("orders").orElseThrow().targetReplicas(0))
                .as("broker 3 is down")
                .containsExactly(1, 2);
        assertThat(fewer.topic("orders").orElseThrow().targetReplicas(1)).containsExactly(2, 1);
        assertThat(resize(metadata, ALL, "orders", 3)).as("unchanged").isInstanceOf(Respond.class);
    }

    @Test
    void partitionAddedDuringAChangeGetsTheTargetReplicationFactor() {
        ClusterMetadata reassigning = apply(metadata, ((Submit) resize(metadata, ALL, "orders", 2)).command());
        Submit growth = (Submit) decisions.decide(
                TestCommands.alterTopic("orders", Map.of(), List.of(), 3, List.of(), 1, REPLY_TO),
                reassigning,
                ALL,
                () -> ReplicaWeights.UNIFORM);
        ClusterMetadata grown = apply(reassigning, growth.command());
        assertThat(grown.topic("orders").orElseThrow().replicas(2)).hasSize(2);
    }

    @Test
    void replicationFactorOutsideTheAvailableBrokersIsRejected() {
        assertThat(replyOf(resize(metadata, ALL, "orders", 5)))
                .isEqualTo(new ControllerReply.Failed(new TopicError.TooFewBrokers(5, 4)));
        assertThat(replyOf(resize(metadata, live(1, 2, 3), "orders", 4)))
                .isEqualTo(new ControllerReply.Failed(new TopicError.TooFewBrokers(4, 3)));
        ClusterMetadata draining = apply(metadata, new MetadataCommand.SetBrokerState(1, 4, BrokerState.DRAINING));
        assertThat(replyOf(resize(draining, ALL, "orders", 4)))
                .isEqualTo(new ControllerReply.Failed(new TopicError.TooFewBrokers(4, 3)));
        assertThat(replyOf(resize(metadata, ALL, "orders", 0)))
                .isEqualTo(new ControllerReply.Failed(new TopicError.InvalidReplicationFactor(0, 4)));
        assertThat(replyOf(resize(metadata, ALL, "nothing", 1)))
                .isEqualTo(new ControllerReply.Failed(new TopicError.UnknownTopic("nothing")));
    }

    // Draining

    @Test
    void drainWritesOnlyTheBrokerStateAndReturnsThePlan() {
        Submit submit = (Submit) drain(metadata, ALL, 3, false);
        assertThat(submit.command()).isEqualTo(new MetadataCommand.SetBrokerState(1, 3, BrokerState.DRAINING));
        assertThat(submit.plan().orElseThrow().moves())
                .extracting(PlannedReassignment::toString)
                .containsExactly(
                        "orders-0 from 1,2,3 to 1,2,4: broker 3 is draining",
                        "orders-1 from 2,3,1 to 2,4,1: broker 3 is draining");
        assertThat(drain(metadata, ALL, 3, true)).isInstanceOf(Respond.class);
    }

    @Test
    void drainThatWouldLeaveTooFewBrokersIsRejected() {
        assertThat(problem(drain(metadata, live(1, 2, 3), 3, false)))
                .isEqualTo("broker 3 cannot be drained: orders-0, orders-1: "
                        + "3 replicas are needed, but no broker can replace broker 3");
        ClusterMetadata one = apply(metadata, new MetadataCommand.SetBrokerState(1, 4, BrokerState.DRAINING));
        assertThat(problem(drain(one, ALL, 3, true))).contains("cannot be drained");
    }

    /** Brokers 1, 2 and 3 are the metadata voters, and a drained broker is expected to be stopped next. */
    @Test
    void voterIsDrainedOnlyIfTheRemainingVotersHaveAMajority() {
        ClusterMetadata empty = cluster(Set.of(1, 2, 3), 1, 2, 3, 4);
        assertThat(drain(empty, live(1, 2, 3), 2, false)).isInstanceOf(Submit.class);
        assertThat(drain(empty, live(2, 3, 4), 2, false))
                .as("broker 4 replaces it")
                .isInstanceOf(Submit.class);
        assertThat(problem(drain(empty, live(2, 3), 2, false)))
                .contains("broker 2 cannot be drained", "only [3] of the metadata voters [1, 2, 3] would be left");
        ClusterMetadata draining = apply(empty, new MetadataCommand.SetBrokerState(1, 1, BrokerState.DRAINING));
        assertThat(drain(draining, live(1, 2, 3), 2, false))
                .as("the quorum shrinks")
                .isInstanceOf(Submit.class);
        assertThat(drain(empty, live(2, 3, 4), 4, false)).as("not a voter").isInstanceOf(Submit.class);
    }

    @Test
    void lowerFactorOfAnInternalTopicIsRejectedInsteadOfUndone() {
        ClusterMetadata withGroups = apply(metadata, Samples.createTopic(1, "__groups", 3, List.of(List.of(1, 2, 3))));
        assertThat(problem(reassign(withGroups, false, to("__groups", 0, 1)))).contains("millrace broker decommission");
    }

    @Test
    void longListOfBlockedPartitionsIsAbbreviated() {
        ClusterMetadata many =
                apply(metadata, Samples.createTopic(1, "pairs", 2, Collections.nCopies(60, List.of(3, 1))));
        assertThat(problem(drain(many, live(1, 3), 3, false)))
                .isEqualTo("broker 3 cannot be drained: orders-0, orders-1: "
                        + "3 replicas are needed, but no broker can replace broker 3; "
                        + "pairs-0, pairs-1, pairs-2 and 57 more: "
                        + "2 replicas are needed, but no broker can replace broker 3");
    }

    @Test
    void unknownBrokerCannotBeDrainedOrUnregistered() {
        assertThat(replyOf(drain(metadata, ALL, 9, false)))
                .isEqualTo(new ControllerReply.Failed(new ClusterError.UnknownBroker(9)));
        assertThat(replyOf(unregister(metadata, ALL, 9)))
                .isEqualTo(new ControllerReply.Failed(new ClusterError.UnknownBroker(9)));
    }

    @Test
    void repeatedDrainIsNotWrittenAgain() {
        ClusterMetadata draining = apply(metadata, new MetadataCommand.SetBrokerState(1, 3, BrokerState.DRAINING));
        assertThat(drain(draining, ALL, 3, false)).isInstanceOf(Respond.class);
    }

    // Unregistering

    @Test
    void onlyAnEmptyStoppedNonVoterCanBeUnregistered() {
        assertThat(problem(unregister(metadata, live(1, 2, 4), 3))).contains("is a metadata voter");
        assertThat(problem(unregister(metadata, ALL, 4))).contains("is running");
        ClusterMetadata reassigning =
                apply(metadata, ((Submit) reassign(metadata, false, to("orders", 0, 1, 2, 4))).command());
        assertThat(problem(unregister(reassigning, live(1, 2, 3), 4))).contains("holds 1 replicas");
        assertThat(((Submit) unregister(metadata, live(1, 2, 3), 4)).command())
                .isEqualTo(new MetadataCommand.UnregisterBroker(1, 4));
    }
}
