package io.millrace.controller.quorum;

import static io.millrace.controller.Samples.register;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.millrace.controller.Samples;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.RecentFsyncs;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.Role;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.testing.Await;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.slf4j.event.KeyValuePair;

/**
 * Tests the metadata replica of broker 1 with a scripted Raft member. A probe receives its commands, and the test sends
 * its events.
 */
@Isolated("It checks the log, to which other classes also write")
class MetadataReplicaTest {
    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final int PROPOSALS_MAX = 3;
    private static final long LOG_BYTES_MAX = 1_000;
    private static final Set<Integer> VOTERS = Set.of(1, 2, 3);

    private final TestProbe<RaftCommand> raft = KIT.createTestProbe();
    private final TestProbe<ActorRef<RaftEvent>> spawned = KIT.createTestProbe();
    private final TestProbe<ActorRef<RaftCommand>> members = KIT.createTestProbe();
    private final TestProbe<MetadataView.State> states = KIT.createTestProbe();
    private final TestProbe<ProposalOutcome> outcomes = KIT.createTestProbe();
    private final TestProbe<ReplicaMessage> leader = KIT.createTestProbe();
    private final MetadataView view = new MetadataView();
    private final FakeLog log = new FakeLog();
    private volatile Set<Integer> live = Set.of();
    private ActorRef<ReplicaMessage> replica;
    private ActorRef<RaftEvent> owner;

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @BeforeEach
    void start() {
        view.subscribe(states.getRef());
        states.receiveMessage();
        replica = KIT.spawn(MetadataReplica.create(
                1, VOTERS, () -> live, view, new FakeRouter(), this::raftMember, PROPOSALS_MAX, LOG_BYTES_MAX));
        owner = spawned.receiveMessage();
        owner.tell(new RaftEvent.Started(log, 0, 0, Optional.empty()));
    }

    /** Returns a member that forwards all commands to the probe and stops on {@code Campaign}. */
    private Behavior<RaftCommand> raftMember(ActorRef<RaftEvent> eventsTo) {
        spawned.getRef().tell(eventsTo);
        return Behaviors.setup(context -> {
            members.getRef().tell(context.getSelf());
            return Behaviors.receiveMessage(command -> {
                raft.getRef().tell(command);
                return command == RaftCommand.Campaign.INSTANCE ? Behaviors.stopped() : Behaviors.same();
            });
        });
    }

    private final class FakeRouter implements PeerRouter {
        @Override
        public boolean send(ReplicaId to, ReplicaMessage message) {
            if (!isReachable(to.brokerId())) {
                return false;
            }
            assertThat(to.group()).isEqualTo("__metadata-0~0");
            leader.getRef().tell(message);
            return true;
        }

        @Override
        public boolean isReachable(int brokerId) {
            return brokerId == 2;
        }
    }

    /** A log that returns one entry per read, to maximize the number of steps. */
    static final class FakeLog implements ReplicaLog {
        final List<Entry> entries = new CopyOnWriteArrayList<>();
        volatile boolean broken;
        volatile long sizeBytes;
        volatile int snapshotBytes;

        long append(long term, MetadataCommand command) {
            return append(term, EntryType.DATA, MetadataCodec.encode(command));
        }

        long append(long term, EntryType type, Payload payload) {
            entries.add(new Entry(entries.size() + 1, term, type, payload));
            return entries.size();
        }

        @Override
        public RecentFsyncs recentFsyncs() {
            return new RecentFsyncs();
        }

        @Override
        public CompletionStage<List<Entry>> read(long fromIndex, long toIndex, int maxBytes) {
            assertThat(fromIndex).isLessThanOrEqualTo(toIndex);
            return broken
                    ? CompletableFuture.failedFuture(new IOException("bad sector"))
                    : CompletableFuture.completedFuture(
                            fromIndex > entries.size() ? List.of() : List.of(entries.get((int) fromIndex - 1)));
        }

        @Override
        public CompletionStage<List<Entry>> readFromOffset(long offset, long toIndex, int maxBytes) {
            throw new UnsupportedOperationException();
        }

