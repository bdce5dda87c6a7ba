package io.millrace.partition.raft;

import static io.millrace.partition.raft.CoreOnBench.at;
import static io.millrace.partition.raft.CoreOnBench.follower;
import static io.millrace.partition.raft.CoreOnBench.leader;
import static io.millrace.partition.raft.CoreOnBench.messages;
import static io.millrace.partition.raft.CoreOnBench.node;
import static io.millrace.partition.raft.CoreOnBench.settledLeader;
import static io.millrace.partition.raft.CoreOnBench.voters;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.Membership.Standing;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Tests of how a leader reassigns its group to the target members (decision 018). */
class RaftRelocationTest {
    private static Input.Target target(int... ids) {
        TreeSet<NodeId> target = new TreeSet<>();
        for (int id : ids) {
            target.add(node(id));
        }
        return new Input.Target(target);
    }

    @Test
    void takesNextStepWhenPreviousIsCommitted() {
        CoreOnBench bench = settledLeader(3, 1);
        bench.step(target(1, 2, 4));
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 3).with(node(4), Standing.LEARNER, 0));
        bench.allDurable();
        bench.allAccepted(2, 3);
        assertThat(bench.membership()).as("the learner has not caught up yet").hasToString("1, 2, 3, 4 learner");
        bench.allAccepted(4);
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 3, 4));
        bench.allDurable();
        bench.allAccepted(2, 4);
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 4));
        assertThat(bench.core.isMembershipCommitted()).isFalse();
        bench.allDurable();
        bench.allAccepted(2, 4);
        assertThat(bench.core.isMembershipCommitted()).isTrue();
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 4));
    }

    @Test
    void silentLearnerDoesNotBlockNextLearner() {
        CoreOnBench bench = settledLeader(1, 1);
        bench.step(target(1, 4, 5));
        bench.allDurable();
        assertThat(bench.membership()).hasToString("1, 4 learner");
        for (int i = 0; i < 50; i++) {
            bench.elapse(CoreOnBench.SETTINGS.heartbeatMillis());
        }
        assertThat(bench.membership()).hasToString("1, 4 learner, 5 learner");
    }

    @Test
    void leaderOutsideTargetTransfersLeadership() {
        CoreOnBench bench = settledLeader(3, 1);
        bench.step(target(2, 3));
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 3));
        assertThat(messages(bench.allAccepted(2), Message.TimeoutNow.class))
                .extracting(Message::to)
                .containsExactly(node(2));
        assertThat(bench.core.isTransferring()).isTrue();
    }

    @Test
    void failedTransferIsRetriedAfterBackoff() {
        CoreOnBench bench = settledLeader(3, 1);
        bench.step(target(2, 3));
        bench.allAccepted(2, 3);
        while (bench.core.isTransferring()) {
            bench.timeOut();
            bench.allAccepted(2, 3);
        }
        bench.allAccepted(2, 3);
        assertThat(bench.core.isTransferring()).isFalse();
        for (int i = 0; i < 10 && !bench.core.isTransferring(); i++) {
            bench.elapse(CoreOnBench.SETTINGS.electionTimeoutMillisMax() / 5);
            bench.allAccepted(2, 3);
        }
        assertThat(bench.core.isTransferring()).isTrue();
    }

    @Test
    void groupWithPermanentLearnersGrowsOnlyWhenAllNewVotersHaveCaughtUp() {
        CoreOnBench bench = settledLeader(1, 1);
        bench.step(new Input.Members(target(1, 2, 3).voters(), target(4).voters()));
        for (int i = 0; i < 5; i++) {
            bench.allDurable();
            bench.allAccepted(2);
        }
        assertThat(bench.membership()).hasToString("1, 2 learner, 3 learner, 4 learner");
        for (int i = 0; i < 3; i++) {
            bench.allDurable();
            bench.allAccepted(2, 3);
        }
        assertThat(bench.membership()).hasToString("1, 2, 3, 4 learner");
    }

    @Test
    void groupWithPermanentLearnersDemotesReplacedVoter() {
        CoreOnBench bench = settledLeader(3, 1);
        bench.step(new Input.Members(target(1, 2, 4).voters(), target(3).voters()));
        for (int i = 0; i < 5; i++) {
            bench.allDurable();
            bench.allAccepted(2, 4);
        }
        assertThat(bench.membership()).hasToString("1, 2, 3 learner, 4");
    }

    @Test
    void targetSetOnFollowerAppliesWhenItBecomesLeader() {
        CoreOnBench bench = follower(3, 1);
        bench.step(target(1, 2, 3, 4));
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 3));
        bench.winElection();
        bench.allDurable();
        bench.allAccepted(2);
        assertThat(bench.membership()).hasToString("1, 2, 3, 4 learner");
    }

    @Test
    void noChangeStartsBeforeEntryOfTermIsCommitted() {
        CoreOnBench bench = leader(3, 1);
        bench.step(target(1, 2, 4));
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 3));
    }

    @Test
    void groupWakesForReassignmentAndQuiescesAfterwards() {
        RaftSettings settings = CoreOnBench.SETTINGS.withQuiesceAfterMillis(100);
        CoreOnBench bench = leader(1, settings, 1);
        bench.allDurable();
        while (!bench.core.isQuiesced()) {
            bench.elapse(100);
        }
        sendAll(bench, bench.step(target(1, 2)));
        assertThat(bench.core.isQuiesced()).isFalse();
        for (int i = 0; i < 10; i++) {
            sendAll(bench, bench.elapse(100));
            sendAll(bench, bench.allDurable());
            sendAll(bench, bench.allAccepted(2));
        }
        assertThat(bench.membership()).isEqualTo(voters(1, 2));
        assertThat(bench.core.isQuiesced()).isTrue();
    }

    /** Completes all replication requests in the output. */
    private static void sendAll(CoreOnBench bench, Output output) {
        output.replicate().forEach(asked -> sendAll(bench, bench.sent(asked, asked.lastIndex(), 1)));
    }

    @Test
    void groupDoesNotQuiesceWhileReassignmentIsPending() {
        RaftSettings settings = CoreOnBench.SETTINGS.withQuiesceAfterMillis(100);
        CoreOnBench bench = leader(1, settings, 1);
        bench.allDurable();
        bench.step(target(1, 2));
        bench.allDurable();
        for (int i = 0; i < 50; i++) {
            bench.elapse(100);
        }
        assertThat(bench.core.isQuiesced()).isFalse();
        assertThat(bench.membership()).hasToString("1, 2 learner");
    }

    @Test
    void learnerFromEarlierTargetIsRemoved() {
        CoreOnBench bench = settledLeader(3, 1);
        bench.step(target(1, 2, 4));
        bench.allDurable();
        bench.allAccepted(2, 3);
        bench.step(target(1, 2, 3));
        assertThat(bench.membership()).isEqualTo(voters(1, 2, 3));
    }

    @Test
    void emptyTargetLeavesMembershipUnchanged() {
        CoreOnBench bench = settledLeader(3, 1);
        bench.step(target(1, 2, 4));
        bench.step(new Input.Target(Set.of()));
        bench.allDurable();
        bench.allAccepted(2, 3, 4);
        bench.elapse(100);
        bench.allAccepted(2, 3, 4);
        assertThat(bench.membership()).hasToString("1, 2, 3, 4 learner");
        assertThat(bench.core.status().lastPosition()).isEqualTo(at(3, 2));
    }
}
