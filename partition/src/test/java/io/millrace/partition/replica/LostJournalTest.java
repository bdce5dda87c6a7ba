package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.runtime.PersistedHardState;
import io.millrace.testing.Await;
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

    private interface Incarnation {
        void run(ActorTestKit kit, ReplicaGroup group);
    }

    /** Runs one incarnation of a partition that was created on broker 1. */
    private void run(Incarnation incarnation) {
        ActorTestKit kit = ActorTestKit.create(RaftFixtures.CONFIG);
        try (ReplicaGroup group = new ReplicaGroup(kit, directory, 1, PartitionSettings.DEFAULT, 1)) {
            incarnation.run(kit, group);
        } finally {
            kit.shutdownTestKit();
        }
    }

    private static void reassign(ActorTestKit kit, ReplicaGroup group, long index, int broker) {
        TestProbe<PartitionControl.Reassigned> reassigned = kit.createTestProbe();
        group.start(broker);
        group.reassign(index, Set.of(broker), reassigned.getRef());
        assertThat(reassigned.receiveMessage(RaftFixtures.TIMEOUT).replica().brokerId())
                .isEqualTo(broker);
    }

    /** Runs incarnations {@code first} to 3. Each adds a record and checks that the earlier ones survive. */
    private void addOneRecordPerIncarnation(int first) {
        for (int number = first; number <= 3; number++) {
            int records = number;
            run((kit, group) -> {
                var leader = group.awaitLeader(0).leaderRef().orElseThrow();
                group.produce(leader, "a");
                assertThat(group.readAll(leader)).hasSize(records);
            });
        }
    }

    @Test
    void soleReplicaContinuesWithItsLog() {
        addOneRecordPerIncarnation(1);
    }

    /** The membership in its log still has the old incarnation. */
    @Test
    void replicaCanBeReassignedAfterLosingItsJournal() {
        run((kit, group) -> group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a"));
        run((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "b");
            reassign(kit, group, 7, 2);
        });
    }

    /** The membership in its log then has a later incarnation than the original one. */
    @Test
    void replicaReassignedBackKeepsItsRecords() {
        run((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a");
            reassign(kit, group, 7, 2);
            group.delete(1);
            group.addedReplicas = 1;
            reassign(kit, group, 8, 1);
        });
        addOneRecordPerIncarnation(2);
    }

    /** The replica did not bootstrap the group, so only its log shows that it is the sole voter. */
    @Test
    void reassignedReplicaKeepsItsRecords() {
        run((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a", "b");
            group.addedReplicas = 1;
            reassign(kit, group, 7, 2);
        });
        for (int number = 2; number <= 3; number++) {
            run((kit, group) -> {
                group.stop(1);
                group.addedReplicas = -1;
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
        run((kit, group) -> {
            group.produce(group.awaitLeader(0).leaderRef().orElseThrow(), "a");
            group.stop(1);
            PersistenceTestKit journal = PersistenceTestKit.create(kit.system());
            journal.clearAll();
            group.addedReplicas = 1;
            group.start(1);
            Await.untilAsserted(() -> assertThat(
                            journal.persistedInStorage("raft|" + group.id(1).entityId()))
                    .isNotEmpty()
                    .allSatisfy(state -> assertThat(((PersistedHardState) state).recovering())
                            .isTrue()));
        });
    }
}
