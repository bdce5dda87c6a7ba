package io.millrace.raft.runtime;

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
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.MemberRouter;
import io.millrace.raft.routing.TestMemberId;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.transport.FrameReceiver;
import io.millrace.raft.transport.PeerRejections;
import io.millrace.raft.transport.PeerTransport;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a quiesced member does no work. The test acts as the other two members and controls the clock. */
class QuiescedMemberTest {
    private static final NodeId SELF = new NodeId(1);
    private static final NodeId SECOND = new NodeId(2);
    private static final NodeId THIRD = new NodeId(3);
    private static final Duration AN_HOUR = Duration.ofHours(1);

    private static final ActorTestKit KIT =
            ActorTestKit.create("sleepers", ManualTime.config().withFallback(RaftFixtures.CONFIG));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static long lastGroupId;

    private final MemberId id = new TestMemberId(++lastGroupId, SELF.value());
    private final TestProbe<RaftEvent> parent = KIT.createTestProbe();
    private final TestProbe<Message> others = KIT.createTestProbe();
    private final AtomicLong nowMillis = new AtomicLong();
    private final AtomicInteger clockReads = new AtomicInteger();
    private final CompletableFuture<FrameReceiver> receiver = new CompletableFuture<>();
    private final CompletableFuture<FrameReceiver> unregistered = new CompletableFuture<>();
    private final Set<Integer> unreachable = ConcurrentHashMap.newKeySet();
    private final ActorRef<RaftCommand> member;

    QuiescedMemberTest(@TempDir Path directory) {
        RaftContext context = new TestRaftContext(
                Disk.in(directory, () -> DiskSpace.NORMAL),
                new OpenLogs(),
                RaftSettings.DEFAULT.withQuiesceAfterMillis(200).withLeaderSilenceTimeoutMillis(60_000),
                LogSettings.DEFAULT,
                new CacheBudget(new CacheBudget.Limits(1 << 20, 1 << 20)),
                new ProbeRouter(),
                new CapturingTransport(),
                new ElectionLimiter(),
                new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED),
                () -> {
                    clockReads.incrementAndGet();
                    return nowMillis.get();
                },
                () -> 0);
        Membership membership = Membership.ofVoters(new TreeSet<>(Set.of(SELF, SECOND, THIRD)));
        member = KIT.spawn(RaftActor.create(
                new RaftGroup(id, membership, true, 2, OffsetReader.withoutOffsets(), HashingStateMachine::new),
                context,
                parent.getRef()));
        parent.fishForMessage(
                RaftFixtures.TIMEOUT,
                event -> event instanceof RaftEvent.Started
                        ? FishingOutcomes.complete()
                        : FishingOutcomes.continueAndIgnore());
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
    @Tag("slow")
    void quiescedLeaderSendsNothingAndHasNoTimer() {
        leadUntilQuiesced();
        advance(AN_HOUR); // a leftover timer from before quiescing may still fire, with no effect
        int clockReadsBefore = clockReads.get();
        for (int i = 0; i < 3; i++) {
            advance(AN_HOUR);
        }
        assertThat(clockReads.get())
                .as("no timer fired, since a timer always reads the clock")
                .isEqualTo(clockReadsBefore);
        TIME.expectNoMessageFor(AN_HOUR, others);
    }

    @Test
    void quiescedFollowerSendsNothingAndHasNoTimer() {
        followUntilQuiesced();
        advance(AN_HOUR);
        int clockReadsBefore = clockReads.get();
        for (int i = 0; i < 3; i++) {
            advance(AN_HOUR);
        }
        assertThat(clockReads.get()).isEqualTo(clockReadsBefore);
        TIME.expectNoMessageFor(AN_HOUR, others);
    }

    @Test
    void followerCampaignsSoonAfterTheLeaderBecomesUnreachable() {
        followUntilQuiesced();
        advance(AN_HOUR);
        reportUnreachable(SECOND);
        status();
        advance(Duration.ofMillis(RaftSettings.DEFAULT.electionTimeoutMillisMin()));
        assertThat(await(Message.PreVoteRequest.class).to()).isEqualTo(SECOND);
        assertThat(await(Message.PreVoteRequest.class).to()).isEqualTo(THIRD);
    }