        @Override
        public CompletionStage<Optional<OffsetAndTimestamp>> findTimestamp(
                long timestampMillis, long toIndex, Executor executor) {
            throw new UnsupportedOperationException();
        }

        @Override
        public CompletionStage<Optional<Snapshot>> startSnapshot() {
            throw new UnsupportedOperationException();
        }

        @Override
        public CompletionStage<Long> nextOffsetAt(long index) {
            throw new UnsupportedOperationException();
        }

        @Override
        public boolean isBehind() {
            return false;
        }

        @Override
        public long firstIndex() {
            return 1;
        }

        @Override
        public long startOffset() {
            return 0;
        }

        @Override
        public long sizeBytes() {
            return sizeBytes;
        }

        @Override
        public int snapshotBytes() {
            return snapshotBytes;
        }

        @Override
        public List<SegmentSummary> segments() {
            return List.of();
        }
    }

    // Applying entries

    @Test
    void committedEntriesAreAppliedInOrderAndPublished() {
        follow(1, 2);
        log.append(1, EntryType.NOOP, Payload.EMPTY);
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        log.append(1, register(1, 1));
        log.append(1, register(1, 2));
        owner.tell(new RaftEvent.Committed(3, true));

        assertThat(awaitApplied(3).metadata().brokers().keySet()).containsExactly(1);

        owner.tell(new RaftEvent.Committed(4, true));
        assertThat(awaitApplied(4).metadata().brokers().keySet()).containsExactly(1, 2);
    }

    @Test
    void logLinesIncludeThePartitionAndTheTerm() {
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        Logger logger = (Logger) LoggerFactory.getLogger(MetadataReplica.class);
        logger.addAppender(lines);
        follow(3, 2);
        log.append(3, new MetadataCommand.ClaimController(0, 2, "c"));
        owner.tell(new RaftEvent.Committed(1, true));
        awaitApplied(1);
        logger.detachAppender(lines);

        assertThat(lines.list)
                .first()
                .satisfies(line -> assertThat(line.getKeyValuePairs())
                        .containsExactly(new KeyValuePair("partition", "__metadata-0"), new KeyValuePair("term", 3L)));
    }

    @Test
    void uncommittedEntriesAreNotApplied() {
        follow(1, 2);
        assertThat(states.receiveMessage().metadata()).isEqualTo(ClusterMetadata.initial(VOTERS));
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        owner.tell(new RaftEvent.Appended(log.entries));
        owner.tell(new RaftEvent.Truncated(1));

        states.expectNoMessage();
    }

    @Test
    void followerIsCaughtUpOnceItAppliesTheLeadersCommitIndex() {
        log.append(1, EntryType.NOOP, Payload.EMPTY);
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        follow(1, 2);
        owner.tell(new RaftEvent.Committed(1, false));
        assertThat(awaitApplied(1).caughtUp()).isFalse();

        owner.tell(new RaftEvent.Committed(2, true));
        assertThat(awaitApplied(2).caughtUp()).isTrue();
        assertThat(view.caughtUp()).isTrue();
    }

    @Test
    void leaderIsCaughtUpOnceItAppliesTheFirstEntryOfItsTerm() {
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        owner.tell(new RaftEvent.RoleChanged(Role.LEADER, 2, OptionalInt.of(1), 2));
        log.append(2, EntryType.NOOP, Payload.EMPTY);
        owner.tell(new RaftEvent.Committed(1, false));
        assertThat(awaitApplied(1).caughtUp()).isFalse();

        owner.tell(new RaftEvent.Committed(2, true));
        assertThat(awaitApplied(2).caughtUp()).isTrue();
    }

    @Test
    void metadataOfAnOldLevelIsCaughtUpOnlyOnceItsLevelIsRaised() {
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        log.append(1, register(1, 1));
        follow(1, 2);
        owner.tell(new RaftEvent.Committed(2, true));
        assertThat(awaitApplied(2).caughtUp()).isFalse();

        log.append(1, new MetadataCommand.RaiseOldLevel(FeatureRange.SUPPORTED.min()));
        owner.tell(new RaftEvent.Committed(3, true));
        assertThat(awaitApplied(3).caughtUp()).isTrue();
    }

