package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.persistence.testkit.ProcessingSuccess;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import akka.persistence.testkit.javadsl.SnapshotTestKit;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.message.TransferRejection;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.MemberRouter;
import io.millrace.raft.routing.TestMemberId;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.transport.PeerTransport;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a single member. The test acts as its parent and as the other two members. The clock is frozen, so only
 * messages drive the member.
 */
class RaftActorTest {
    private static final RaftSettings NO_TIMEOUTS =
            new RaftSettings(1_000_000, 10_000_000, 20_000_000, 10, 1 << 20, 8 << 20, 64);
    static final NodeId SELF = new NodeId(1);
    static final NodeId SECOND = new NodeId(2);
    static final NodeId THIRD = new NodeId(3);

    private static final ActorTestKit KIT = ActorTestKit.create("members", RaftFixtures.CONFIG);
    private static final PersistenceTestKit JOURNAL = PersistenceTestKit.create(KIT.system());
    private static long lastGroupId;

    private final Path directory;
    private Disk disk;
    private final MemberId id = new TestMemberId(++lastGroupId, SELF.value());
    private final String journalId = "raft|" + id.entityId();
    private final OpenLogs openLogs = new OpenLogs();
    private final TestProbe<RaftEvent> parent = KIT.createTestProbe();
    private final ElectionLimiter electionLimiter = new ElectionLimiter(1);
    private final TestProbe<Message> peer = KIT.createTestProbe();
    private ActorRef<RaftCommand> member;

    RaftActorTest(@TempDir Path directory) {
        this.directory = directory;
        this.disk = Disk.in(directory, () -> DiskSpace.NORMAL);
        member = start();
    }

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @AfterEach
    void stop() {
        KIT.stop(member, RaftFixtures.TIMEOUT);
    }

    private ActorRef<RaftCommand> start() {
        return start(Set.of(SELF, SECOND, THIRD), 2);
    }

    private ActorRef<RaftCommand> start(Set<NodeId> bootstrapMembers, int others) {
        return KIT.spawn(
                member(id, disk, openLogs, electionLimiter, bootstrapMembers, others, parent.getRef(), peer.getRef()));
    }

    /** Returns a bootstrap member of a group with the second and third nodes. */
    static Behavior<RaftCommand> member(
            MemberId id, Disk disk, OpenLogs openLogs, ActorRef<RaftEvent> parent, ActorRef<Message> peers) {
        return member(id, disk, openLogs, new ElectionLimiter(), Set.of(SELF, SECOND, THIRD), 2, parent, peers);
    }

