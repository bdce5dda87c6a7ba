package io.millrace.node.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.common.memory.MemoryPool;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.IdleState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Scripted cases on broker 1, which has two slots. The test plays the replicas and the brokers 2 and 3. */
class LifecycleCoreTest implements LifecycleCore.Probes {
    private static final List<Integer> BROKERS = List.of(1, 2, 3);
    private static final IdleState LOG = new IdleState(new LogPosition(9, 3), 1, BROKERS);
    private static final MemberReport PASSIVE = new MemberReport(MemberReport.Kind.PASSIVE, LOG.last());

    /** The offsets are 2 to 5, and a transaction is open from offset 4. Retention is due at the time 1,000. */
    private static final ReplicaSummary SUMMARY =
            new ReplicaSummary(LOG, 2, 5, 4, 1, 100, 0, 1_000, ReplicaSummary.NEVER, ReplicaSummary.NEVER);

    private static final ReplicaId A = new ReplicaId("t", 7, 0, 1);
    private static final ReplicaId B = new ReplicaId("t", 7, 1, 1);
    private static final ReplicaId C = new ReplicaId("t", 7, 2, 1);

    private final LifecycleCore core =
            new LifecycleCore(conditions(DiskSpace.NORMAL, false), new MemoryPool("in_flight_bytes", 4_096), this);
    private final ActorRef<PartitionReply> client =
            TestInbox.<PartitionReply>create().getRef();
    private final List<LifecycleEffect> effects = new ArrayList<>();
    private final Map<ReplicaId, LifecycleState> states = new HashMap<>();
    private final Map<ReplicaId, Long> uses = new HashMap<>();
    private final Map<ReplicaId, String> owners = new HashMap<>();
    private Fitness peerFitness = Fitness.CAN_LEAD;
    private long nowMillis;

    @BeforeEach
    void advertiseThreeReplicas() {
        step(new LifecycleEvent.BrokerConnected(2));
        step(new LifecycleEvent.BrokerConnected(3));
        for (ReplicaId id : List.of(A, B, C)) {
            assign(id, Assignment.Kind.ORDINARY, Optional.empty());
            reportFromBoth(id, PASSIVE);
        }
        effects.clear();
    }

    @Test
    void requestsWaitForTheElectionInOrderAndKeepTheirLeader() {
        List<PartitionCommand> requests = List.of(fetch(5, ReadMode.LEADER), write(2), write(3));
        requests.forEach(request -> send(A, request));
        step(new LifecycleEvent.Started(A));
        step(new LifecycleEvent.LeaderChanged(
                new LeaderObserved(A, 4, OptionalInt.empty(), Optional.empty(), List.of())));
        assertThat(forwarded(PartitionCommand.class)).isEmpty();

        elect(A);

        assertThat(forwarded(PartitionCommand.class)).isEqualTo(requests);
        assertThat(all(LifecycleEffect.Disclaim.class)).isEmpty();
    }

    @Test
    void committedReadWaitsAtAnOpenTransactionWithoutAWakeUp() {
        send(A, fetch(4, ReadMode.leader(true)));
        pass(500);
        assertThat(replies()).containsExactly(new PartitionReply.Fetched(1, LogSlice.EMPTY, 2, 5, 4));
        assertThat(started()).isEmpty();

        send(A, fetch(4, ReadMode.LEADER));
        assertThat(started()).containsExactly(A);
    }

    @Test
    void linearizableLookupNeedsALaterRoundButNoWakeUp() {
        send(A, new PartitionCommand.GetOffsets(1, OptionalLong.empty(), ReadMode.LEADER.asLinearizable(), client));
        report(2, A, PASSIVE, 1);
        assertThat(replies()).isEmpty();

        report(
                2,
                A,
                PASSIVE,
                all(LifecycleEffect.SendReports.class).get(0).batch().round());

        assertThat(replies()).containsExactly(new PartitionReply.Offsets(1, 2, 5, 4, Optional.empty()));
        assertThat(started()).isEmpty();
    }