    @Test
    void caughtUpFlagSurvivesLossOfTheLeader() {
        becomeLeader(1);
        owner.tell(new RaftEvent.RoleChanged(Role.CANDIDATE, 2, OptionalInt.empty(), 1));
        propose(1, register(1, 1));
        outcomes.expectMessage(new ProposalOutcome.NoLeader(1));

        assertThat(view.caughtUp()).isTrue();
    }

    // Proposals

    @Test
    void proposalOnTheLeaderCompletesWhenApplied() {
        becomeLeader(1);
        MetadataCommand claim = new MetadataCommand.ClaimController(0, 1, "c");
        propose(77, claim);

        RaftCommand.Propose proposed = raft.expectMessageClass(RaftCommand.Propose.class);
        assertThat(proposed.term()).isEqualTo(1);
        assertThat(MetadataCodec.decode(proposed.payload())).isEqualTo(claim);
        long index = log.append(1, EntryType.DATA, proposed.payload());
        owner.tell(new RaftEvent.ProposalAppended(proposed.proposalId(), index));
        outcomes.expectNoMessage();
        owner.tell(new RaftEvent.Committed(index, true));

        outcomes.expectMessage(new ProposalOutcome.Applied(77, index, new MetadataResult.Claimed(1, "c")));
    }

    @Test
    void proposalRejectedByRaftGetsNoLeader() {
        becomeLeader(1);
        propose(1, register(1, 1));
        RaftCommand.Propose proposed = raft.expectMessageClass(RaftCommand.Propose.class);
        owner.tell(new RaftEvent.ProposalRejected(proposed.proposalId(), proposed.term()));

        outcomes.expectMessage(new ProposalOutcome.NoLeader(1));
    }

    @Test
    void appendedProposalHasAnUnknownOutcomeWhenLeadershipIsLost() {
        becomeLeader(1);
        propose(1, register(1, 1));
        long proposalId = raft.expectMessageClass(RaftCommand.Propose.class).proposalId();
        owner.tell(new RaftEvent.ProposalAppended(proposalId, 2));
        follow(2, 2);

        outcomes.expectMessage(new ProposalOutcome.OutcomeUnknown(1));
    }

    @Test
    void appendedProposalHasAnUnknownOutcomeWhenLeadershipIsRegained() {
        becomeLeader(1);
        propose(1, register(1, 1));
        long proposalId = raft.expectMessageClass(RaftCommand.Propose.class).proposalId();
        owner.tell(new RaftEvent.RoleChanged(Role.LEADER, 3, OptionalInt.of(1), 2));
        owner.tell(new RaftEvent.ProposalAppended(proposalId, 2));

        outcomes.expectMessage(new ProposalOutcome.OutcomeUnknown(1));
    }

    @Test
    void followerForwardsProposalsToTheLeader() {
        follow(1, 2);
        propose(5, register(1, 1));

        assertThat(leader.receiveMessage())
                .isEqualTo(new MetadataReplica.ForwardedProposal(
                        5, MetadataCodec.toJson(register(1, 1)), outcomes.getRef()));
        outcomes.expectNoMessage();
    }

    @Test
    void forwardedProposalHasAnUnknownOutcomeWhenTheLeaderChanges() {
        follow(1, 2);
        propose(5, register(1, 1));
        leader.receiveMessage();
        follow(2, 3);
        outcomes.expectMessage(new ProposalOutcome.OutcomeUnknown(5));
        follow(3, 2);
        outcomes.expectNoMessage();
    }

    @Test
    void forwardedProposalHasAnUnknownOutcomeWhenTheRouteToTheLeaderChanges() {
        follow(1, 2);
        propose(5, register(1, 1));
        leader.receiveMessage();
        replica.tell(new MetadataReplica.MessagesLost(2));
        outcomes.expectMessage(new ProposalOutcome.OutcomeUnknown(5));
    }

