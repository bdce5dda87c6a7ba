package io.millrace.partition.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.ReplicaGroup;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the load statistics of the partitions that a broker leads. */
@Tag("slow")
class LoadMeterTest {
    private static ActorTestKit kit;

    @BeforeAll
    static void startSystem() {
        kit = ActorTestKit.create("load", RaftFixtures.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    private static Map<ReplicaId, LoadMeter> ledPartitions(ReplicaGroup group) {
        Map<ReplicaId, LoadMeter> ledPartitions = new HashMap<>();
        group.ledPartitions().forEach(ledPartitions::put);
        return ledPartitions;
    }

    @Test
    void countsLeaderTrafficAndLaggingMembers(@TempDir Path directory) {
        try (ReplicaGroup group = new ReplicaGroup(
                kit,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                7_000,
                PartitionSettings.DEFAULT,
                1,
                2,
                3)) {
            LeaderObserved leader = group.awaitLeader(0);
            ActorRef<PartitionCommand> ref = leader.leaderRef().orElseThrow();
            Payload batch = RaftFixtures.batch("one", "two");
            int bytes = batch.sizeBytes();
            assertThat(group.produce(ref, 2, batch)).isInstanceOf(PartitionReply.Produced.class);
            assertThat(group.readAll(ref)).hasSize(2);

            assertThat(ledPartitions(group)).containsOnlyKeys(leader.replica());
            LoadMeter meter = Objects.requireNonNull(ledPartitions(group).get(leader.replica()));
            assertThat(meter.bytesIn()).isEqualTo(bytes);
            assertThat(meter.bytesOut()).isEqualTo(bytes);
            assertThat(meter.requests()).isEqualTo(2);
            assertThat(meter.sizeBytes()).isGreaterThan(bytes);
            assertThat(meter.laggingMembers()).isZero();

            int follower = leader.replica().brokerId() % 3 + 1;
            group.stop(follower);
            Await.untilAsserted(() -> assertThat(meter.laggingMembers()).isEqualTo(1));
            group.start(follower);
            Await.untilAsserted(() -> assertThat(meter.laggingMembers()).isZero());

            TestProbe<PartitionReply> replies = kit.createTestProbe();
            group.replica(leader.replica().brokerId())
                    .tell(new PartitionCommand.TransferLeadership(1, OptionalInt.of(follower), replies.getRef()));
            replies.expectMessage(RaftFixtures.TIMEOUT, new PartitionReply.LeadershipTransferred(1, follower));
            Await.untilAsserted(() -> assertThat(ledPartitions(group)).containsOnlyKeys(group.id(follower)));
        }
    }
}
