package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Role;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.OptionalInt;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests leadership transfer in a group of real replicas. */
class LeadershipTransferTest {
    private static ActorTestKit kit;
    private static long topicId = 900;

    private ReplicaGroup group;
    private LeaderObserved leader;
    private int leaderId;

    @BeforeAll
    static void startSystem() {
        kit = ActorTestKit.create("hand-over", RaftFixtures.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    @BeforeEach
    void start(@TempDir Path directory) {
        topicId++;
        group = new ReplicaGroup(
                kit,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                topicId,
                PartitionSettings.DEFAULT,
                1,
                2,
                3);
        leader = group.awaitLeader(0);
        leaderId = leader.replica().brokerId();
        assertThat(group.produce(leader.leaderRef().orElseThrow(), "before"))
                .isInstanceOf(PartitionReply.Produced.class);
        // The write is committed, but the third replica may have only just started.
        Await.untilAsserted(() -> {
            RaftStatus status = group.raftStatus(leaderId);
            assertThat(status.peers().values())
                    .allMatch(peer -> peer.matchIndex() == status.lastPosition().index());
        });
    }

    @AfterEach
    void stop() {
        group.close();
    }

    private PartitionReply requestTransfer(int broker, OptionalInt target) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        group.replica(broker).tell(new PartitionCommand.TransferLeadership(7, target, probe.getRef()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private static int other(int broker) {
        return broker % 3 + 1;
    }

    @Test
    void leadershipMovesToTheRequestedBrokerWithoutLosingRecords() {
        int target = other(leaderId);
        assertThat(requestTransfer(leaderId, OptionalInt.of(target)))
                .isEqualTo(new PartitionReply.LeadershipTransferred(7, target));

        LeaderObserved next = group.awaitLeader(leader.term());
        assertThat(next.replica().brokerId()).isEqualTo(target);
        assertThat(group.readAll(next.leaderRef().orElseThrow())).containsExactly("before");
    }

    @Test
    void withoutATargetLeadershipMovesToAReachableBroker() {
        int unreachable = other(leaderId);
        int remaining = other(unreachable);
        group.isolate(unreachable);
        assertThat(requestTransfer(leaderId, OptionalInt.empty()))
                .isEqualTo(new PartitionReply.LeadershipTransferred(7, remaining));
        assertThat(group.awaitLeader(leader.term()).replica().brokerId()).isEqualTo(remaining);
    }

    @Test
    void rejectedTransferReportsTheReason() {
        int unreachable = other(leaderId);
        group.isolate(unreachable);
        assertThat(requestTransfer(leaderId, OptionalInt.of(unreachable)))
                .isEqualTo(new PartitionReply.TransferFailed(7, TransferFailure.UNREACHABLE));
        assertThat(requestTransfer(leaderId, OptionalInt.of(9)))
                .isEqualTo(new PartitionReply.TransferFailed(7, TransferFailure.NOT_A_VOTER));
        assertThat(requestTransfer(leaderId, OptionalInt.of(leaderId)))
                .isEqualTo(new PartitionReply.TransferFailed(7, TransferFailure.ALREADY_LEADER));
        group.isolate(other(unreachable));
        assertThat(requestTransfer(leaderId, OptionalInt.empty()))
                .isEqualTo(new PartitionReply.TransferFailed(7, TransferFailure.NO_ELIGIBLE_REPLICA));
    }

    @Test
    void followerRespondsWithTheCurrentLeader() {
        assertThat(requestTransfer(other(leaderId), OptionalInt.empty()))
                .isEqualTo(new PartitionReply.NotLeader(7, OptionalInt.of(leaderId)));
    }

    @Test
    void leadershipDoesNotMoveToAStoppingBrokerOrToAMinority() {
        group.announceShutdown(other(leaderId));
        assertThat(requestTransfer(leaderId, OptionalInt.of(other(leaderId))))
                .isEqualTo(new PartitionReply.TransferFailed(7, TransferFailure.UNREACHABLE));
        group.announceShutdown(leaderId);
        assertThat(requestTransfer(leaderId, OptionalInt.empty()))
                .isEqualTo(new PartitionReply.TransferFailed(7, TransferFailure.NO_ELIGIBLE_REPLICA));
    }

    @Test
    void stoppingBrokerDoesNotCampaign() {
        int stopping = other(leaderId);
        group.announceShutdown(stopping);
        group.isolate(stopping);
        group.raft(stopping)
                .tell(new RaftCommand.Deliver(
                        new Message.TimeoutNow(new NodeId(leaderId), new NodeId(stopping), leader.term())));
        group.raft(stopping).tell(RaftCommand.Campaign.INSTANCE);
        assertThat(group.raftStatus(stopping).role()).isEqualTo(Role.FOLLOWER);
    }
}