    @Test
    void leaderAcceptsForwardedProposals() {
        becomeLeader(1);
        replica.tell(new MetadataReplica.ForwardedProposal(5, MetadataCodec.toJson(register(1, 1)), outcomes.getRef()));

        assertThat(MetadataCodec.decode(
                        raft.expectMessageClass(RaftCommand.Propose.class).payload()))
                .isEqualTo(register(1, 1));
    }

    @Test
    void forwardedProposalIsNotForwardedAgain() {
        follow(1, 2);
        replica.tell(new MetadataReplica.ForwardedProposal(5, MetadataCodec.toJson(register(1, 1)), outcomes.getRef()));

        outcomes.expectMessage(new ProposalOutcome.NoLeader(5));
        leader.expectNoMessage();
    }

    @Test
    void malformedForwardedProposalIsRejectedWithoutFailingTheReplica() {
        becomeLeader(1);
        replica.tell(new MetadataReplica.ForwardedProposal(5, "{\"v\":9}", outcomes.getRef()));
        outcomes.expectMessageClass(ProposalOutcome.ReplicaFailed.class);

        propose(6, register(1, 1));
        raft.expectMessageClass(RaftCommand.Propose.class);
        assertThat(view.failure()).isEmpty();
    }

    @Test
    void proposalFailsImmediatelyWithoutAReachableLeader() {
        propose(1, register(1, 1));
        outcomes.expectMessage(new ProposalOutcome.NoLeader(1));

        follow(1, 3); // broker 3 is unreachable
        propose(2, register(1, 1));
        outcomes.expectMessage(new ProposalOutcome.NoLeader(2));
    }

    @Test
    void proposalsBeyondTheLimitAreRejected() {
        becomeLeader(1);
        IntStream.rangeClosed(1, PROPOSALS_MAX + 1).forEach(id -> propose(id, register(1, id)));

        outcomes.expectMessage(new ProposalOutcome.Overloaded(PROPOSALS_MAX + 1, PROPOSALS_MAX));
    }

    // Learners

