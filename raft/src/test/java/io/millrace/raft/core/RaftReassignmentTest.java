package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.leader;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static io.millrace.raft.core.RaftHarness.voters;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Tests of how a leader reassigns its group to the target members (docs/dev/controller.md#replica-reassignment). */
class RaftReassignmentTest {
    private static Input.TargetVoters target(int... ids) {
        TreeSet<NodeId> target = new TreeSet<>();
        for (int id : ids) {
            target.add(node(id));
        }
        return new Input.TargetVoters(target);
    }

    @Test
    void takesNextStepWhenPreviousIsCommitted() {
        RaftHarness harness = stableLeader(3, 1);
        harness.step(target(1, 2, 4));
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 3).with(node(4), MemberType.LEARNER, 0));
        harness.allDurable();
        harness.allAccepted(2, 3);
        assertThat(harness.membership()).as("the learner has not caught up yet").hasToString("1, 2, 3, 4 learner");
        harness.allAccepted(4);
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 3, 4));
        harness.allDurable();
        harness.allAccepted(2, 4);
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 4));
        assertThat(harness.core.isMembershipCommitted()).isFalse();
        harness.allDurable();
        harness.allAccepted(2, 4);
        assertThat(harness.core.isMembershipCommitted()).isTrue();
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 4));
    }

    @Test
    void silentLearnerDoesNotBlockNextLearner() {
        RaftHarness harness = stableLeader(1, 1);
        harness.step(target(1, 4, 5));
        harness.allDurable();
        assertThat(harness.membership()).hasToString("1, 4 learner");
        for (int i = 0; i < 50; i++) {
            harness.elapse(RaftHarness.SETTINGS.heartbeatMillis());
        }
        assertThat(harness.membership()).hasToString("1, 4 learner, 5 learner");
    }

    @Test
    void leaderOutsideTargetTransfersLeadership() {
        RaftHarness harness = stableLeader(3, 1);
        harness.step(target(2, 3));
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 3));
        assertThat(messages(harness.allAccepted(2), Message.TimeoutNow.class))
                .extracting(Message::to)
                .containsExactly(node(2));
        assertThat(harness.core.isTransferring()).isTrue();
    }

    @Test
    void failedTransferIsRetriedAfterBackoff() {
        RaftHarness harness = stableLeader(3, 1);
        harness.step(target(2, 3));
        harness.allAccepted(2, 3);
        while (harness.core.isTransferring()) {
            harness.timeOut();
            harness.allAccepted(2, 3);
        }
        harness.allAccepted(2, 3);
        assertThat(harness.core.isTransferring()).isFalse();
        for (int i = 0; i < 10 && !harness.core.isTransferring(); i++) {
            harness.elapse(RaftHarness.SETTINGS.electionTimeoutMillisMax() / 5);
            harness.allAccepted(2, 3);
        }
        assertThat(harness.core.isTransferring()).isTrue();
    }

    @Test
    void groupWithPermanentLearnersGrowsOnlyWhenAllNewVotersHaveCaughtUp() {
        RaftHarness harness = stableLeader(1, 1);
        harness.step(new Input.TargetMembers(target(1, 2, 3).voters(), target(4).voters()));
        for (int i = 0; i < 5; i++) {
            harness.allDurable();
            harness.allAccepted(2);
        }
        assertThat(harness.membership()).hasToString("1, 2 learner, 3 learner, 4 learner");
        for (int i = 0; i < 3; i++) {
            harness.allDurable();
            harness.allAccepted(2, 3);
        }
        assertThat(harness.membership()).hasToString("1, 2, 3, 4 learner");
    }

    @Test
    void groupWithPermanentLearnersDemotesReplacedVoter() {
        RaftHarness harness = stableLeader(3, 1);
        harness.step(new Input.TargetMembers(target(1, 2, 4).voters(), target(3).voters()));
        for (int i = 0; i < 5; i++) {
            harness.allDurable();
            harness.allAccepted(2, 4);
        }
        assertThat(harness.membership()).hasToString("1, 2, 3 learner, 4");
    }

    @Test
    void targetSetOnFollowerAppliesWhenItBecomesLeader() {
        RaftHarness harness = follower(3, 1);
        harness.step(target(1, 2, 3, 4));
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 3));
        harness.winElection();
        harness.allDurable();
        harness.allAccepted(2);
        assertThat(harness.membership()).hasToString("1, 2, 3, 4 learner");
    }

    @Test
    void noChangeStartsBeforeEntryOfTermIsCommitted() {
        RaftHarness harness = leader(3, 1);
        harness.step(target(1, 2, 4));
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 3));
    }

    @Test
    void groupWakesForReassignmentAndQuiescesAfterwards() {
        RaftSettings settings = RaftHarness.SETTINGS.withQuiesceAfterMillis(100);
        RaftHarness harness = leader(1, settings, 1);
        harness.allDurable();
        while (!harness.core.isQuiesced()) {
            harness.elapse(100);
        }
        sendAll(harness, harness.step(target(1, 2)));
        assertThat(harness.core.isQuiesced()).isFalse();
        for (int i = 0; i < 10; i++) {
            sendAll(harness, harness.elapse(100));
            sendAll(harness, harness.allDurable());
            sendAll(harness, harness.allAccepted(2));
        }
        assertThat(harness.membership()).isEqualTo(voters(1, 2));
        assertThat(harness.core.isQuiesced()).isTrue();
    }

    /** Completes all replication requests in the output. */
    private static void sendAll(RaftHarness harness, Output output) {
        output.replicate().forEach(request -> sendAll(harness, harness.sent(request, request.lastIndex(), 1)));
    }

    @Test
    void groupDoesNotQuiesceWhileReassignmentIsPending() {
        RaftSettings settings = RaftHarness.SETTINGS.withQuiesceAfterMillis(100);
        RaftHarness harness = leader(1, settings, 1);
        harness.allDurable();
        harness.step(target(1, 2));
        harness.allDurable();
        for (int i = 0; i < 50; i++) {
            harness.elapse(100);
        }
        assertThat(harness.core.isQuiesced()).isFalse();
        assertThat(harness.membership()).hasToString("1, 2 learner");
    }

    @Test
    void learnerFromEarlierTargetIsRemoved() {
        RaftHarness harness = stableLeader(3, 1);
        harness.step(target(1, 2, 4));
        harness.allDurable();
        harness.allAccepted(2, 3);
        harness.step(target(1, 2, 3));
        assertThat(harness.membership()).isEqualTo(voters(1, 2, 3));
    }

    @Test
    void emptyTargetLeavesMembershipUnchanged() {
        RaftHarness harness = stableLeader(3, 1);
        harness.step(target(1, 2, 4));
        harness.step(new Input.TargetVoters(Set.of()));
        harness.allDurable();
        harness.allAccepted(2, 3, 4);
        harness.elapse(100);
        harness.allAccepted(2, 3, 4);
        assertThat(harness.membership()).hasToString("1, 2, 3, 4 learner");
        assertThat(harness.core.status().lastPosition()).isEqualTo(at(3, 2));
    }
}
