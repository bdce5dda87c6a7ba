package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests recovery from a lost journal. The in-memory journal is lost whenever its actor system stops. */
class LostJournalTest {
    private final Path directory;

    LostJournalTest(@TempDir Path directory) {
        this.directory = directory;
    }

    private interface Life {
        void live(ActorTestKit kit, ReplicaGroup group);
    }

    /** Runs one incarnation of a partition that was created on broker 1. */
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

    /** Runs incarnations {@code first} to 3. Each adds a record and checks that the earlier ones survive. */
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
    void soleReplicaContinuesWithItsLog() {
        eachLifeAddsARecord(1);
    }

    /** The membership in its log still has the old incarnation. */
    @Test
    void replicaCanBeReassignedAfterLosingItsJournal() {
        live((kit, group) -> group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a"));
        live((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "b");
            relocate(kit, group, 7, 2);
        });
    }

    /** The membership in its log then has a later incarnation than the original one. */
    @Test
    void replicaReassignedBackKeepsItsRecords() {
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

    /** The replica did not bootstrap the group, so only its log shows that it is the sole voter. */
    @Test
    void reassignedReplicaKeepsItsRecords() {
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

    /** Its partial log shows it as the sole voter, but that predates the reassignment. */
    @Test
    void replicaBeingCopiedCannotVote() {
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
