package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the seals of running replicas, whose brokers know different versions of the cluster's role. */
class SealTest {
    private static final ActorTestKit KIT = ActorTestKit.create("seal", RaftFixtures.CONFIG);
    private static final ClusterRole DEMOTED = ClusterRole.INITIAL.next(ClusterRole.Kind.DEMOTED, "test");
    private static final ClusterRole PRIMARY_AGAIN = DEMOTED.next(ClusterRole.Kind.PRIMARY, "test");

    private final TestProbe<PartitionReply> replies = KIT.createTestProbe();

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    private static ReplicaGroup group(Path directory, long topicId, Integer... brokers) {
        return new ReplicaGroup(
                KIT,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                topicId,
                PartitionSettings.DEFAULT,
                brokers);
    }

    private PartitionReply seal(ActorRef<PartitionCommand> leader, long discardFrom, long skipTo) {
        leader.tell(new PartitionCommand.SealPartition(
                1, DEMOTED.version(), discardFrom, skipTo, List.of(), OptionalLong.empty(), replies.getRef()));
        return replies.receiveMessage(RaftFixtures.TIMEOUT);
    }

    @Test
    void aNewLeaderWithOldMetadataRefusesRecords(@TempDir Path directory) {
        try (ReplicaGroup group = group(directory, 1, 1, 2, 3)) {
            LeaderObserved first = group.awaitLeader(0);
            group.produce(first.leaderRef().orElseThrow(), "a");
            assertThat(seal(first.leaderRef().orElseThrow(), 0, 0))
                    .isEqualTo(new PartitionReply.Offsets(1, 0, 1, Optional.empty()));

            group.stop(first.replica().brokerId());
            LeaderObserved second = group.awaitLeader(first.term());
            ActorRef<PartitionCommand> leader = second.leaderRef().orElseThrow();
            assertThat(group.produce(leader, "late")).isInstanceOf(PartitionReply.Fenced.class);

            group.clusterRoles.put(second.replica().brokerId(), PRIMARY_AGAIN);
            group.produce(leader, "b");
            assertThat(seal(leader, 0, 100)).as("a late seal").isInstanceOf(PartitionReply.Fenced.class);
            assertThat(group.readAll(leader)).containsExactly("a", "b");
        }
    }

    @Test
    void aTailIsDiscardedFromTheMiddleOfABatchAndStaysSoAfterARestart(@TempDir Path directory) {
        long far = 5_000_000_000L;
        try (ReplicaGroup group = group(directory, 2, 1)) {
            LeaderObserved first = group.awaitLeader(0);
            group.produce(first.leaderRef().orElseThrow(), "common", "tail");
            for (int attempt = 0; attempt < 2; attempt++) {
                assertThat(seal(first.leaderRef().orElseThrow(), 1, far))
                        .isEqualTo(new PartitionReply.Offsets(1, 0, far, Optional.empty()));
            }
            group.stop(1);
            group.clusterRoles.put(1, PRIMARY_AGAIN);
            group.start(1);
            ActorRef<PartitionCommand> leader =
                    group.awaitLeader(first.term()).leaderRef().orElseThrow();
            group.produce(leader, "new");

            leader.tell(new PartitionCommand.Fetch(1, 0, 1 << 20, 1, 0, ReadMode.LEADER, 1 << 20, replies.getRef()));
            var fetched = (PartitionReply.Fetched) replies.receiveMessage(RaftFixtures.TIMEOUT);
            assertThat(ReplicaGroup.records(fetched.batches()))
                    .map(StoredRecord::offset)
                    .containsExactly(0L, far);
        }
    }

    @Test
    void aMarkerWithoutRecordsDoesNotExtendASealedLog(@TempDir Path directory) {
        try (ReplicaGroup group = group(directory, 3, 1)) {
            ActorRef<PartitionCommand> leader = group.awaitLeader(0).leaderRef().orElseThrow();
            PartitionReply before = seal(leader, 0, 0);

            Payload marker = Payload.wrap(
                    new TransactionMarker(7, (short) 0, 7, false).toBatch(1).toByteArray());
            assertThat(group.produce(leader, 1, marker)).isInstanceOf(PartitionReply.Produced.class);
            assertThat(seal(leader, 0, 0)).isEqualTo(before);
        }
    }

    @Test
    void aSearchByTimeSkipsDiscardedRecords(@TempDir Path directory) {
        try (ReplicaGroup group = group(directory, 4, 1)) {
            ActorRef<PartitionCommand> leader = group.awaitLeader(0).leaderRef().orElseThrow();
            group.produce(leader, "tail");
            seal(leader, 0, 100);
            group.clusterRoles.put(1, PRIMARY_AGAIN);
            group.produce(leader, "new");

            leader.tell(new PartitionCommand.GetOffsets(1, OptionalLong.of(0), ReadMode.LEADER, replies.getRef()));
            var found = (PartitionReply.Offsets) replies.receiveMessage(RaftFixtures.TIMEOUT);
            assertThat(found.atTimestamp().orElseThrow().offset()).isEqualTo(100);
        }
    }
}