    @Test
    void heldWritesAreLimitedInSizeAndTime() {
        for (int id = 0; id < 10; id++) {
            send(A, write(id));
        }
        assertThat(replies()).hasSize(2);

        pass(10_000);
        send(A, write(10));

        assertThat(replies()).hasSize(10).hasOnlyElementsOfType(PartitionReply.Overloaded.class);
    }

    @Test
    void replicaWithoutAMajorityEndsItsFetchesAndPostponesItsCleanup() {
        send(A, fetch(5, ReadMode.LEADER));
        step(new LifecycleEvent.BrokerLost(2));
        step(new LifecycleEvent.BrokerLost(3));
        step(new LifecycleEvent.CleanupTime(1_000));
        assertThat(replies()).singleElement().isInstanceOf(PartitionReply.NotLeader.class);
        assertThat(started()).isEmpty();

        step(new LifecycleEvent.BrokerConnected(2));
        report(2, A, PASSIVE, 0);

        assertThat(started()).containsExactly(A);
    }

    @ParameterizedTest
    @CsvSource({
        "LOW, false, CAN_LEAD, 3",
        "NORMAL, true, CAN_LEAD, 3",
        "LOW, false, CAN_FOLLOW, 0",
        "LOW, false, UNKNOWN, 0"
    })
    void unfitBrokerIsAdvertisedOnlyIfNoOtherTakesOver(
            DiskSpace space, boolean stopping, Fitness peers, int withdrawn) {
        peerFitness = peers;
        reportFromBoth(A, PASSIVE);

        step(new LifecycleEvent.ConditionsChanged(conditions(space, stopping)));

        assertThat(all(LifecycleEffect.Disclaim.class)).hasSize(withdrawn);
        assertThat(started()).isEmpty();
    }

    @Test
    void leastRecentlyUsedLeaderPassivatesItsGroupAndHoldsItsWrites() {
        evictB();
        send(B, write(7));
        step(new LifecycleEvent.FoundIdle(B, LOG));
        assertThat(states.get(B)).isInstanceOf(LifecycleState.Draining.class);
        reportFromBoth(B, PASSIVE);

        step(new LifecycleEvent.Stopped(B, Optional.of(SUMMARY)));

        assertThat(started()).containsExactly(C);
        assertThat(replies()).isEmpty();
        assertThat(forwarded(PartitionCommand.class)).isEmpty();
        assertThat(all(LifecycleEffect.Disclaim.class)).isEmpty();
    }

    @Test
    void evictionNeedsNoOtherBroker() {
        evictB();
        step(new LifecycleEvent.FoundIdle(B, LOG));

        pass(2_000);

        assertThat(effects).contains(new LifecycleEffect.Forward(B, ReplicaMessage.Stop.INSTANCE));
        step(new LifecycleEvent.Stopped(B, Optional.empty()));
        assertThat(started()).containsExactly(C);
    }

    @Test
    void replicaThatWasEvictedWithoutASummaryDoesNotReturnForARaftMessage() {
        evictB();
        pass(2_000);
        step(new LifecycleEvent.Stopped(B, Optional.empty()));

        sendFromBroker2(B, finalHeartbeat().asHeartbeat());

        assertThat(states.get(A)).as("the next replica to evict").isInstanceOf(LifecycleState.Running.class);
    }

    @Test
    void ownerWithTheMostReplicasLosesOneEvenIfAnotherWasUsedLessRecently() {
        ReplicaId fourth = new ReplicaId("t", 7, 3, 1);
        owners.put(A, "User:quiet");
        assign(A, Assignment.Kind.ORDINARY, Optional.empty());
        assign(fourth, Assignment.Kind.ORDINARY, Optional.empty());
        reportFromBoth(fourth, PASSIVE);
        step(new LifecycleEvent.ConditionsChanged(
                conditions(DiskSpace.NORMAL, false).withSlots(3)));
        for (ReplicaId id : List.of(A, B, C)) {
            wake(id);
            pass(100);
        }
        pass(5_000);

        send(fourth, write(1));

        assertThat(states.get(A)).isInstanceOf(LifecycleState.Running.class);
        assertThat(states.get(B)).matches(LifecycleState::isLeaving);
    }

