package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A journal in memory is lost with its actor system. */
class LostJournalTest {
    private final Path directory;

    LostJournalTest(@TempDir Path directory) {
        this.directory = directory;
    }

    private interface Life {
        void live(ActorTestKit kit, ReplicaGroup group);
    }

    /** Of a partition that was made on broker 1. */
    private void live(Life life) {
        ActorTestKit kit = ActorTestKit.create(ReplicaGroup.CONFIG);
        try (ReplicaGroup group = new ReplicaGroup(kit, directory, 1, PartitionSettings.DEFAULT, 1)) {
            life.live(kit, group);
        } finally {
            kit.shutdownTestKit();
        }
    }

    private static void relocate(ActorTestKit kit, ReplicaGroup group, long index, int broker) {
        TestProbe<PartitionControl.Reassigned> relocated = kit.createTestProbe();
        group.start(broker);
        group.relocate(index, Set.of(broker), relocated.getRef());
        assertThat(relocated.receiveMessage(ReplicaGroup.PATIENCE).replica().brokerId())
                .isEqualTo(broker);
    }

    /** From this life on, the third being the last: nothing of the earlier ones is lost. */
    private void eachLifeAddsARecord(int first) {
        for (int lives = first; lives <= 3; lives++) {
            int records = lives;
            live((kit, group) -> {
                var leader = group.awaitLeader(0).leaderRef().orElseThrow();
                group.produce(leader, "a");
                assertThat(group.readAll(leader)).hasSize(records);
            });
        }
    }

    @Test
    void aReplicaWithoutOthersGoesOnWithItsLog() {
        eachLifeAddsARecord(1);
    }

    /** Its log's membership still names the disk that it had. */
    @Test
    void itCanBeMovedAfterwards() {
        live((kit, group) -> group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a"));
        live((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "b");
            relocate(kit, group, 7, 2);
        });
    }

    /** Then its log's membership names another disk than its first. */
    @Test
    void whatCameBackToItIsKept() {
        live((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a");
            relocate(kit, group, 7, 2);
            group.replica(1).tell(ReplicaMessage.Delete.INSTANCE);
            kit.createTestProbe().expectTerminated(group.replica(1), ReplicaGroup.PATIENCE);
            group.joined = 1;
            relocate(kit, group, 8, 1);
        });
        eachLifeAddsARecord(2);
    }

    /** It did not found the group: nothing but its log tells that it is the only one who votes. */
    @Test
    void whatWasMovedToItIsKept() {
        live((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a", "b");
            group.joined = 1;
            relocate(kit, group, 7, 2);
        });
        for (int lives = 2; lives <= 3; lives++) {
            live((kit, group) -> {
                group.stop(1);
                group.joined = -1;
                group.start(2);
                LeaderObserved leader = group.awaitLeader(0);
                while (leader.replica().brokerId() != 2) {
                    leader = group.awaitLeader(leader.term());
                }
                assertThat(group.readAll(leader.leaderRef().orElseThrow())).containsExactly("a", "b");
            });
        }
    }

    /** By what it has of its log it is the only one who votes; that was true before the partition went elsewhere. */
    @Test
    void whoIsBeingCopiedToHasNoVote() {
        live((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a");
            group.stop(1);
            PersistenceTestKit journal = PersistenceTestKit.create(kit.system());
            journal.clearAll();
            group.joined = 1;
            group.start(1);
            kit.createTestProbe().awaitAssert(ReplicaGroup.PATIENCE, () -> assertThat(
                            journal.persistedInStorage("raft|" + group.id(1).entityId()))
                    .isNotEmpty()
                    .allSatisfy(state ->
                            assertThat(((TermAndVote) state).recovering()).isTrue()));
        });
    }
}