    @Test
    void leaderResumesHeartbeatsWhenItsFollowersBecomeUnreachable() {
        leadUntilQuiesced();
        advance(AN_HOUR);
        reportUnreachable(SECOND);
        reportUnreachable(THIRD);
        assertThat(await(Message.AppendRequest.class).to()).isEqualTo(SECOND);
        assertThat(await(Message.AppendRequest.class).to()).isEqualTo(THIRD);
    }

    @Test
    void activeFollowerCampaignsSoonAfterTheLeadersConnectionCloses() {
        deliver(new Message.AppendRequest(SECOND, SELF, 1, LogPosition.ZERO, List.of(), 0));
        await(Message.AppendAccepted.class);
        reportUnreachable(THIRD);
        advance(Duration.ofMillis(RaftSettings.DEFAULT.electionTimeoutMillisMin()));
        TIME.expectNoMessageFor(Duration.ofMillis(1), others);
        reportUnreachable(SECOND);
        status();
        advance(Duration.ofMillis(RaftSettings.DEFAULT.electionTimeoutMillisMin()));
        assertThat(await(Message.PreVoteRequest.class).to()).isEqualTo(SECOND);
    }

    @Test
    void stoppingLeaderWakesItsFollowers() {
        leadUntilQuiesced();
        KIT.stop(member, RaftFixtures.TIMEOUT);
        assertThat(await(Message.Resigned.class).to()).isEqualTo(SECOND);
        assertThat(await(Message.Resigned.class).to()).isEqualTo(THIRD);
        assertThat(unregistered.join()).isSameAs(receiver.join());
    }

    private void leadUntilQuiesced() {
        member.tell(RaftCommand.Campaign.INSTANCE);
        deliver(new Message.PreVoteResponse(SECOND, SELF, 1, true));
        await(Message.VoteRequest.class);
        deliver(new Message.VoteResponse(SECOND, SELF, 1, true));
        for (int i = 0; i < 5; i++) {
            deliver(new Message.AppendAccepted(SECOND, SELF, 1, 1));
            deliver(new Message.AppendAccepted(THIRD, SELF, 1, 1));
            advance(Duration.ofMillis(100));
        }
        assertThat(await(Message.Quiesce.class).to()).isEqualTo(SECOND);
        assertThat(await(Message.Quiesce.class).to()).isEqualTo(THIRD);
    }

    private void followUntilQuiesced() {
        Entry noop = new Entry(1, 1, EntryType.NOOP, Payload.EMPTY);
        deliver(new Message.AppendRequest(SECOND, SELF, 1, LogPosition.ZERO, List.of(noop), 0));
        await(Message.AppendAccepted.class);
        deliver(new Message.Quiesce(SECOND, SELF, 1, noop.position()));
        await(Message.AppendAccepted.class);
    }

    private void reportUnreachable(NodeId node) {
        unreachable.add(node.value());
        receiver.join().onReachabilityChanged(node.value(), false);
    }

    private void deliver(Message message) {
        member.tell(new RaftCommand.Deliver(message));
    }

    /** Advances the clock and waits until the member has handled all expired timers. */
    private void advance(Duration time) {
        nowMillis.addAndGet(time.toMillis());
        TIME.timePasses(time);
        status();
    }

    private void status() {
        TestProbe<RaftStatus> probe = KIT.createTestProbe();
        member.tell(new RaftCommand.GetStatus(probe.getRef()));
        probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private <M extends Message> M await(Class<M> type) {
        List<Message> seen = others.fishForMessage(
                RaftFixtures.TIMEOUT,
                sent -> type.isInstance(sent) ? FishingOutcomes.complete() : FishingOutcomes.continueAndIgnore());
        return type.cast(seen.get(0));
    }

    private final class CapturingTransport implements PeerTransport {
        @Override
        public PeerRejections rejections() {
            return PeerTransport.NONE.rejections();
        }

        @Override
        public void register(GroupKey group, FrameReceiver member) {
            receiver.complete(member);
        }

        @Override
        public void unregister(GroupKey group, FrameReceiver member) {
            unregistered.complete(member);
        }
    }

    private final class ProbeRouter implements MemberRouter {
        @Override
        public void sendRaftMessage(MemberId to, GroupKey address, Message message) {
            others.getRef().tell(message);
        }

        @Override
        public boolean isReachable(int broker) {
            return !unreachable.contains(broker);
        }
    }
}