    @Test
    void replicasStopWhenOtherStateTakesTheirMemory() {
        wake(A);
        wake(B);
        pass(5_000);

        step(new LifecycleEvent.ConditionsChanged(
                conditions(DiskSpace.NORMAL, false).withSlots(1)));

        assertThat(states.values()).filteredOn(LifecycleState::isLeaving).hasSize(1);
    }

    @Test
    void heldRequestsOfOneOwnerLeaveSpaceForAnother() {
        owners.put(A, "User:hostile");
        assign(A, Assignment.Kind.ORDINARY, Optional.empty());
        for (int i = 0; i < 20; i++) {
            send(A, write(i));
        }
        assertThat(effects).anyMatch(LifecycleEffect.Respond.class::isInstance);
        effects.clear();

        send(B, write(20));

        assertThat(effects).noneMatch(LifecycleEffect.Respond.class::isInstance);
    }

    @Test
    void ownersTakeTurnsInTheQueueOfStarts() {
        AdmissionQueue queue = new AdmissionQueue(id -> id.equals(C) ? "User:quiet" : "User:hostile");
        List.of(A, B, C).forEach(id -> queue.request(id, StartReason.CLIENT));

        queue.fill(100, /* onlyForClients= */ false, 0);

        assertThat(List.of(queue.next(), queue.next(), queue.next())).containsExactly(A, C, B);
    }

    @Test
    void tieredReplicasThatTakeAllSlotsLockNothingOut() {
        for (ReplicaId id : List.of(A, B)) {
            wake(id);
            assign(id, Assignment.Kind.TIERED, Optional.empty());
        }
        send(C, write(1));

        pass(2_100);

        assertThat(states.values()).filteredOn(LifecycleState::isLeaving).hasSize(1);
    }

    @Test
    void reassignmentWithoutProgressGivesUpItsSlotBeforeAReplicaThatWasUsedLater() {
        wake(A);
        assign(A, Assignment.Kind.REASSIGNING, Optional.empty());
        pass(100);
        wake(B);
        pass(5_000);

        send(C, write(1));

        assertThat(states.get(A)).isInstanceOf(LifecycleState.Draining.class);
        assertThat(states.get(B)).isInstanceOf(LifecycleState.Running.class);
    }

    @Test
    void filesAreDeletedOnlyAfterThePassivatingReplicaHasStopped() {
        evictB();
        step(new LifecycleEvent.FoundIdle(B, LOG));
        reportFromBoth(B, PASSIVE);
        send(B, write(7));

        step(new LifecycleEvent.AssignmentsChanged(List.of(B), List.of()));
        assertThat(replies()).singleElement().isInstanceOf(PartitionReply.NotLeader.class);
        assertThat(all(LifecycleEffect.DeleteFiles.class)).isEmpty();

        step(new LifecycleEvent.Stopped(B, Optional.of(SUMMARY)));
        assertThat(effects).contains(new LifecycleEffect.DeleteFiles(B));
    }

    @Test
    void replicaThatReturnsDuringItsDeletionStartsAfterItWithItsReassignment() {
        var back = new PartitionControl.Reassign(
                8, Set.of(1), TestInbox.<PartitionControl.Reassigned>create().getRef());
        step(new LifecycleEvent.AssignmentsChanged(List.of(A), List.of()));
        assign(A, Assignment.Kind.REASSIGNING, Optional.of(back));
        reportFromBoth(A, MemberReport.ACTIVE);
        assertThat(started()).isEmpty();

        step(new LifecycleEvent.FilesDeleted(A));
        step(new LifecycleEvent.Started(A));

        assertThat(forwarded(PartitionControl.Reassign.class)).containsExactly(back);
    }

