package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.eventstream.EventStream;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionReply.Fetched;
import io.millrace.partition.replica.api.PartitionReply.NotLeader;
import io.millrace.partition.replica.api.PartitionReply.OffsetOutOfRange;
import io.millrace.partition.replica.api.PartitionReply.Overloaded;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.StorageFailure;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class PartitionActorTest {
    private static ActorTestKit kit;
    private static long lastTopicId;

    private final Path directory;

    PartitionActorTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @BeforeAll
    static void startSystem() {
        kit = ActorTestKit.create("replicas", RaftFixtures.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    private ReplicaGroup group(Integer... brokers) {
        return group(PartitionSettings.DEFAULT, brokers);
    }

    private ReplicaGroup group(PartitionSettings settings, Integer... brokers) {
        return new ReplicaGroup(kit, directory, ++lastTopicId, settings, brokers);
    }

    private static ActorRef<PartitionCommand> ref(LeaderObserved leader) {
        return leader.leaderRef().orElseThrow();
    }

    @Test
    void recordsGetConsecutiveOffsetsAndAreReadBackUnchanged() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            assertThat(((Produced) group.produce(leader, "a", "b")).baseOffset())
                    .isEqualTo(0);
            assertThat(((Produced) group.produce(leader, "c")).baseOffset()).isEqualTo(2);
            assertThat(group.readAll(leader)).containsExactly("a", "b", "c");
        }
    }

    @Test
    void produceForAnotherTermIsRejected() {
        try (ReplicaGroup group = group(7)) {
            LeaderObserved leader = group.awaitLeader(0);
            TestProbe<PartitionReply> replies = kit.createTestProbe();
            for (long term : new long[] {leader.term() - 1, leader.term() + 1, leader.term()}) {
                ref(leader)
                        .tell(new PartitionCommand.ProduceInTerm(
                                term,
                                PartitionCommand.ProduceInTerm.NO_PREDECESSOR,
                                new PartitionCommand.Produce(
                                        term, RaftFixtures.batch("of " + term), 1, replies.getRef())));
            }
            replies.expectMessageClass(PartitionReply.NotLeader.class);
            replies.expectMessageClass(PartitionReply.NotLeader.class);
            replies.expectMessageClass(Produced.class);
            assertThat(group.readAll(ref(leader))).containsExactly("of " + leader.term());
        }
    }

    @Test
    void pipelinedCoordinatorWriteIsRejectedIfItsPredecessorWas() {
        try (ReplicaGroup group = group(7)) {
            LeaderObserved leader = group.awaitLeader(0);
            TestProbe<PartitionReply> replies = kit.createTestProbe();
            for (long id = 1; id <= 5; id++) {
                ref(leader)
                        .tell(new PartitionCommand.ProduceInTerm(
                                id == 3 ? leader.term() - 1 : leader.term(),
                                id == 1 ? PartitionCommand.ProduceInTerm.NO_PREDECESSOR : id - 1,
                                new PartitionCommand.Produce(
                                        id, RaftFixtures.batch("write " + id), 1, replies.getRef())));
            }
            replies.receiveSeveralMessages(5, RaftFixtures.TIMEOUT);
            assertThat(group.readAll(ref(leader))).containsExactly("write 1", "write 2");
        }
    }

    @Test
    void replicaRejectsCoordinatorRequests() {
        try (ReplicaGroup group = group(7)) {
            LeaderObserved leader = group.awaitLeader(0);
            TestProbe<PartitionReply> replies = kit.createTestProbe();
            ref(leader).tell(new PartitionCommand.Coordinate(5, RaftFixtures.batch("?"), 0, replies.getRef()));
            assertThat(replies.expectMessageClass(PartitionReply.NotLeader.class)
                            .requestId())
                    .isEqualTo(5);
        }
    }

    @Test
    void singleReplicaServesWritesAndReads() {
        try (ReplicaGroup group = group(7)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            assertThat(group.produce(leader, "a")).isInstanceOf(Produced.class);
            assertThat(group.readAll(leader)).containsExactly("a");
        }
    }

    @Test
    void acknowledgedRecordsSurviveFailoverAndFullRestart() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved first = group.awaitLeader(0);
            group.produce(ref(first), "a", "b", "c");
            group.stop(first.replica().brokerId());

            LeaderObserved second = group.awaitLeader(first.term());
            assertThat(second.replica().brokerId()).isNotEqualTo(first.replica().brokerId());
            assertThat(group.readAll(ref(second))).containsExactly("a", "b", "c");
            assertThat(((Produced) group.produce(ref(second), "d")).baseOffset())
                    .isEqualTo(3);

            group.start(first.replica().brokerId());
            for (int broker = 1; broker <= 3; broker++) {
                group.stop(broker);
            }
            for (int broker = 1; broker <= 3; broker++) {
                group.start(broker);
            }
            LeaderObserved third = group.awaitLeader(second.term());
            assertThat(group.readAll(ref(third))).containsExactly("a", "b", "c", "d");
        }
    }

    @Test
    void requestsAreBatchedIntoFewProposalsAndAcknowledgedIndividually() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            long before = group.status(leader.replica().brokerId()).lastIndex();
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            for (int i = 0; i < 1_000; i++) {
                ref(leader).tell(new PartitionCommand.Produce(i, RaftFixtures.batch("m" + i), 1, probe.getRef()));
            }
            for (int i = 0; i < 1_000; i++) {
                Produced produced = (Produced) probe.receiveMessage(RaftFixtures.TIMEOUT);
                assertThat(produced.requestId()).isEqualTo(i);
                assertThat(produced.baseOffset()).isEqualTo(i);
            }
            long proposals = group.status(leader.replica().brokerId()).lastIndex() - before;
            assertThat(proposals).isLessThan(500);
            assertThat(group.readAll(ref(leader))).hasSize(1_000).endsWith("m999");
        }
    }

    @Test
    void followerRejectsWritesAndReportsTheLeader() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int follower = leader.replica().brokerId() % 3 + 1;
            // The leader may have been elected before this follower learned of it.
            Await.untilAsserted(() -> {
                NotLeader response = (NotLeader) group.produce(group.replica(follower), "a");
                assertThat(response.leader()).hasValue(leader.replica().brokerId());
            });
        }
    }

    @Test
    void longPollCompletesOnCommitOrReturnsEmptyOnTimeout() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            leader.tell(new PartitionCommand.Fetch(1, 0, 1_000, 1, 60_000, probe.getRef()));
            group.produce(leader, "a");
            Fetched woken = (Fetched) probe.receiveMessage(RaftFixtures.TIMEOUT);
            assertThat(ReplicaGroup.records(woken.batches())).hasSize(1);

            Fetched empty = (Fetched) group.fetch(leader, 1, 1_000, 10);
            assertThat(empty.batches().sizeBytes()).isZero();
            assertThat(empty.highWatermark()).isEqualTo(1);
        }
    }

    @Test
    void offsetOutOfRangeReportsTheValidRange() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            group.produce(leader, "a", "b");
            OffsetOutOfRange response = (OffsetOutOfRange) group.fetch(leader, 3, 1_000, 0);
            assertThat(response.earliest()).isEqualTo(0);
            assertThat(response.latest()).isEqualTo(2);
            assertThat(group.fetch(leader, -1, 1_000, 0)).isInstanceOf(OffsetOutOfRange.class);
        }
    }

    @Test
    void fetchRespectsMaxBytesButReturnsAtLeastOneBatch() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            for (int i = 0; i < 20; i++) {
                group.produce(leader, "x".repeat(1_000));
            }
            Fetched one = (Fetched) group.fetch(leader, 5, 1, 0);
            assertThat(ReplicaGroup.records(one.batches()))
                    .extracting(r -> r.offset())
                    .containsExactly(5L);
            Fetched some = (Fetched) group.fetch(leader, 5, 5_000, 0);
            assertThat(some.batches().sizeBytes()).isBetween(4_000, 5_000);
        }
    }

    @Test
    void fetchThatHitsMaxBytesDoesNotWaitForMinBytes() {
        try (ReplicaGroup group = group(1)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            group.produce(leader, "x".repeat(1_000));
            group.produce(leader, "x".repeat(1_000));
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            leader.tell(new PartitionCommand.Fetch(1, 0, 1_500, 1_500, 600_000, probe.getRef()));
            Fetched first = (Fetched) probe.receiveMessage(RaftFixtures.TIMEOUT);
            assertThat(ReplicaGroup.records(first.batches())).hasSize(1);
        }
    }

    @Test
    void nothingIsAcknowledgedWithoutQuorum() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int broker = leader.replica().brokerId();
            group.isolate(broker);
            PartitionReply response = group.produce(ref(leader), "lost?");
            assertThat(response).isInstanceOfAny(PartitionReply.OutcomeUnknown.class, NotLeader.class);

            LeaderObserved next = group.awaitLeader(leader.term());
            group.produce(ref(next), "kept");
            group.reconnect(broker);
            assertThat(group.readAll(ref(next))).containsExactly("kept");
        }
    }

    @Test
    void produceIsRejectedImmediatelyWhenTheQueueIsFull() {
        PartitionSettings small = new PartitionSettings(
                2_000, 1_000, 1, 1, 1 << 20, PartitionSettings.DEFAULT_PRODUCER_EXPIRY_MILLIS, 1_024, 0);
        try (ReplicaGroup group = group(small, 1, 2, 3)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            for (int i = 0; i < 50; i++) {
                leader.tell(new PartitionCommand.Produce(i, RaftFixtures.batch("x".repeat(500)), 1, probe.getRef()));
            }
            List<PartitionReply> responses = new ArrayList<>(probe.receiveSeveralMessages(50, RaftFixtures.TIMEOUT));
            assertThat(responses).hasAtLeastOneElementOfType(Overloaded.class);
            long produced =
                    responses.stream().filter(Produced.class::isInstance).count();
            assertThat(group.readAll(leader)).hasSize((int) produced);
        }
    }

    @Test
    void loneRequestIsWrittenAfterTheLingerTime() {
        PartitionSettings lingering = new PartitionSettings(
                2_000, 1_000, 1, 1, 1 << 20, PartitionSettings.DEFAULT_PRODUCER_EXPIRY_MILLIS, 1_024, 200);
        try (ReplicaGroup group = group(lingering, 1)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            long sentNanos = System.nanoTime();
            assertThat(group.produce(leader, "a")).isInstanceOf(Produced.class);
            assertThat(System.nanoTime() - sentNanos).isGreaterThanOrEqualTo(200_000_000);
        }
    }

    @Test
    void stoppedReplicaRespondsToPendingRequests() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int broker = leader.replica().brokerId();
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            ref(leader).tell(new PartitionCommand.Fetch(1, 0, 1_000, 1, 60_000, probe.getRef()));
            group.isolate(broker); // the next proposal stays in flight
            ref(leader).tell(new PartitionCommand.Produce(2, RaftFixtures.batch("a"), 1, probe.getRef()));
            group.replica(broker).tell(ReplicaMessage.Stop.INSTANCE);
            assertThat(List.of(
                            probe.receiveMessage(RaftFixtures.TIMEOUT).requestId(),
                            probe.receiveMessage(RaftFixtures.TIMEOUT).requestId()))
                    .containsExactlyInAnyOrder(1L, 2L);
            probe.expectTerminated(group.replica(broker), RaftFixtures.TIMEOUT);
        }
    }

    @Test
    void replicaThatCannotOpenItsLogReportsTheCauseAndCanBeStopped() throws IOException {
        long topicId = lastTopicId + 1;
        Path files = directory.resolve("broker-1").resolve(new ReplicaId("orders", topicId, 0, 1).group());
        Files.createDirectories(files.getParent());
        Files.createFile(files); // a file where the directory should be
        try (ReplicaGroup group = group(1)) {
            assertThat(group.observer()
                            .expectMessageClass(LeaderObserved.class, RaftFixtures.TIMEOUT)
                            .leaderRef())
                    .isEmpty();
            assertHasFailed(group, 1, "cannot open the log");
            group.replica(1).tell(ReplicaMessage.Stop.INSTANCE);
            kit.createTestProbe().expectTerminated(group.replica(1), RaftFixtures.TIMEOUT);
        }
    }

    @Test
    void journalFailureStopsTheReplicaAndIsReported() {
        PersistenceTestKit journal = PersistenceTestKit.create(kit.system());
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int broker = leader.replica().brokerId();
            journal.failNextPersisted("raft|" + group.id(broker).entityId());
            group.replica(broker)
                    .tell(new ReplicaMessage.PeerMessage(new Message.AppendRejected(
                            new NodeId(broker % 3 + 1), new NodeId(broker), leader.term() + 5, 0, LogPosition.ZERO)));
            Await.untilAsserted(() -> assertHasFailed(group, broker, ""));
            assertThat(group.readAll(ref(group.awaitLeader(leader.term())))).isEmpty();
        }
    }

    @Test
    void journalOutOfSpaceIsPublishedToTheBroker() {
        PersistenceTestKit journal = PersistenceTestKit.create(kit.system());
        TestProbe<StorageFailure> broker = kit.createTestProbe();
        kit.system().eventStream().tell(new EventStream.Subscribe<>(StorageFailure.class, broker.getRef()));
        try (ReplicaGroup group = group(1)) {
            group.awaitLeader(0);
            journal.failNextPersisted(
                    "raft|" + group.id(1).entityId(), new IOException("IO error: 000007.log: No space left on device"));
            group.replica(1)
                    .tell(new ReplicaMessage.PeerMessage(new Message.VoteRequest(
                            new NodeId(2), new NodeId(1), 100, new LogPosition(100, 99), true)));
            broker.receiveMessage(RaftFixtures.TIMEOUT);
        }
    }

    private static void assertHasFailed(ReplicaGroup group, int broker, String problem) {
        assertThat(group.status(broker).state()).isEqualTo("FAILED");
        assertThat(group.status(broker).problem()).contains(problem);
        assertThat(group.produce(group.replica(broker), "a")).isInstanceOf(PartitionReply.ReplicaFailed.class);
        assertThat(group.fetch(group.replica(broker), 0, 1, 0)).isInstanceOf(PartitionReply.ReplicaFailed.class);
    }
}
