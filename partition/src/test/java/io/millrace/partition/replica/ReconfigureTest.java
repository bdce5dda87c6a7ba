package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.eventstream.EventStream;
import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.runtime.LogWriterTest;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests changing a topic's settings while its partitions are in use. */
class ReconfigureTest {
    private static final ActorTestKit KIT = ActorTestKit.create("reconfigured", RaftFixtures.CONFIG);
    private static final Optional<DedupBounds> NO_DEDUP = Optional.empty();

    private static long lastTopicId = 9_000;

    private final TestDisk disk = new TestDisk();
    private final ReplicaGroup group = new ReplicaGroup(
            KIT,
            broker -> disk,
            ReplicaGroup.STABLE_RAFT,
            ++lastTopicId,
            PartitionSettings.DEFAULT,
            LogSettings.DEFAULT.withFlush(FlushPolicy.OS).withSegmentBytes(4 << 10),
            1);

    @AfterEach
    void stop() {
        group.close();
    }

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    private static ActorRef<PartitionCommand> ref(LeaderObserved leader) {
        return leader.leaderRef().orElseThrow();
    }

    private LeaderObserved afterPowerLoss(LeaderObserved before) {
        disk.storage.crash(LogWriterTest.dropUnflushed());
        group.stop(1);
        group.start(1);
        return group.awaitLeader(before.term());
    }

    /** Waits until the replica has processed all earlier messages. */
    private void awaitProcessed() {
        group.status(1);
    }

    @Test
    void switchingToCommitPolicyFlushesEarlierRecords() {
        LeaderObserved first = group.awaitLeader(0);
        assertThat(group.produce(ref(first), "before")).isInstanceOf(Produced.class);
        group.reconfigure(FlushPolicy.COMMIT, Retention.FOREVER, NO_DEDUP);
        awaitProcessed();
        assertThat(group.produce(ref(first), "after")).isInstanceOf(Produced.class);
        LeaderObserved second = afterPowerLoss(first);
        assertThat(group.readAll(ref(second))).containsExactly("before", "after");
    }

    @Test
    void switchingToOsPolicyStopsWaitingForFsync() {
        LeaderObserved first = group.awaitLeader(0);
        group.reconfigure(FlushPolicy.COMMIT, Retention.FOREVER, NO_DEDUP);
        awaitProcessed();
        assertThat(group.produce(ref(first), "flushed")).isInstanceOf(Produced.class);
        group.reconfigure(FlushPolicy.OS, Retention.FOREVER, NO_DEDUP);
        awaitProcessed();
        // The switch ends with one fsync. This record is acknowledged after it, and may be part of it.
        assertThat(group.produce(ref(first), "either")).isInstanceOf(Produced.class);
        disk.hangFsyncs();
        try {
            assertThat(group.produce(ref(first), "written")).isInstanceOf(Produced.class);
        } finally {
            disk.resume();
        }
        LeaderObserved second = afterPowerLoss(first);
        assertThat(group.readAll(ref(second))).startsWith("flushed").doesNotContain("written");
    }

    @Test
    void retentionCanBeEnabledAndDisabled() {
        ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
        for (int i = 0; i < 10; i++) {
            group.produce(leader, "x".repeat(2_000));
        }
        Retention little = new Retention(Retention.UNLIMITED, 4_000);
        group.reconfigure(FlushPolicy.OS, little, NO_DEDUP);
        awaitLogStartAbove(0);
        long start = group.status(1).logStartOffset();

        group.reconfigure(FlushPolicy.OS, Retention.FOREVER, NO_DEDUP);
        awaitProcessed();
        for (int i = 0; i < 10; i++) {
            group.produce(leader, "x".repeat(2_000));
        }
        triggerRetention();
        // The retention check was in the same mailbox ahead of this request.
        assertThat(group.status(1).logStartOffset()).isEqualTo(start);

        group.reconfigure(FlushPolicy.OS, little, NO_DEDUP);
        awaitLogStartAbove(start);
    }

    /** The broker may have had stale settings when the leader's first message started the replica. */
    @Test
    void openMessageReloadsTheSettings() {
        ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
        for (int i = 0; i < 10; i++) {
            group.produce(leader, "x".repeat(2_000));
        }
        group.changeAndOpen(new Retention(Retention.UNLIMITED, 4_000));
        awaitLogStartAbove(0);
    }

    private void awaitLogStartAbove(long before) {
        Await.untilAsserted(() -> {
            triggerRetention();
            assertThat(group.status(1).logStartOffset()).isGreaterThan(before);
        });
    }

    private static void triggerRetention() {
        KIT.system().eventStream().tell(new EventStream.Publish<>(new PartitionControl.ApplyRetention(1)));
    }

    @Test
    void deduplicationAppliesOnlyToRecordsWrittenAfterEnabling() {
        LeaderObserved first = group.awaitLeader(0);
        assertThat(group.produceAs(ref(first), 7, 0, 0, "a")).isInstanceOf(Produced.class);
        group.reconfigure(FlushPolicy.OS, Retention.FOREVER, Optional.of(new DedupBounds(60_000, 10_000)));
        LeaderObserved second = group.awaitLeader(first.term());
        // Earlier records have no content hashes.
        assertThat(((Produced) group.produce(ref(second), "a", "b")).baseOffset())
                .isEqualTo(1);
        Produced again = (Produced) group.produce(ref(second), "b");
        assertThat(again.duplicates()).containsExactly(new DuplicateRecord(0, 2));
        Produced idempotent = (Produced) group.produceAs(ref(second), 7, 0, 0, "a");
        assertThat(idempotent.repeated()).isTrue();

        group.reconfigure(FlushPolicy.OS, Retention.FOREVER, NO_DEDUP);
        LeaderObserved third = group.awaitLeader(second.term());
        assertThat(((Produced) group.produce(ref(third), "b")).baseOffset()).isEqualTo(3);
        assertThat(group.readAll(ref(third))).isEqualTo(List.of("a", "a", "b", "b"));
    }
}