    @ParameterizedTest
    @EnumSource
    void failedReplicaReportsItsProblemAndRestartsAccordingToItsKind(ReplicaFailure.Kind kind) {
        wake(A);
        step(new LifecycleEvent.ConditionsChanged(conditions(DiskSpace.FULL, false)));
        step(new LifecycleEvent.RunFailed(A, new ReplicaFailure(kind, "problem")));
        send(A, write(1));
        step(new LifecycleEvent.Stopped(A, Optional.empty()));
        pass(100_000);
        assertThat(replies())
                .containsExactly(
                        kind == ReplicaFailure.Kind.OUT_OF_SPACE
                                ? new PartitionReply.DiskFull(1)
                                : new PartitionReply.ReplicaFailed(1, "problem"));
        assertThat(core.takenSlots()).isEqualTo(kind == ReplicaFailure.Kind.NEEDS_RESTART ? 1 : 0);

        step(new LifecycleEvent.ConditionsChanged(conditions(DiskSpace.NORMAL, false)));

        assertThat(started()).hasSize(kind == ReplicaFailure.Kind.PERMANENT ? 0 : 1);
    }

    @Test
    void replicaThatKeepsDyingRestartsWithAGrowingDelay() {
        wake(A);
        for (long delayMillis : List.of(1_000L, 2_000L, 4_000L)) {
            step(new LifecycleEvent.Stopped(A, Optional.empty()));
            pass(delayMillis - 1);
            assertThat(states.get(A)).isInstanceOf(LifecycleState.Failed.class);
            pass(1);
            step(new LifecycleEvent.Started(A));
        }
    }

    @Test
    void illegalTransitionIsRefused() {
        assertThatIllegalStateException()
                .isThrownBy(() -> step(new LifecycleEvent.Started(A)))
                .withMessageContaining("from Passive");
    }

    // The simulation has found the following cases, some of them in only one of several hundred seeds.

    @Test
    void unusedLeaderFollowsAMemberThatWasEvictedWithoutASummary() {
        wake(A);
        var crowded = new BrokerStatus(Fitness.CANNOT_APPEND, true);
        step(new LifecycleEvent.ReportsReceived(
                2, new ReportBatch(0, false, crowded, Map.of(A, MemberReport.UNKNOWN))));

        pass(1_000);
        step(new LifecycleEvent.FoundIdle(A, LOG));

        assertThat(states.get(A)).isInstanceOf(LifecycleState.Idle.class);
    }

    @Test
    void leaderKeepsItsClaimIfAFollowerStartsWhileItPassivates() {
        evictB();
        step(new LifecycleEvent.FoundIdle(B, LOG));
        reportFromBoth(B, PASSIVE);
        report(2, B, MemberReport.ACTIVE, 0);

        step(new LifecycleEvent.Stopped(B, Optional.of(SUMMARY)));

        assertThat(all(LifecycleEffect.Disclaim.class)).isEmpty();
    }

    @Test
    void followerStaysPassiveUntilARunningLeaderNeedsIt() {
        ReplicaId follower = passiveFollowerOfBroker2();

        report(2, follower, MemberReport.ACTIVE, 0);
        sendFromBroker2(follower, finalHeartbeat());
        assertThat(started()).isEmpty();

        sendFromBroker2(follower, finalHeartbeat().asHeartbeat());
        assertThat(started()).containsExactly(follower);
    }

    @Test
    void followerGivesUpItsJoinWhenTheGroupQuiesces() {
        ReplicaId follower = passiveFollowerOfBroker2();
        wake(A);
        wake(B);
        report(2, follower, MemberReport.ACTIVE, 0);
        sendFromBroker2(follower, finalHeartbeat().asHeartbeat());

        sendFromBroker2(follower, finalHeartbeat());
        pass(5_000);

        assertThat(states.values()).noneMatch(LifecycleState::isLeaving);
    }

