package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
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
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.MemberRouter;
import io.millrace.raft.routing.TestMemberId;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.StateMachine;
import io.millrace.raft.transport.PeerTransport;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests snapshot transfer between three Raft actors with real files. */
class SnapshotTransferTest {
    private static final Membership VOTERS = Membership.ofVoters(Set.of(new NodeId(1), new NodeId(2), new NodeId(3)));
    private static final int ENTRIES = 100;
    /** A small message size, so that a snapshot needs several chunks. */
    private static final RaftSettings SMALL_CHUNKS = new RaftSettings(20, 100, 200, 5, 300, 8 << 20, 64);

    private final ActorTestKit kit = ActorTestKit.create(RaftFixtures.CONFIG);
    private final Map<Integer, ActorRef<RaftCommand>> members = new ConcurrentHashMap<>();
    private final Map<Integer, TestProbe<RaftEvent>> parents = new ConcurrentHashMap<>();
    private final Set<Long> proposedTerms = ConcurrentHashMap.newKeySet();

    private final Path directory;

    /** The network loses the first chunk, and any others during this many heartbeats. */
    private static final int LOSSY_HEARTBEATS = 20;

    private final AtomicInteger lostChunks = new AtomicInteger();
    private final AtomicInteger heartbeatsAfterLoss = new AtomicInteger();

    SnapshotTransferTest(@TempDir Path directory) {
        this.directory = directory;
    }

    /** Stops the members before JUnit deletes their directory, because they write an index when they close a log. */
    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void memberThatLostItsLogReceivesASnapshotOfTheTruncatedPrefix() throws IOException {
        Set.of(1, 2, 3).forEach(this::start);
        int leader = awaitLeader();
        int lost = leader == 3 ? 1 : 3;
        awaitStatus(lost, status -> {
            proposeOncePerTerm();
            return status.commitIndex() >= ENTRIES;
        });
        kill(lost);
        members.keySet().forEach(member -> awaitStatus(member, this::truncatePrefixAndCheck));
        deleteLogOf(lost);

        start(lost);

        Snapshot installed = awaitSnapshot(lost);
        assertThat(lostChunks)
                .as("a chunk is not repeated after each heartbeat")
                .hasValueBetween(1, LOSSY_HEARTBEATS / 2);
        RaftStatus status = awaitStatus(
                lost,
                now -> now.commitIndex() > ENTRIES
                        && now.membership().isVoter(new NodeId(lost))
                        && !now.hardState().recovering());
        assertThat(status.logStart()).isEqualTo(installed.position());

        Counter state = new Counter();
        state.restore(installed.state());
        assertThat(state.applied).isEqualTo(installed.position().index());

        kill(lost);
        start(lost);

        RaftEvent.Started again = (RaftEvent.Started) parentOf(lost).receiveMessage(RaftFixtures.TIMEOUT);
        assertThat(again.start()).contains(installed);
    }

    private boolean truncatePrefixAndCheck(RaftStatus status) {
        member(status.self().value()).tell(new RaftCommand.TruncatePrefix(ENTRIES / 2));
        return status.logStart().index() > 0;
    }

    private void start(int member) {
        TestProbe<RaftEvent> parent = kit.createTestProbe();
        parents.put(member, parent);
        RaftContext context = new TestRaftContext(
                Disk.in(directoryOf(member), () -> DiskSpace.NORMAL),
                new OpenLogs(),
                SMALL_CHUNKS,
                LogSettings.DEFAULT.withSegmentBytes(1_000),
                new CacheBudget(new CacheBudget.Limits(1 << 10, 1 << 10)),
                new Network(),
                PeerTransport.NONE,
                new ElectionLimiter(),
                new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED),
                () -> System.nanoTime() / 1_000_000,
                () -> 0);
        members.put(
                member,
                kit.spawn(RaftActor.create(
                        new RaftGroup(idOf(member), VOTERS, true, 2, OffsetReader.withoutOffsets(), Counter::new),
                        context,
                        parent.getRef())));
    }

    private ActorRef<RaftCommand> member(int member) {
        return Objects.requireNonNull(members.get(member));
    }

    private TestProbe<RaftEvent> parentOf(int member) {
        return Objects.requireNonNull(parents.get(member));
    }

    private static MemberId idOf(int member) {
        return new TestMemberId(1, member);
    }

    private Path directoryOf(int member) {
        return directory.resolve("broker-" + member);
    }

    private void kill(int member) {
        kit.stop(Objects.requireNonNull(members.remove(member)), RaftFixtures.TIMEOUT);
    }

    private void deleteLogOf(int member) throws IOException {
        try (Stream<Path> files = Files.walk(directoryOf(member))) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    private int awaitLeader() {
        return Await.untilReturned(() -> members.keySet().stream()
                .filter(member -> statusOf(member).role() == Role.LEADER)
                .findFirst()
                .orElseThrow(() -> new AssertionError("no member is the leader")));
    }

    /** A slow machine can cause another election, which discards the uncommitted proposals. */
    private void proposeOncePerTerm() {
        RaftStatus leader = statusOf(awaitLeader());
        long term = leader.hardState().term();
        if (leader.role() == Role.LEADER && proposedTerms.add(term)) {
            for (int i = 0; i < ENTRIES; i++) {
                member(leader.self().value()).tell(new RaftCommand.Propose(term, i, Payload.wrap(new byte[100])));
            }
        }
    }

    private RaftStatus statusOf(int member) {
        TestProbe<RaftStatus> probe = kit.createTestProbe();
        member(member).tell(new RaftCommand.GetStatus(probe.getRef()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private RaftStatus awaitStatus(int member, Predicate<RaftStatus> condition) {
        return Await.until("member " + member + " has the expected status", () -> statusOf(member), condition);
    }

    private Snapshot awaitSnapshot(int member) {
        Snapshot[] found = new Snapshot[1];
        parentOf(member).fishForMessage(RaftFixtures.TIMEOUT, event -> {
            if (event instanceof RaftEvent.SnapshotInstalled installed) {
                found[0] = installed.snapshot();
                return FishingOutcomes.complete();
            }
            return FishingOutcomes.continueAndIgnore();
        });
        return found[0];
    }

    private final class Network implements MemberRouter {
        @Override
        public void sendRaftMessage(MemberId to, GroupKey address, Message message) {
            ActorRef<RaftCommand> member = members.get(to.brokerId());
            if (member != null && !loses(message)) {
                member.tell(new RaftCommand.Deliver(message));
            }
        }

        private boolean loses(Message message) {
            if (message instanceof Message.AppendRejected && lostChunks.get() > 0) {
                heartbeatsAfterLoss.incrementAndGet();
            } else if (message instanceof Message.InstallSnapshot && heartbeatsAfterLoss.get() < LOSSY_HEARTBEATS) {
                lostChunks.incrementAndGet();
                return true;
            }
            return false;
        }

        @Override
        public boolean isReachable(int brokerId) {
            return members.containsKey(brokerId);
        }
    }

    /** A state machine that counts entries, with a padded snapshot. */
    private static final class Counter implements StateMachine {
        private static final int BYTES = 1_000;
        private long applied;

        @Override
        public void apply(Entry entry) {
            applied++;
        }

        @Override
        public Payload snapshot() {
            return Payload.wrap(
                    java.nio.ByteBuffer.allocate(BYTES).putLong(applied).array());
        }

        @Override
        public void restore(Payload snapshot) {
            applied = java.nio.ByteBuffer.wrap(snapshot.toByteArray()).getLong();
        }
    }
}