    private static Behavior<RaftCommand> member(
            MemberId id,
            Disk disk,
            OpenLogs openLogs,
            ElectionLimiter electionLimiter,
            Set<NodeId> bootstrapMembers,
            int others,
            ActorRef<RaftEvent> parent,
            ActorRef<Message> peers) {
        RaftContext context = new TestRaftContext(
                disk,
                openLogs,
                NO_TIMEOUTS,
                LogSettings.DEFAULT,
                new CacheBudget(new CacheBudget.Limits(1 << 20, 1 << 20)),
                new ProbeRouter(peers),
                PeerTransport.NONE,
                electionLimiter,
                new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED),
                () -> 0,
                () -> 0);
        Membership membership = Membership.ofVoters(new TreeSet<>(bootstrapMembers));
        return RaftActor.create(
                new RaftGroup(id, membership, true, others, OffsetReader.withoutOffsets(), HashingStateMachine::new),
                context,
                parent);
    }

    private void restart() {
        KIT.stop(member, RaftFixtures.TIMEOUT);
        member = start();
        awaitStart();
    }

    private void awaitStart() {
        await(RaftEvent.Started.class);
    }

    private <E extends RaftEvent> E await(Class<E> type) {
        List<RaftEvent> seen = parent.fishForMessage(
                RaftFixtures.TIMEOUT,
                event -> type.isInstance(event) ? FishingOutcomes.complete() : FishingOutcomes.continueAndIgnore());
        return type.cast(seen.get(0));
    }

    private void deliver(Message message) {
        member.tell(new RaftCommand.Deliver(message));
    }

    private void requestVote(NodeId candidate, long term) {
        deliver(new Message.VoteRequest(candidate, SELF, term, LogPosition.ZERO));
    }

    private Message nextResponse() {
        return peer.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private RaftStatus status() {
        TestProbe<RaftStatus> probe = KIT.createTestProbe();
        member.tell(new RaftCommand.GetStatus(probe.getRef()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    /** Akka replays its stash recursively, so a few thousand stashed commands would overflow the stack. */
    @Test
    void memberContinuesAfterItsJournalHasHungUnderAFloodOfMessages() {
        awaitStart();
        CompletableFuture<Void> diskReturns = new CompletableFuture<>();
        JOURNAL.withPolicy((id, operation) -> {
            diskReturns.join();
            return ProcessingSuccess.getInstance();
        });
        try {
            requestVote(SECOND, 1);
            for (int i = 0; i < 50_000; i++) {
                deliver(new Message.AppendRequest(SECOND, SELF, 1, LogPosition.ZERO, List.of(), 0));
                member.tell(RaftCommand.YieldLeadership.INSTANCE);
            }
            member.tell(new RaftCommand.Propose(1, 7, Payload.EMPTY));
            member.tell(new RaftCommand.ReadIndex(8));
            assertThat(await(RaftEvent.ReadIndexResult.class).outcome())
                    .isEqualTo(new ReadOutcome.Rejected(ReadOutcome.Reason.OVERLOADED));
            peer.expectNoMessage(Duration.ZERO);
        } finally {
            JOURNAL.resetPolicy();
            diskReturns.complete(null);
        }

        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, SECOND, 1, true));
        assertThat(await(RaftEvent.ProposalRejected.class).proposalId()).isEqualTo(7);
        assertThat(status().role()).isEqualTo(Role.FOLLOWER);
    }

    @Test
    void memberWhoseLogMayLackEntriesDoesNotVote() throws IOException {
        awaitStart();
        requestVote(SECOND, 1);
        nextResponse();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        Storage storage = disk.storageOf(id);
        storage.create("loss-suspected").close();

        member = start(Set.of(SELF), 0);
        assertThat(await(RaftEvent.Failed.class).problem()).contains("millrace cluster recover");
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);

        LossMark.tolerate(storage); // This must not let a member with peers vote.
        member = start();
        awaitStart();
        assertThat(LossMark.read(storage)).as("the mark for offline tools").isEqualTo(LossMark.TOLERATED);
        LossMark.clear(storage); // The journal has recorded the loss too.
        restart();
        requestVote(THIRD, 2);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, THIRD, 2, false));
    }

    @Test
    void stoppingUnregistersTheLog() {
        awaitStart();
        assertThat(openLogs.after("")).isPresent();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        assertThat(openLogs.after("")).isEmpty();
    }

    @Test
    void preVoteReceivedDuringStartupGetsAResponse() {
        deliver(new Message.PreVoteRequest(SECOND, SELF, 1, LogPosition.ZERO));
        assertThat(nextResponse()).isEqualTo(new Message.PreVoteResponse(SELF, SECOND, 1, true));
    }

    @Test
    void campaignsOnceGrantedAPermitAndReleasesItWhenALeaderIsKnown() {
        awaitStart();
        ElectionLimiter.Ticket others = electionLimiter.newTicket("group", () -> {});
        others.acquire(false);
        member.tell(RaftCommand.Campaign.INSTANCE);
        assertThat(status().role()).isEqualTo(Role.FOLLOWER);

        others.release();
        Await.untilAsserted(() -> assertThat(status().role()).isEqualTo(Role.PRE_CANDIDATE));
        TestProbe<String> next = KIT.createTestProbe();
        assertThat(electionLimiter
                        .newTicket("group", () -> next.getRef().tell("granted"))
                        .acquire(false))
                .isFalse();
        deliver(new Message.AppendRequest(SECOND, SELF, 3, LogPosition.ZERO, List.of(), 0));
        next.expectMessage(RaftFixtures.TIMEOUT, "granted");
    }

    @Test
    void lostLogIsFatalForASoleReplicaButRebuiltIfOthersExist() throws IOException {
        awaitStart();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        member = start(Set.of(SELF), 0);
        member.tell(RaftCommand.Campaign.INSTANCE);
        await(RaftEvent.Committed.class);
        KIT.stop(member, RaftFixtures.TIMEOUT);
        deleteLog();

        member = start(Set.of(SELF), 0);
        assertThat(await(RaftEvent.Failed.class).problem()).contains("no other replica");
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);

        member = start(Set.of(SELF), 2);
        awaitStart();
        member.tell(RaftCommand.Campaign.INSTANCE);
        assertThat(status().role())
                .as("cannot vote until the other members readmit it")
                .isEqualTo(Role.FOLLOWER);
    }

    @Test
    void stoppingReleasesTheElectionPermit() {
        awaitStart();
        member.tell(RaftCommand.Campaign.INSTANCE);
        TestProbe<String> next = KIT.createTestProbe();
        assertThat(status().hardState().term()).isZero();
        assertThat(electionLimiter
                        .newTicket("group", () -> next.getRef().tell("granted"))
                        .acquire(false))
                .isFalse();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        next.expectMessage(RaftFixtures.TIMEOUT, "granted");
    }

    @Test
    void voteIsJournaledAndSurvivesRestart() {
        awaitStart();
        requestVote(SECOND, 5);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, SECOND, 5, true));
        assertThat(JOURNAL.persistedInStorage(journalId))
                .last()
                .isEqualTo(PersistedHardState.of(new HardState(5, Optional.of(SECOND))));

        restart();
        assertThat(status().hardState().term()).isEqualTo(5);
        assertThat(status().hardState().vote()).isEqualTo(Optional.of(SECOND));
        requestVote(THIRD, 5);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, THIRD, 5, false));
        requestVote(SECOND, 5);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, SECOND, 5, true));
    }

    /** Journal snapshots are not fsynced, so a power failure can leave one unreadable. */
    @Test
    void voteSurvivesRestartWithDeletedEventsAndUnreadableSnapshot() {
        awaitStart();
        long terms = 350;
        for (long term = 1; term <= terms; term++) {
            requestVote(SECOND, term);
            nextResponse();
        }
        Await.untilAsserted(
                () -> assertThat(JOURNAL.persistedInStorage(journalId).size()).isLessThan((int) terms));
        SnapshotTestKit.create(KIT.system()).failNextRead(journalId);
        restart();
        assertThat(status().hardState()).isEqualTo(new HardState(terms, Optional.of(SECOND)));
    }

    @Test
    void journalFailureWithholdsTheVoteAndStopsTheMember() {
        awaitStart();
        JOURNAL.failNextPersisted(journalId);
        requestVote(SECOND, 5);
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);
        peer.expectNoMessage(Duration.ZERO);

        restart();
        requestVote(THIRD, 5);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, THIRD, 5, true));
    }

    @Test
    void termIsJournaledBeforeItsEntriesAreAccepted() {
        awaitStart();
        JOURNAL.failNextPersisted(journalId);
        deliver(new Message.AppendRequest(SECOND, SELF, 3, LogPosition.ZERO, List.of(), 0));
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);
        peer.expectNoMessage(Duration.ZERO);
    }

    @Test
    void unreadableJournalStopsTheMemberWithAReason() {
        awaitStart();
        requestVote(SECOND, 5);
        nextResponse();
        KIT.stop(member, RaftFixtures.TIMEOUT);

        JOURNAL.failNextRead(journalId);
        member = start();
        RaftEvent.Failed failed = await(RaftEvent.Failed.class);
        assertThat(failed.problem()).contains("cannot read term and vote");
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);
    }

    @Test
    void logThatCannotBeOpenedStopsTheMemberWithAReason() throws IOException {
        awaitStart();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        deleteLog();
        Files.createFile(directory.resolve(id.group()));

        member = start();
        RaftEvent.Failed failed = await(RaftEvent.Failed.class);
        assertThat(failed.problem()).contains("cannot open the log");
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);
    }

    private void deleteLog() throws IOException {
        Path files = directory.resolve(id.group());
        try (var all = Files.list(files)) {
            for (Path file : all.toList()) {
                Files.delete(file);
            }
        }
        Files.delete(files);
    }

    private long incarnationInResponseTo(NodeId leader, long term) {
        append(leader, term, new LogPosition(100, term));
        return ((Message.AppendRejected) nextResponse()).incarnation();
    }

    @Test
    void memberWithLostLogCannotVoteAndReportsANewIncarnation() throws IOException {
        awaitStart();
        requestVote(SECOND, 5);
        nextResponse();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        deleteLog();

        member = start();
        awaitStart();
        requestVote(SECOND, 6);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, SECOND, 6, false));
        long incarnation = incarnationInResponseTo(SECOND, 6);
        assertThat(incarnation).isNotZero();
        restart();
        assertThat(incarnationInResponseTo(SECOND, 6)).isEqualTo(incarnation);
    }

    @Test
    void memberWithLostJournalCannotVoteAndReportsANewIncarnation() {
        awaitStart();
        append(SECOND, 3, LogPosition.ZERO, entry(1, 3));
        assertThat(accepted()).isEqualTo(1);
        KIT.stop(member, RaftFixtures.TIMEOUT);
        JOURNAL.clearByPersistenceId(journalId);

        member = start();
        awaitStart();
        requestVote(SECOND, 6);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, SECOND, 6, false));
        assertThat(incarnationInResponseTo(SECOND, 6)).isNotZero();
        assertThat(status().lastPosition()).isEqualTo(new LogPosition(1, 3));
    }

    @Test
    void corruptedLogIsQuarantinedAndRebuilt() throws IOException {
        stopAndCorruptLog();

        member = start();
        awaitStart();
        assertThat(status().lastPosition()).isEqualTo(LogPosition.ZERO);
        requestVote(SECOND, 6);
        assertThat(nextResponse()).isEqualTo(new Message.VoteResponse(SELF, SECOND, 6, false));
        assertThat(directory.resolve(id.group() + Disk.QUARANTINE_SUFFIX)).isDirectory();
    }

    @Test
    void quarantineDependsOnCurrentReplicasNotBootstrapMembers() throws IOException {
        stopAndCorruptLog();

        member = start(Set.of(SELF, SECOND, THIRD), 1);
        await(RaftEvent.Failed.class);
        parent.expectTerminated(member, RaftFixtures.TIMEOUT);
        assertThat(directory.resolve(id.group() + Disk.QUARANTINE_SUFFIX)).doesNotExist();

        member = start(Set.of(SELF), 2);
        awaitStart();
        assertThat(status().lastPosition()).isEqualTo(LogPosition.ZERO);
    }

    private void stopAndCorruptLog() throws IOException {
        awaitStart();
        append(SECOND, 3, LogPosition.ZERO, entry(1, 3), entry(2, 3));
        assertThat(accepted()).isEqualTo(2);
        append(SECOND, 3, new LogPosition(2, 3), entry(3, 3));
        assertThat(accepted()).isEqualTo(3);
        KIT.stop(member, RaftFixtures.TIMEOUT);
        Path group = directory.resolve(id.group());
        try (var files = Files.list(group)) {
            for (Path file : files.toList()) {
                byte[] bytes = Files.readAllBytes(file);
                if (file.toString().endsWith(".index")) {
                    Files.delete(file);
                } else {
                    bytes[70] ^= 1; // in the first frame
                    Files.write(file, bytes);
                }
            }
        }
    }

    /** Makes the member the leader of term 1, with its no-op entry committed. */
    private void becomeLeader() {
        awaitStart();
        member.tell(RaftCommand.Campaign.INSTANCE);
        deliver(new Message.PreVoteResponse(SECOND, SELF, 1, true));
        deliver(new Message.VoteResponse(SECOND, SELF, 1, true));
        deliver(new Message.AppendAccepted(SECOND, SELF, 1, 1));
        await(RaftEvent.Committed.class);
    }

    @Test
    void membershipChangeSurvivesRestart() {
        becomeLeader();
        member.tell(new RaftCommand.SetTarget(Set.of(SELF, SECOND)));
        assertThat(status().membership().voters()).containsExactly(SELF, SECOND);
        deliver(new Message.AppendAccepted(SECOND, SELF, 1, 2));
        await(RaftEvent.Committed.class); // with two voters, a commit implies that the entry is on the local disk
        restart();
        assertThat(status().membership().voters()).containsExactly(SELF, SECOND);
    }

    @Test
    void proposalsAreQueuedDuringLeadershipTransfer() {
        becomeLeader();
        TestProbe<TransferOutcome> replies = KIT.createTestProbe();
        member.tell(new RaftCommand.TransferLeadership(THIRD, replies.getRef()));
        member.tell(new RaftCommand.Propose(1, 77, Payload.EMPTY));
        assertThat(status().lastPosition()).isEqualTo(new LogPosition(1, 1));
        replies.expectNoMessage(Duration.ZERO);
        deliver(new Message.VoteRequest(THIRD, SELF, 2, new LogPosition(1, 1), true));
        replies.expectMessage(new TransferOutcome.Transferred());
        assertThat(await(RaftEvent.ProposalRejected.class).proposalId()).isEqualTo(77);
        // The role change must come second. Otherwise the parent would report the proposal's outcome as unknown.
        assertThat(await(RaftEvent.RoleChanged.class).role()).isEqualTo(Role.FOLLOWER);
    }

    @Test
    void transferToANonVoterIsRejectedImmediately() {
        becomeLeader();
        TestProbe<TransferOutcome> replies = KIT.createTestProbe();
        member.tell(new RaftCommand.TransferLeadership(new NodeId(9), replies.getRef()));
        replies.expectMessage(new TransferOutcome.Rejected(TransferRejection.NOT_A_VOTER));
    }

    private void startOn(Disk another) {
        awaitStart();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        disk = another;
        member = start();
    }

    private static void awaitBlockedOn(TestDisk disk) {
        Await.untilAsserted(() -> assertThat(disk.blockedOperations()).isPositive());
    }

    private static Entry entry(long index, long term) {
        return new Entry(index, term, EntryType.NOOP, Payload.EMPTY);
    }

    private void append(NodeId leader, long term, LogPosition previous, Entry... entries) {
        deliver(new Message.AppendRequest(leader, SELF, term, previous, List.of(entries), 0));
    }

    private long accepted() {
        return ((Message.AppendAccepted) nextResponse()).matchIndex();
    }

    @Test
    void truncatedEntriesAreNotReadableWhileStillOnDisk() {
        TestDisk hanging = new TestDisk();
        startOn(hanging);
        ReplicaLog log = await(RaftEvent.Started.class).log();
        append(SECOND, 1, LogPosition.ZERO, entry(1, 1), entry(2, 1), entry(3, 1));
        assertThat(accepted()).isEqualTo(3);
        hanging.hang();
        try {
            append(THIRD, 2, new LogPosition(1, 1), entry(2, 2));
            assertThat(await(RaftEvent.Truncated.class).fromIndex()).isEqualTo(2);
            awaitBlockedOn(hanging);
            assertThat(log.read(1, 3, 1 << 20).toCompletableFuture().join()).doesNotContain(entry(2, 1), entry(3, 1));
            assertThat(log.read(2, 3, 1 << 20).toCompletableFuture().join()).containsExactly(entry(2, 2));
            assertThat(log.read(3, 3, 1 << 20).toCompletableFuture().join()).isEmpty();
            peer.expectNoMessage(Duration.ZERO); // no entry of the new term is on disk yet
        } finally {
            hanging.resume();
        }
        assertThat(accepted()).isEqualTo(2);
    }

    @Test
    void durabilityReportForTruncatedEntriesIsIgnored() {
        TestDisk hanging = new TestDisk();
        startOn(hanging);
        awaitStart();
        append(SECOND, 1, LogPosition.ZERO, entry(1, 1));
        assertThat(accepted()).isEqualTo(1);
        hanging.hangFsyncs();
        try {
            append(SECOND, 1, new LogPosition(1, 1), entry(2, 1), entry(3, 1));
            awaitBlockedOn(hanging);
            append(THIRD, 2, new LogPosition(1, 1), entry(2, 2));
            await(RaftEvent.Truncated.class);
        } finally {
            hanging.resume();
        }
        assertThat(accepted()).isEqualTo(2);
        assertThat(status().durableIndex()).isEqualTo(2);
        assertThat(status().lastPosition()).isEqualTo(new LogPosition(2, 2));
    }

    @Test
    void recoversTheLastTermAndVoteFromEveryJournalPrefix() {
        awaitStart();
        requestVote(SECOND, 5);
        nextResponse();
        deliver(new Message.AppendRequest(THIRD, SELF, 6, LogPosition.ZERO, List.of(), 0));
        nextResponse();
        deliver(new Message.AppendRequest(SECOND, SELF, 7, LogPosition.ZERO, List.of(), 0));
        nextResponse();
        List<Object> journal = JOURNAL.persistedInStorage(journalId);
        assertThat(journal).hasSizeGreaterThanOrEqualTo(3);
        for (int length = 0; length <= journal.size(); length++) {
            KIT.stop(member, RaftFixtures.TIMEOUT);
            JOURNAL.clearByPersistenceId(journalId);
            JOURNAL.persistForRecovery(journalId, journal.subList(0, length));
            member = start();
            awaitStart();
            PersistedHardState last = length == 0
                    ? PersistedHardState.of(HardState.INITIAL)
                    : (PersistedHardState) journal.get(length - 1);
            assertThat(status().hardState()).isEqualTo(last.toHardState());
        }
    }

    /** A router that sends the messages for all other members to one probe. */
    private record ProbeRouter(ActorRef<Message> probe) implements MemberRouter {
        @Override
        public void sendRaftMessage(MemberId to, GroupKey address, Message message) {
            probe.tell(message);
        }

        @Override
        public boolean isReachable(int broker) {
            return true;
        }
    }
}
