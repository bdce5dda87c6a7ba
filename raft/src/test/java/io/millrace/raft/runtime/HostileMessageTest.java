package io.millrace.raft.runtime;

import static io.millrace.raft.transport.RaftMessageCodecTest.encode;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.MessageValidator;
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
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.SnapshotId;
import io.millrace.raft.transport.FrameReceiver;
import io.millrace.raft.transport.InboundFrame;
import io.millrace.raft.transport.PeerRejections;
import io.millrace.raft.transport.PeerTransport;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that messages which no correct member sends leave a running member unchanged. */
class HostileMessageTest {
    private static final NodeId SELF = new NodeId(1);
    private static final NodeId PEER = new NodeId(2);
    private static final ActorTestKit KIT =
            ActorTestKit.create("hostile", ManualTime.config().withFallback(RaftFixtures.CONFIG));
    private static final AtomicLong LAST_GROUP_ID = new AtomicLong();

    private final TestProbe<RaftEvent> parent = KIT.createTestProbe();
    private final AtomicLong nowMillis = new AtomicLong(1_800_000_000_000L);
    private final Network network = new Network();
    private final ActorRef<RaftCommand> member;

    HostileMessageTest(@TempDir Path directory) {
        RaftContext context = new TestRaftContext(
                Disk.in(directory, () -> DiskSpace.NORMAL),
                new OpenLogs(),
                RaftSettings.DEFAULT,
                LogSettings.DEFAULT,
                new CacheBudget(new CacheBudget.Limits(1 << 20, 1 << 20)),
                network,
                network,
                new ElectionLimiter(),
                new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED),
                nowMillis::get,
                nowMillis::get);
        MemberId id = new TestMemberId(LAST_GROUP_ID.incrementAndGet(), SELF.value());
        Membership membership = Membership.ofVoters(new TreeSet<>(Set.of(SELF, PEER, new NodeId(3))));
        member = KIT.spawn(RaftActor.create(
                new RaftGroup(id, membership, true, 2, OffsetReader.recordBatches(), HashingStateMachine::new),
                context,
                parent.getRef()));
        await(RaftEvent.Started.class);
    }

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @AfterEach
    void stop() {
        KIT.stop(member, RaftFixtures.TIMEOUT);
    }

    @Test
    void malformedFramesCloseTheConnection() {
        assertThat(rejectionOf(ByteBuffer.wrap(new byte[] {1, 2, 3}))).contains("truncated");
        assertThat(rejectionOf(ByteBuffer.allocate(17).put(0, (byte) 99))).contains("Unknown Raft message type 99");
        assertThat(rejectionOf(ByteBuffer.allocate(18).put(0, (byte) 9))).contains("extra bytes");
        assertThat(status().hardState().term()).isZero();
    }

    @Test
    void senderMustOwnTheConnection() {
        assertThat(rejectionOf(encode(new Message.Resigned(new NodeId(3), SELF, 5))))
                .contains("the connection belongs to broker 2");
        assertThat(status().hardState().term()).isZero();
    }

    @Test
    void impossibleMessagesAreRejectedOnBothPaths() {
        List<Message> impossible = List.of(
                new Message.Resigned(PEER, SELF, Long.MAX_VALUE),
                new Message.PreVoteResponse(PEER, SELF, 1L << 62, false),
                new Message.Resigned(PEER, SELF, -1),
                new Message.Resigned(PEER, new NodeId(3), 5),
                new Message.AppendAccepted(PEER, SELF, 5, -1),
                new Message.AppendRejected(PEER, SELF, 5, Long.MIN_VALUE, LogPosition.ZERO),
                new Message.VoteRequest(PEER, SELF, 5, new LogPosition(1, 6)),
                new Message.Quiesce(PEER, SELF, 5, LogPosition.ZERO),
                new Message.InstallSnapshot(
                        PEER,
                        SELF,
                        5,
                        new SnapshotId(new LogPosition(1, 1), 9, 0, new CompactedLogId(1, -5)),
                        0,
                        Payload.EMPTY),
                new Message.InstallSnapshot(
                        PEER, SELF, 5, new SnapshotId(new LogPosition(1, 1), -1, 0), 0, Payload.EMPTY),
                append(5, new LogPosition(Long.MAX_VALUE, 1)),
                append(5, new LogPosition(-1, 1)),
                append(5, LogPosition.ZERO, noop(1, 6)),
                append(5, LogPosition.ZERO, noop(1, 3), noop(2, 2)),
                append(5, LogPosition.ZERO, new Entry(1, 5, EntryType.CONFIGURATION, Payload.EMPTY)),
                append(5, LogPosition.ZERO, new Entry(1, 5, EntryType.DATA, Payload.wrap(new byte[100]))));
        for (Message message : impossible) {
            assertThat(rejectionOf(encode(message))).as("%s", message).isNotEmpty();
            deliver(message);
        }
        deliver(append(5, LogPosition.ZERO, noop(2, 5))); // The encoding cannot express a gap.

        assertThat(status().hardState().term()).isZero();
        assertThat(network.rejections.messages()).isEqualTo(impossible.size() + 1);
    }

    @Test
    void electionFollowsTheHighestAcceptableTerm() {
        long highest = MessageValidator.termMax(nowMillis.get());
        deliver(new Message.Resigned(PEER, SELF, highest));
        deliver(new Message.Resigned(PEER, SELF, highest + 1));
        assertThat(status().hardState().term()).isEqualTo(highest);

        nowMillis.incrementAndGet();
        winElection(highest + 1);
    }

    @Test
    void leaderIgnoresContradictions() {
        winElection(1);
        deliver(append(1, LogPosition.ZERO));
        deliver(new Message.LeadershipProbe(PEER, SELF, 1, 1));
        deliver(new Message.AppendAccepted(PEER, SELF, 1, 1_000));
        assertThat(status().role()).isEqualTo(Role.LEADER);
        assertThat(network.rejections.messages()).isEqualTo(3);
    }

    @Test
    void conflictWithACommittedEntryStopsTheMemberOnlyIfItPersists() {
        deliver(new Message.AppendRequest(PEER, SELF, 1, LogPosition.ZERO, List.of(noop(1, 1)), 1));
        Message conflict = append(2, LogPosition.ZERO, noop(1, 2));
        for (int i = 0; i < 20; i++) {
            deliver(conflict);
        }
        assertThat(status().hardState().term()).isOne();

        nowMillis.addAndGet(60_000);
        deliver(new Message.AppendRequest(PEER, SELF, 1, new LogPosition(1, 1), List.of(noop(2, 1)), 2));
        for (int i = 0; i < 20; i++) {
            deliver(conflict);
        }
        assertThat(status().commitIndex()).isEqualTo(2);

        nowMillis.addAndGet(60_000);
        deliver(conflict);
        assertThat(await(RaftEvent.Failed.class).problem()).contains("committed entry 1");
    }

    private void winElection(long term) {
        member.tell(RaftCommand.Campaign.INSTANCE);
        deliver(new Message.PreVoteResponse(PEER, SELF, term, true));
        deliver(new Message.VoteResponse(PEER, SELF, term, true));
        assertThat(status().role()).isEqualTo(Role.LEADER);
    }

    private static Message append(long term, LogPosition previous, Entry... entries) {
        return new Message.AppendRequest(PEER, SELF, term, previous, List.of(entries), 0);
    }

    private static Entry noop(long index, long term) {
        return new Entry(index, term, EntryType.NOOP, Payload.EMPTY);
    }

    /** Delivers a frame on the connection of broker 2, and returns why it was rejected, or an empty string. */
    private String rejectionOf(ByteBuffer bytes) {
        Frame frame = new Frame(
                new GroupKey(1, 0), PEER.value(), bytes, new CompletableFuture<>(), new CompletableFuture<>());
        network.receiver.join().onFrame(frame);
        status();
        assertThat(frame.released()).isDone();
        return frame.rejection().getNow("");
    }

    /** Delivers a message as sharding would. */
    private void deliver(Message message) {
        member.tell(new RaftCommand.Deliver(message));
    }

    private RaftStatus status() {
        TestProbe<RaftStatus> probe = KIT.createTestProbe();
        member.tell(new RaftCommand.GetStatus(probe.getRef()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private <E extends RaftEvent> E await(Class<E> type) {
        return type.cast(parent.fishForMessage(
                        RaftFixtures.TIMEOUT,
                        event -> type.isInstance(event)
                                ? FishingOutcomes.complete()
                                : FishingOutcomes.continueAndIgnore())
                .get(0));
    }

    private record Frame(
            GroupKey group,
            int brokerId,
            ByteBuffer bytes,
            CompletableFuture<Boolean> released,
            CompletableFuture<String> rejection)
            implements InboundFrame {
        @Override
        public void release() {
            released.complete(true);
        }

        @Override
        public void reject(String problem) {
            rejection.complete(problem);
        }
    }

    /** A network that discards everything that the member sends. */
    private static final class Network implements PeerTransport, MemberRouter {
        final PeerRejections rejections = new PeerRejections();
        final CompletableFuture<FrameReceiver> receiver = new CompletableFuture<>();

        @Override
        public PeerRejections rejections() {
            return rejections;
        }

        @Override
        public void register(GroupKey group, FrameReceiver member) {
            receiver.complete(member);
        }

        @Override
        public void unregister(GroupKey group, FrameReceiver member) {}

        @Override
        public void sendRaftMessage(MemberId to, GroupKey address, Message message) {}

        @Override
        public boolean isReachable(int brokerId) {
            return true;
        }
    }
}
