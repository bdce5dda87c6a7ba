package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionReply.OffsetOutOfRange;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.TransferOutcome;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a partition whose log prefix has been truncated. */
@Tag("slow")
class TruncatedPartitionTest {
    private static final ActorTestKit KIT = ActorTestKit.create("trimmed", RaftFixtures.CONFIG);
    private static final long PRODUCER = 7;
    private static final int BATCHES = 60;

    private final Path directory;

    TruncatedPartitionTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replicaRebuiltFromASnapshotLeadsWithTheFullProducerState(boolean byContent) throws IOException {
        try (ReplicaGroup group = new ReplicaGroup(
                KIT,
                broker -> Disk.in(directoryOf(broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                byContent ? 2 : 1,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(1_000),
                Retention.FOREVER,
                byContent ? Optional.of(new DedupBounds(60_000, 1_000)) : Optional.empty(),
                1,
                2,
                3)) {
            LeaderObserved first = group.awaitLeader(0);
            ActorRef<PartitionCommand> leader = first.leaderRef().orElseThrow();
            for (int i = 0; i < BATCHES; i++) {
                assertThat(produce(group, leader, i)).isEqualTo(new Produced(i + 1, i, 1, false));
            }
            int leaderId = first.replica().brokerId();
            int lost = leaderId == 1 ? 2 : 1;
            group.stop(lost);
            SegmentedLog.delete(
                    FileStorage.in(directoryOf(lost).resolve(group.id(lost).group())));
            TestProbe<PartitionReply> deleted = KIT.createTestProbe();
            leader.tell(new PartitionCommand.DeleteRecords(0, BATCHES / 2, deleted.getRef()));
            deleted.receiveMessage(RaftFixtures.TIMEOUT);
            for (int broker : List.of(1, 2, 3)) {
                if (broker != lost) {
                    awaitPrefixTruncated(group, broker);
                }
            }
            group.start(lost);
            Await.untilAsserted(() -> {
                assertThat(group.status(lost).highWatermark()).isEqualTo(BATCHES);
                assertThat(group.raftStatus(lost).membership().isVoter(new NodeId(lost)))
                        .isTrue();
            });

            TestProbe<TransferOutcome> outcome = KIT.createTestProbe();
            group.raft(leaderId).tell(new RaftCommand.TransferLeadership(new NodeId(lost), outcome.getRef()));
            outcome.expectMessage(RaftFixtures.TIMEOUT, new TransferOutcome.Transferred());
            LeaderObserved second = group.awaitLeader(first.term());
            assertThat(second.replica().brokerId()).isEqualTo(lost);
            ActorRef<PartitionCommand> successor = second.leaderRef().orElseThrow();
            assertThat(produce(group, successor, BATCHES - 1)).satisfies(reply -> {
                assertThat(((Produced) reply).repeated()).isTrue();
                assertThat(((Produced) reply).baseOffset()).isEqualTo(BATCHES - 1);
            });
            assertThat(((Produced) produce(group, successor, BATCHES)).baseOffset())
                    .isEqualTo(BATCHES);
            if (byContent) {
                assertThat(((Produced) group.produce(successor, "new", "value 1", "value " + (BATCHES - 2)))
                                .duplicates())
                        .containsExactly(new DuplicateRecord(1, 1), new DuplicateRecord(2, BATCHES - 2));
            }
            OffsetOutOfRange outOfRange = (OffsetOutOfRange) group.fetch(successor, 0, 1 << 20, 0);
            assertThat(outOfRange.earliest()).isBetween(1L, BATCHES / 2L);
            assertThat(group.fetch(successor, outOfRange.earliest(), 1 << 20, 0))
                    .isInstanceOf(PartitionReply.Fetched.class);
        }
    }

    private Path directoryOf(int broker) {
        return directory.resolve("broker-" + broker);
    }

    private static PartitionReply produce(ReplicaGroup group, ActorRef<PartitionCommand> leader, int sequence) {
        return group.produceAs(leader, PRODUCER, 0, sequence, "value " + sequence);
    }

    private static void awaitPrefixTruncated(ReplicaGroup group, int broker) {
        Await.untilAsserted(
                () -> assertThat(group.raftStatus(broker).logStart().index()).isPositive());
    }
}