    @Test
    void joinKeepsItsPositionIfTheInitiatorGivesUp() {
        ReplicaId later = passiveFollowerOfBroker2();
        wake(A);
        wake(B);
        report(2, C, MemberReport.ACTIVE, 0);
        report(2, C, MemberReport.UNKNOWN, 0);
        pass(5_000);
        assertThat(states.values()).noneMatch(LifecycleState::isLeaving);
        report(2, later, MemberReport.ACTIVE, 0);
        sendFromBroker2(later, finalHeartbeat().asHeartbeat());
        report(2, C, MemberReport.ACTIVE, 0);

        step(new LifecycleEvent.Stopped(A, Optional.empty()));

        assertThat(started()).containsExactly(C);
    }

    @Test
    void laggingMemberLeavesTheRepairToTheAdvertisedOne() {
        ReplicaId follower = passiveFollowerOfBroker2();
        var ahead = new MemberReport(MemberReport.Kind.PASSIVE, new LogPosition(10, 4));

        report(3, follower, ahead, 0);
        report(2, follower, ahead, 0);

        assertThat(started()).isEmpty();
    }

    @Test
    void tieredReplicaIsNotEvictedFromItsHalfOfTheSlots() {
        ReplicaId follower = passiveFollowerOfBroker2();
        wake(A);
        wake(B);
        assign(A, Assignment.Kind.TIERED, Optional.empty());
        send(C, write(1));
        report(2, follower, MemberReport.ACTIVE, 0);
        sendFromBroker2(follower, finalHeartbeat().asHeartbeat());

        pass(2_500);

        assertThat(states.get(A)).isInstanceOf(LifecycleState.Running.class);
    }

    @Test
    void replicasOfABurstOpenAfterItsLastTopicUnlessAClientNeedsThem() {
        createTopics(100, CreationBurst.TOPICS_MIN + 1);
        pass(CreationBurst.QUIET_MILLIS - 1);
        createTopics(200, 1);
        pass(CreationBurst.QUIET_MILLIS - 1);
        assertThat(started()).isEmpty();
        assertThat(core.deadlineMillis()).isLessThanOrEqualTo(nowMillis + LifecycleContext.POLL_MILLIS);

        send(A, write(1));
        assertThat(started()).containsExactly(A);
        step(new LifecycleEvent.Started(A));
        reportFromBoth(A, MemberReport.ACTIVE);
        elect(A);

        pass(LifecycleContext.POLL_MILLIS);
        assertThat(started()).extracting(ReplicaId::topicId).contains(200L);
    }

    private void createTopics(long firstId, int count) {
        var assignment = new Assignment(
                Assignment.Kind.ORDINARY, BROKERS, true, 0, Optional.empty(), PartitionRecovery.NONE, "");
        var assigned = LongStream.range(firstId, firstId + count)
                .mapToObj(id -> new LifecycleEvent.Assigned(
                        new ReplicaId("new-" + id, id, 0, 1), assignment, Optional.empty(), false))
                .toList();
        step(new LifecycleEvent.AssignmentsChanged(List.of(), assigned));
    }

    /** Adds a replica whose leader is idle, but still runs. */
    private ReplicaId passiveFollowerOfBroker2() {
        ReplicaId id = new ReplicaId("t", 7, 3, 1);
        long never = ReplicaSummary.NEVER;
        var summary =
                new ReplicaSummary(new IdleState(LOG.last(), 2, BROKERS), 0, 5, 5, 0, 100, 0, never, never, never);
        var assignment = new Assignment(
                Assignment.Kind.ORDINARY, BROKERS, false, 0, Optional.empty(), PartitionRecovery.NONE, "");
        step(new LifecycleEvent.AssignmentsChanged(
                List.of(), List.of(new LifecycleEvent.Assigned(id, assignment, Optional.of(summary), false))));
        report(2, id, new MemberReport(MemberReport.Kind.IDLE_LEADER, LOG.last()), 0);
        return id;
    }

    private static Message.Quiesce finalHeartbeat() {
        return new Message.Quiesce(new NodeId(2), new NodeId(1), LOG.last().term(), LOG.last());
    }

