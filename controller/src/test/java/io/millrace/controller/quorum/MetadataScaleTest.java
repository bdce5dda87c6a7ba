package io.millrace.controller.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.controller.Samples;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.TopicMetadata;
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
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.MemberRouter;
import io.millrace.raft.routing.TestMemberId;
import io.millrace.raft.runtime.ElectionLimiter;
import io.millrace.raft.runtime.RaftActor;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.runtime.RaftGroup;
import io.millrace.raft.runtime.ReassignmentThrottle;
import io.millrace.raft.runtime.TestRaftContext;
import io.millrace.raft.transport.PeerTransport;
import io.millrace.testing.Await;
import io.millrace.testing.Scale;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests snapshots of large metadata. {@code -Dsim.scale=100} adds 200,000 ordinary topics. */
@Tag("slow")
class MetadataScaleTest {
    private static final ActorTestKit KIT = ActorTestKit.create(RaftFixtures.CONFIG);
    private static final int BROKERS = 100;
    private static final NodeId VOTER = new NodeId(1);
    private static final NodeId LEARNER = new NodeId(2);

    private final Map<Integer, ActorRef<RaftCommand>> members = new ConcurrentHashMap<>();
    private final AtomicInteger largestChunkBytes = new AtomicInteger();

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    /** Very long owners make the state large with little work. The members are Raft actors with real files. */
    @Test
    void newMemberInstallsMetadataAbove64MiB(@TempDir Path directory) {
        ActorRef<RaftCommand> leader = start(VOTER, directory, KIT.system().ignoreRef());
        RaftStatus elected = Await.until(
                "a leader is elected", () -> statusOf(leader), it -> it.role() == Role.LEADER && it.commitIndex() > 0);
        List<MetadataCommand> commands = new ArrayList<>(List.of(
                new MetadataCommand.ClaimController(0, 1, "c"),
                new MetadataCommand.BootstrapFeatureLevel(1, 3, Samples.broker(1))));
        String owner = "x".repeat(1 << 20);
        for (int i = 0; i < 66; i++) {
            commands.add(new MetadataCommand.CreateTopic(
                    1, "t" + i, new UUID(1, i), 1, List.of(List.of(1)), new TreeMap<>(), owner));
        }
        for (int i = 0; i < commands.size(); i++) {
            leader.tell(new RaftCommand.Propose(elected.hardState().term(), i, MetadataCodec.encode(commands.get(i))));
        }
        long last = elected.commitIndex() + commands.size();
        Await.until("the topics are committed", () -> statusOf(leader).commitIndex() >= last);

        Await.until("the log is truncated", () -> {
            leader.tell(new RaftCommand.TruncatePrefix(last));
            return statusOf(leader).logStart().index() == last;
        });
        TestProbe<RaftEvent> events = KIT.createTestProbe();
        ActorRef<RaftCommand> learner = start(LEARNER, directory, events.ref());
        leader.tell(new RaftCommand.SetMembers(Set.of(VOTER), Set.of(LEARNER)));
        Await.until("the learner has caught up", () -> statusOf(learner).commitIndex() > last);
        KIT.stop(learner, RaftFixtures.TIMEOUT);
        KIT.stop(leader, RaftFixtures.TIMEOUT);

        RaftEvent installed = events.fishForMessage(
                        RaftFixtures.TIMEOUT,
                        event -> event instanceof RaftEvent.SnapshotInstalled
                                ? FishingOutcomes.complete()
                                : FishingOutcomes.continueAndIgnore())
                .get(0);
        Payload state = ((RaftEvent.SnapshotInstalled) installed).snapshot().state();
        assertThat(state.sizeBytes()).isGreaterThan(64 << 20);
        assertThat(MetadataCodec.decodeState(state).topics().keySet()).hasSize(66);
        assertThat(largestChunkBytes).hasValue(RaftSettings.DEFAULT.appendBytesMax());
        System.out.println("scale: a new member installed a metadata snapshot of " + state.sizeBytes() + " bytes");
    }

    @Test
    void ordinaryTopicsSurviveASnapshot() {
        checkRoundTrip(1_000, 100);
        if (Scale.CURRENT.isFull()) {
            checkRoundTrip(100_000, 1);
            checkRoundTrip(200_000, 15);
        }
    }

    private static void checkRoundTrip(int topicCount, int partitions) {
        List<List<Integer>> assignment = IntStream.range(50, 50 + partitions)
                .mapToObj(i -> List.of(1 + i % BROKERS, 1 + (i + 1) % BROKERS, 1 + (i + 2) % BROKERS))
                .toList();
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        for (int i = 1; i <= topicCount; i++) {
            topics.put("topic-" + i, new TopicMetadata("topic-" + i, i, new UUID(1, i), 3, assignment));
        }
        ClusterMetadata metadata = new ClusterMetadata(
                Optional.of("c"),
                1,
                OptionalInt.of(1),
                Samples.cluster(IntStream.rangeClosed(1, BROKERS).toArray()).brokers(),
                new TreeSet<>(),
                topics,
                topicCount);

        Payload state = MetadataCodec.encodeState(metadata);

        // A failure of isEqualTo would print both states.
        assertThat(MetadataCodec.decodeState(state).equals(metadata)).isTrue();
        System.out.println("scale: the metadata snapshot of " + topicCount * partitions + " partitions in " + topicCount
                + " topics on " + BROKERS + " brokers has " + state.sizeBytes() + " bytes");
    }

    private ActorRef<RaftCommand> start(NodeId id, Path directory, ActorRef<RaftEvent> owner) {
        var context = new TestRaftContext(
                Disk.in(directory.resolve("broker-" + id.value()), () -> DiskSpace.NORMAL),
                new OpenLogs(),
                RaftSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(128 << 20),
                new CacheBudget(new CacheBudget.Limits(1 << 10, 1 << 10)),
                new Network(),
                PeerTransport.NONE,
                new ElectionLimiter(),
                new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED),
                () -> System.nanoTime() / 1_000_000,
                () -> 0);
        var group = new RaftGroup(
                new TestMemberId(1, id.value()),
                Membership.ofVoters(Set.of(VOTER)),
                true,
                members.size(),
                OffsetReader.withoutOffsets(),
                () -> new MetadataStateMachine(Set.of(VOTER.value())));
        ActorRef<RaftCommand> member = KIT.spawn(RaftActor.create(group, context, owner));
        members.put(id.value(), member);
        return member;
    }

    private static RaftStatus statusOf(ActorRef<RaftCommand> member) {
        TestProbe<RaftStatus> probe = KIT.createTestProbe();
        member.tell(new RaftCommand.GetStatus(probe.ref()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private final class Network implements MemberRouter {
        @Override
        public void sendRaftMessage(MemberId to, GroupKey address, Message message) {
            if (message instanceof Message.InstallSnapshot install) {
                largestChunkBytes.accumulateAndGet(install.chunk().sizeBytes(), Math::max);
            }
            Objects.requireNonNull(members.get(to.brokerId())).tell(new RaftCommand.Deliver(message));
        }

        @Override
        public boolean isReachable(int brokerId) {
            return true;
        }
    }
}
