package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import io.millrace.partition.memory.ProducerMemory;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.Idempotence;
import io.millrace.raft.RaftFixtures;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests evictions in running replicas. The test enforces the shares itself, with its own time. */
@Tag("slow")
class ProducerEvictionTest {
    private static final ActorTestKit KIT = ActorTestKit.create("eviction", RaftFixtures.CONFIG);
    private static final int PRODUCERS = 200;
    private static final long SHARE_BYTES = 10_000;

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void shareOfAFollowerMakesAllReplicasForgetTheSameProducers(@TempDir Path directory) {
        try (ReplicaGroup group = new ReplicaGroup(KIT, directory, 1, PartitionSettings.DEFAULT, 1, 2, 3)) {
            LeaderObserved elected = group.awaitLeader(0);
            var leader = elected.leaderRef().orElseThrow();
            int leaderId = elected.replica().brokerId();
            int follower = leaderId % 3 + 1;
            ProducerMemory memory = group.producerMemory(leaderId);
            long startMillis = System.nanoTime() / 1_000_000;
            for (int producer = 1; producer <= PRODUCERS; producer++) {
                assertThat(group.produceAs(leader, producer, 0, 0, "a")).isInstanceOf(Produced.class);
            }

            memory.enforce(Map.of(follower, Map.of("", SHARE_BYTES)), startMillis);
            assertThat(group.produceAs(leader, 1_000, 0, 0, "new"))
                    .isInstanceOf(PartitionReply.ProducerStateFull.class);
            assertThat(group.produceAs(leader, 1, 0, 1, "known")).isInstanceOf(Produced.class);
            assertThat(group.produce(leader, "not idempotent")).isInstanceOf(Produced.class);

            Await.until("the idle partition has shrunk", () -> {
                memory.enforce(Map.of(follower, Map.of("", SHARE_BYTES)), startMillis + 3_600_000);
                return memory.usedBytes() < SHARE_BYTES;
            });
            assertThat(group.produceAs(leader, 1_000, 0, 0, "new")).isInstanceOf(Produced.class);
            Path files = directory
                    .resolve("broker-" + follower)
                    .resolve(group.id(follower).group());
            Await.untilAsserted(() -> assertThat(files.toFile().list())
                    .as("a restart need not replay the evicted producers")
                    .anyMatch(name -> name.startsWith("producers-")));

            group.stop(follower);
            assertThat(group.producerMemory(follower).usedBytes()).isZero();
            group.start(follower);
            group.stop(leaderId);
            var successor = group.awaitLeader(elected.term()).leaderRef().orElseThrow();
            assertThat(group.produceAs(successor, 2, 0, 1, "evicted"))
                    .isInstanceOf(PartitionReply.SequenceRejected.class);
            assertThat(((Produced) group.produceAs(successor, 1, 0, 1, "known")).baseOffset())
                    .isEqualTo(PRODUCERS);
            Await.untilAsserted(() -> assertThat(group.producerMemory(follower).usedBytes())
                    .isEqualTo(group.producerMemory(follower % 3 + 1).usedBytes()));
        }
    }

    @Test
    void inAFullPoolNewStateIsRefusedAndStoredStateWaits(@TempDir Path directory) {
        try (ReplicaGroup group = new ReplicaGroup(KIT, directory, 2, PartitionSettings.DEFAULT, 1)) {
            LeaderObserved elected = group.awaitLeader(0);
            var leader = elected.leaderRef().orElseThrow();
            for (int producer = 1; producer <= 2 * PRODUCERS; producer++) {
                group.produceAs(leader, producer, 0, 0, "a");
            }
            ProducerMemory memory = group.producerMemory(1);
            Path files = directory.resolve("broker-1").resolve(group.id(1).group());
            Await.untilAsserted(() -> {
                memory.enforce(Map.of(1, Map.of("", 2 * SHARE_BYTES)), System.nanoTime() / 1_000_000 + 3_600_000);
                assertThat(files.toFile().list()).anyMatch(name -> name.startsWith("producers-"));
            });
            memory.enforce(Map.of(), System.nanoTime() / 1_000_000 + 3_600_000);
            ProducerMemory.Account other = memory.open(new ReplicaId("other", 3, 0, 1), (bytes, millis) -> {});
            other.setLedBrokers(List.of(1));
            other.setSize(2 * ReplicaGroup.PRODUCER_STATE_BYTES, 0);

            assertThat(group.produceAs(leader, 1_000, 0, 0, "new"))
                    .isInstanceOf(PartitionReply.ProducerStateFull.class);
            assertThat(group.produceAs(leader, 2 * PRODUCERS, 0, 0, "a"))
                    .as("a retry")
                    .isInstanceOf(Produced.class);
            for (int sequence = 1; sequence <= Idempotence.RETAINED_BATCHES; sequence++) {
                assertThat(group.produceAs(leader, 2 * PRODUCERS - 1, 0, sequence, "a"))
                        .as("a known producer")
                        .isInstanceOf(Produced.class);
            }
            assertThat(group.produce(leader, "not idempotent")).isInstanceOf(Produced.class);

            group.stop(1);
            LoggingTestKit.info("waits for producer_state_bytes").expect(KIT.system(), () -> {
                group.start(1);
                return null;
            });
            other.close();
            var restarted = group.awaitLeader(elected.term()).leaderRef().orElseThrow();
            Await.untilAsserted(() -> assertThat(group.produceAs(restarted, 2 * PRODUCERS, 0, 1, "b"))
                    .isInstanceOf(Produced.class));
        }
    }
}