    private void sendFromBroker2(ReplicaId id, Message message) {
        step(new LifecycleEvent.RaftMessageArrived(id, message));
    }

    private void evictB() {
        wake(A);
        pass(100);
        wake(B);
        pass(100);
        uses.put(A, nowMillis);
        pass(5_000);
        send(C, write(1));
    }

    private void wake(ReplicaId id) {
        send(id, write(0));
        step(new LifecycleEvent.Started(id));
        reportFromBoth(id, MemberReport.ACTIVE);
        elect(id);
        effects.clear();
    }

    private void elect(ReplicaId id) {
        ActorRef<PartitionCommand> actor = TestInbox.<PartitionCommand>create().getRef();
        step(new LifecycleEvent.LeaderChanged(
                new LeaderObserved(id, 4, OptionalInt.of(1), Optional.of(actor), BROKERS)));
    }

    private void assign(ReplicaId id, Assignment.Kind kind, Optional<PartitionControl.Reassign> reassignment) {
        var assigned = new LifecycleEvent.Assigned(
                id,
                new Assignment(
                        kind, BROKERS, true, 0, reassignment, PartitionRecovery.NONE, owners.getOrDefault(id, "")),
                Optional.of(SUMMARY),
                false);
        step(new LifecycleEvent.AssignmentsChanged(List.of(), List.of(assigned)));
    }

    private void reportFromBoth(ReplicaId id, MemberReport report) {
        report(2, id, report, 0);
        report(3, id, report, 0);
    }

    /** @param round the round to which the report responds, or 0 for a request */
    private void report(int broker, ReplicaId id, MemberReport report, long round) {
        step(new LifecycleEvent.ReportsReceived(
                broker, new ReportBatch(round, round > 0, new BrokerStatus(peerFitness, false), Map.of(id, report))));
    }

    private void send(ReplicaId id, ReplicaMessage message) {
        step(new LifecycleEvent.MessageArrived(id, message));
    }

    private void pass(long millis) {
        long endMillis = nowMillis + millis;
        while (core.deadlineMillis() <= endMillis) {
            nowMillis = core.deadlineMillis();
            step(new LifecycleEvent.TimePassed());
        }
        nowMillis = endMillis;
    }

    private void step(LifecycleEvent event) {
        effects.addAll(core.step(nowMillis, event));
        all(LifecycleEffect.StateChanged.class).forEach(changed -> states.put(changed.id(), changed.state()));
    }

    private <T> List<T> all(Class<T> type) {
        return effects.stream().filter(type::isInstance).map(type::cast).toList();
    }

    private List<ReplicaId> started() {
        return all(LifecycleEffect.Start.class).stream()
                .map(LifecycleEffect.Start::id)
                .toList();
    }

    private List<PartitionReply> replies() {
        return all(LifecycleEffect.Respond.class).stream()
                .map(LifecycleEffect.Respond::reply)
                .toList();
    }

    private List<ReplicaMessage> forwarded(Class<?> type) {
        return all(LifecycleEffect.Forward.class).stream()
                .map(LifecycleEffect.Forward::message)
                .filter(type::isInstance)
                .toList();
    }

    private PartitionCommand write(long id) {
        return new PartitionCommand.Produce(id, Payload.EMPTY, 1, client);
    }

    private PartitionCommand fetch(long offset, ReadMode mode) {
        return new PartitionCommand.Fetch(1, offset, 100, 1, 500, mode, client);
    }

    private static BrokerConditions conditions(DiskSpace space, boolean stopping) {
        return new BrokerConditions(2, BrokerConditions.NEVER_IDLE, space, false, true, stopping);
    }

    @Override
    public long lastUseMillis(ReplicaId id) {
        return uses.getOrDefault(id, Long.MIN_VALUE);
    }

    @Override
    public OptionalInt leaderOf(ReplicaId id) {
        return OptionalInt.of(1);
    }
}