    @Test
    void leaderAddsRegisteredNonVotersAsLearners() {
        becomeLeader(1);
        log.append(1, new MetadataCommand.ClaimController(0, 1, "c"));
        log.append(1, register(1, 2));
        owner.tell(new RaftEvent.Committed(3, true));
        log.append(1, register(1, 7));
        owner.tell(new RaftEvent.Committed(4, true));

        raft.expectMessage(members(VOTERS, Set.of(7)));

        BrokerRegistration again = Samples.broker(7, "directory-7");
        log.append(1, new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), again));
        owner.tell(new RaftEvent.Committed(5, true));
        awaitApplied(5);
        raft.expectNoMessage();
    }

    @Test
    void newLeaderSetsLearnersOnlyAfterCatchingUp() {
        log.append(1, new MetadataCommand.ClaimController(0, 1, "c"));
        log.append(1, bootstrap(7));
        log.append(1, register(1, 8));
        log.append(2, EntryType.NOOP, Payload.EMPTY);
        owner.tell(new RaftEvent.RoleChanged(Role.LEADER, 2, OptionalInt.of(1), 4));
        owner.tell(new RaftEvent.Committed(2, false));
        awaitApplied(2);
        raft.expectNoMessage();

        owner.tell(new RaftEvent.Committed(4, true));
        raft.expectMessage(members(VOTERS, Set.of(7, 8)));
    }

    @Test
    void liveBrokerBecomesALearnerBeforeItRegisters() {
        becomeLeader(1);
        live = Set.of(1, 9);
        raft.expectMessage(members(VOTERS, Set.of(9)));
    }

    @Test
    void leaderPassesTargetVotersToRaftAndMetadataFollowsTheConfiguration() {
        becomeLeader(1);
        log.append(1, new MetadataCommand.ClaimController(0, 1, "c"));
        owner.tell(new RaftEvent.Committed(log.append(1, register(1, 7)), true));
        raft.expectMessage(members(VOTERS, Set.of(7)));

        long target = log.append(1, new MetadataCommand.SetVoters(1, new TreeSet<>(Set.of(1, 2, 7)), new TreeSet<>()));
        owner.tell(new RaftEvent.Committed(target, true));
        raft.expectMessage(members(Set.of(1, 2, 7), Set.of()));
        assertThat(view.current().quorum().voters()).isEqualTo(VOTERS);

        Membership changed = new Membership(Map.of(
                new NodeId(1), new Membership.Member(Membership.MemberType.VOTER, 0),
                new NodeId(2), new Membership.Member(Membership.MemberType.REJOINING, 5),
                new NodeId(3), new Membership.Member(Membership.MemberType.LEARNER, 0),
                new NodeId(7), new Membership.Member(Membership.MemberType.VOTER, 6)));
        long index = log.append(1, EntryType.CONFIGURATION, MembershipCodec.encode(changed));
        owner.tell(new RaftEvent.Committed(index, true));
        assertThat(awaitApplied(index).metadata().quorum()).satisfies(quorum -> {
            assertThat(quorum.voters()).containsExactly(1, 2, 7);
            assertThat(quorum.recovering()).containsExactly(2);
        });
    }

    private static RaftCommand members(Set<Integer> voters, Set<Integer> learners) {
        return new RaftCommand.SetMembers(
                voters.stream().map(NodeId::new).collect(Collectors.toSet()),
                learners.stream().map(NodeId::new).collect(Collectors.toSet()));
    }

    // Raft messages and termination

    @Test
    void peerMessagesAreDeliveredToTheRaftMember() {
        ReplicaMessage.PeerMessage message =
                new ReplicaMessage.PeerMessage(new Message.AppendAccepted(new NodeId(2), new NodeId(1), 1, 1));

        replica.tell(message);

        raft.expectMessage(new RaftCommand.Deliver(message.message()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"member failed", "member ended", "log unreadable", "entry unreadable", "entry missing"})
    void failureIsPublishedAndStopsTheReplica(String fault) {
        becomeLeader(1);
        propose(1, register(1, 1));
        long proposalId = raft.expectMessageClass(RaftCommand.Propose.class).proposalId();
        owner.tell(new RaftEvent.ProposalAppended(proposalId, 2));
        propose(2, register(1, 1));
        raft.expectMessageClass(RaftCommand.Propose.class);
        switch (fault) {
            case "member failed" -> owner.tell(new RaftEvent.Failed("fsync failed"));
            case "member ended" -> members.receiveMessage().tell(RaftCommand.Campaign.INSTANCE);
            case "log unreadable" -> {
                log.broken = true;
                owner.tell(new RaftEvent.Committed(2, true));
            }
            case "entry unreadable" -> {
                log.append(1, EntryType.DATA, Payload.wrap(new byte[] {1, 2, 3}));
                owner.tell(new RaftEvent.Committed(2, true));
            }
            default -> owner.tell(new RaftEvent.Committed(2, true));
        }

        assertThat(List.of(outcomes.receiveMessage(), outcomes.receiveMessage()))
                .containsExactlyInAnyOrder(
                        new ProposalOutcome.OutcomeUnknown(1), new ProposalOutcome.OutcomeUnknown(2));
        assertThat(states.receiveMessage().failure()).isPresent();
        propose(3, register(1, 1));
        assertThat(outcomes.expectMessageClass(ProposalOutcome.ReplicaFailed.class)
                        .requestId())
                .isEqualTo(3);
        replica.tell(new MetadataReplica.ForwardedProposal(4, "", outcomes.getRef()));
        outcomes.expectMessageClass(ProposalOutcome.ReplicaFailed.class);
        owner.tell(new RaftEvent.RoleChanged(Role.LEADER, 9, OptionalInt.of(1), 1));
        assertThat(view.current().appliedIndex()).isEqualTo(1);
    }

    @Test
    void quarantineRestartsTheReplicaAndKeepsThePublishedState() {
        becomeLeader(1);
        owner.tell(new RaftEvent.Quarantined());
        members.receiveMessage().tell(RaftCommand.Campaign.INSTANCE);
        states.expectTerminated(replica);
        assertThat(view.failure()).isEmpty();
        assertThat(view.caughtUp()).isTrue();
    }

    /** Brokers delete replicas that are not in the metadata, and a partial replay would lack all later topics. */
    @Test
    void restartedReplicaNeverPublishesOlderMetadata() {
        follow(1, 2);
        log.append(1, EntryType.NOOP, Payload.EMPTY);
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        log.append(1, bootstrap(1));
        owner.tell(new RaftEvent.Committed(3, true));
        awaitApplied(3);
        owner.tell(new RaftEvent.Quarantined());
        members.receiveMessage().tell(RaftCommand.Campaign.INSTANCE);
        states.expectTerminated(replica);

        start();
        follow(1, 2);
        owner.tell(new RaftEvent.Committed(2, false));
        owner.tell(new RaftEvent.Committed(3, true));
        log.append(1, register(3, 3));
        owner.tell(new RaftEvent.Committed(4, true));
        for (long applied = 3; applied < 4; ) {
            applied = states.receiveMessage().metadata().appliedIndex();
            assertThat(applied).isGreaterThanOrEqualTo(3);
        }
    }

    @Test
    void restartedReplicaThatFailsKeepsThePreviousMetadata() {
        becomeLeader(1);
        log.append(1, new MetadataCommand.ClaimController(0, 1, "c"));
        owner.tell(new RaftEvent.Committed(2, true));
        ClusterMetadata known = awaitApplied(2).metadata();
        owner.tell(new RaftEvent.Quarantined());
        members.receiveMessage().tell(RaftCommand.Campaign.INSTANCE);
        states.expectTerminated(replica);

        start();
        owner.tell(new RaftEvent.Failed("the same disk"));
        MetadataView.State failed = states.receiveMessage();
        assertThat(failed.failure()).contains("the same disk");
        assertThat(failed.metadata()).isEqualTo(known);
    }

    @Test
    void installedSnapshotReplacesTheAppliedState() {
        follow(1, 2);
        log.append(1, EntryType.NOOP, Payload.EMPTY);
        log.append(1, new MetadataCommand.ClaimController(0, 2, "c"));
        owner.tell(new RaftEvent.Committed(2, true));
        awaitApplied(2);
        ClusterMetadata further = view.current();
        while (further.appliedIndex() < 9) {
            further = further.skip(further.appliedIndex() + 1);
        }
        owner.tell(new RaftEvent.SnapshotInstalled(snapshotAt(9, further)));
        assertThat(awaitApplied(9).metadata()).isEqualTo(further);
        while (log.entries.size() < 9) {
            log.append(1, EntryType.NOOP, Payload.EMPTY);
        }
        log.append(1, bootstrap(1));
        owner.tell(new RaftEvent.Committed(10, true));
        assertThat(awaitApplied(10).metadata().broker(1)).isPresent();
    }

    @Test
    void replicaStartsFromTheSnapshotAtTheStartOfItsLog() {
        ClusterMetadata found = ClusterMetadata.EMPTY
                .apply(1, new MetadataCommand.ClaimController(0, 2, "c"))
                .next();
        owner.tell(new RaftEvent.Started(log, 1, 0, Optional.of(snapshotAt(1, found))));
        follow(1, 2);
        assertThat(awaitApplied(1).metadata()).isEqualTo(found);
    }

    @Test
    void olderHalfOfAnOversizedLogIsTruncated() {
        follow(1, 2);
        for (int i = 0; i < 9; i++) {
            log.append(1, EntryType.NOOP, Payload.EMPTY);
        }
        log.sizeBytes = LOG_BYTES_MAX + 1;
        owner.tell(new RaftEvent.Committed(9, true));
        raft.fishForMessage(
                Await.TIMEOUT,
                command -> command.equals(new RaftCommand.TruncatePrefix(5))
                        ? FishingOutcomes.complete()
                        : FishingOutcomes.continueAndIgnore());
    }

    @Test
    void largeSnapshotIsNotRebuiltForEveryFewEntries() {
        follow(1, 2);
        log.snapshotBytes = 100_000;
        List<Long> requestedAtBytes = new ArrayList<>();
        for (long sizeBytes = 2_000; sizeBytes <= 80_000; sizeBytes += 2_000) {
            log.sizeBytes = sizeBytes;
            long index = log.append(1, EntryType.NOOP, Payload.EMPTY);
            owner.tell(new RaftEvent.Committed(index, true));
            awaitApplied(index);
            // The read reaches the Raft member after any request that the entry has caused.
            replica.tell(new MetadataReplica.ReadIndex(KIT.system().ignoreRef()));
            if (raft.receiveMessage(Await.TIMEOUT) instanceof RaftCommand.TruncatePrefix) {
                requestedAtBytes.add(sizeBytes);
                raft.expectMessageClass(RaftCommand.ReadIndex.class, Await.TIMEOUT);
            }
        }

        // The fake log never shrinks, as if each snapshot had failed.
        assertThat(requestedAtBytes).containsExactly(52_000L, 66_000L);
    }

    static Snapshot snapshotAt(long index, ClusterMetadata metadata) {
        Membership voters = Membership.ofVoters(Set.of(new NodeId(1)));
        return new Snapshot(
                new LogPosition(index, 1), 0, Configuration.bootstrap(voters), MetadataCodec.encodeState(metadata));
    }

    @Test
    void everyRaftEventIsHandled() {
        List<RaftEvent> events = List.of(
                new RaftEvent.Started(log, 0, 0, Optional.empty()),
                new RaftEvent.RoleChanged(Role.FOLLOWER, 1, OptionalInt.empty(), 0),
                new RaftEvent.Appended(List.of()),
                new RaftEvent.Truncated(1),
                new RaftEvent.SnapshotInstalled(snapshotAt(1, ClusterMetadata.EMPTY.skip(1))),
                new RaftEvent.Committed(0, true),
                new RaftEvent.ProposalAppended(99, 1),
                new RaftEvent.CaughtUp(),
                new RaftEvent.MembershipCommitted(Membership.ofVoters(Set.of(new NodeId(1)))),
                new RaftEvent.MembersInSync(2, 0, 1),
                new RaftEvent.InSyncSetChanged(List.of(1)),
                new RaftEvent.ReadIndexResult(1, new ReadOutcome.Ready(1)),
                new RaftEvent.CorruptionDetected("a sector"),
                new RaftEvent.ProposalRejected(99, 1),
                new RaftEvent.Quarantined(),
                new RaftEvent.Failed("enough"));
        assertThat(events.stream().<Class<?>>map(Object::getClass))
                .containsExactlyInAnyOrderElementsOf(Stream.of(RaftEvent.class.getPermittedSubclasses())
                        .flatMap(kind -> Stream.of(kind.getPermittedSubclasses()))
                        .toList());

        events.forEach(owner::tell);

        MetadataView.State last = states.receiveMessage();
        while (last.failure().isEmpty()) {
            last = states.receiveMessage();
        }
        assertThat(last.failure()).contains("enough");
    }

    private void propose(long requestId, MetadataCommand command) {
        replica.tell(new MetadataReplica.Propose(requestId, command, outcomes.getRef()));
    }

    /** Makes the replica the leader of this term and commits the term's first entry. */
    private void becomeLeader(long term) {
        long index = log.append(term, EntryType.NOOP, Payload.EMPTY);
        owner.tell(new RaftEvent.RoleChanged(Role.LEADER, term, OptionalInt.of(1), index));
        owner.tell(new RaftEvent.Committed(index, true));
        raft.expectMessage(members(VOTERS, Set.of()));
        awaitApplied(index);
    }

    private static MetadataCommand bootstrap(int broker) {
        return new MetadataCommand.BootstrapFeatureLevel(1, FeatureRange.SUPPORTED.max(), Samples.broker(broker));
    }

    private void follow(long term, int leader) {
        owner.tell(new RaftEvent.RoleChanged(Role.FOLLOWER, term, OptionalInt.of(leader), log.entries.size()));
    }

    private MetadataView.State awaitApplied(long index) {
        MetadataView.State state = states.receiveMessage();
        while (state.metadata().appliedIndex() < index) {
            state = states.receiveMessage();
        }
        assertThat(state.metadata().appliedIndex()).isEqualTo(index);
        return state;
    }
}
