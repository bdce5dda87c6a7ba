package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.testing.Await;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a topic accepts writes only while enough replicas are in sync. */
@Tag("slow")
class MinInSyncTest {
    private static final ActorTestKit KIT = ActorTestKit.create("min-in-sync", RaftFixtures.CONFIG);

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @Test
    void writesAreRejectedWhileTooFewReplicasAreInSync(@TempDir Path directory) {
        try (ReplicaGroup group = new ReplicaGroup(
                KIT,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                11_000,
                PartitionSettings.DEFAULT,
                1,
                2,
                3)) {
            LeaderObserved leader = group.awaitLeader(0);
            ActorRef<PartitionCommand> ref = leader.leaderRef().orElseThrow();
            setMinInSync(group, leader, 3);
            assertThat(group.produce(ref, "all are there")).isInstanceOf(PartitionReply.Produced.class);

            int follower = leader.replica().brokerId() % 3 + 1;
            group.stop(follower);
            awaitResponse(group, ref, PartitionReply.NotEnoughReplicas.class);
            var rejected = (PartitionReply.NotEnoughReplicas) group.produce(ref, "one is not");
            assertThat(rejected.inSync()).isEqualTo(2);
            assertThat(rejected.required()).isEqualTo(3);
            setMinInSync(group, leader, 2);
            assertThat(group.produce(ref, "two do")).isInstanceOf(PartitionReply.Produced.class);
            setMinInSync(group, leader, 3);
            assertThat(group.produce(ref, "not any more")).isInstanceOf(PartitionReply.NotEnoughReplicas.class);

            group.start(follower);
            awaitResponse(group, ref, PartitionReply.Produced.class);
            assertThat(group.readAll(ref))
                    .contains("all are there", "two do")
                    .doesNotContain("one is not", "not any more");
        }
    }

    @Test
    void newLeaderHoldsWritesInOrderUntilAStoppedFollowerHasReturned(@TempDir Path directory) {
        try (ReplicaGroup group = new ReplicaGroup(KIT, directory, 11_001, PartitionSettings.DEFAULT, 1, 2, 3)) {
            LeaderObserved leader = electWithoutBroker3(group);
            ActorRef<PartitionCommand> ref = leader.leaderRef().orElseThrow();
            TestProbe<PartitionReply> replies = KIT.createTestProbe();
            ref.tell(new PartitionCommand.Produce(1, RaftFixtures.batch("first"), 1, replies.getRef()));
            ref.tell(new PartitionCommand.Produce(2, RaftFixtures.batch("second"), 1, replies.getRef()));
            assertThat(group.status(leader.replica().brokerId()).logEndOffset()).isZero();

            group.start(3);

            assertThat(replies.receiveSeveralMessages(2, RaftFixtures.TIMEOUT))
                    .hasOnlyElementsOfType(PartitionReply.Produced.class);
            assertThat(group.readAll(ref)).containsExactly("first", "second");
        }
    }

    @Test
    void heldWriteIsRejectedWhenTheFollowerBecomesUnreachable(@TempDir Path directory) {
        try (ReplicaGroup group = new ReplicaGroup(KIT, directory, 11_002, PartitionSettings.DEFAULT, 1, 2, 3)) {
            ActorRef<PartitionCommand> ref =
                    electWithoutBroker3(group).leaderRef().orElseThrow();
            TestProbe<PartitionReply> replies = KIT.createTestProbe();
            ref.tell(new PartitionCommand.Produce(1, RaftFixtures.batch("held"), 1, replies.getRef()));
            assertThat(group.readAll(ref)).isEmpty();

            group.isolate(3);

            replies.expectMessage(RaftFixtures.TIMEOUT, new PartitionReply.NotEnoughReplicas(1, 2, 3));
            assertThat(group.readAll(ref)).isEmpty();
        }
    }

    /** Restarts two replicas of a topic that needs three. The third stays stopped, but its broker is reachable. */
    private static LeaderObserved electWithoutBroker3(ReplicaGroup group) {
        long term = group.awaitLeader(0).term();
        group.close();
        group.reconfigureMinInSync(3);
        group.start(2);
        group.start(1);
        return group.awaitLeader(term);
    }

    private static void setMinInSync(ReplicaGroup group, LeaderObserved leader, int replicas) {
        group.reconfigureMinInSync(replicas);
        group.status(leader.replica().brokerId()); // the response proves that the earlier message was processed
    }

    private static void awaitResponse(
            ReplicaGroup group, ActorRef<PartitionCommand> leader, Class<? extends PartitionReply> kind) {
        Await.untilAsserted(() -> assertThat(group.produce(leader, "meanwhile")).isInstanceOf(kind));
    }
}
