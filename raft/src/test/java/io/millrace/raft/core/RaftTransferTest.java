package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.reply;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static io.millrace.raft.core.RaftHarness.voters;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.membership.ChangeRejection;
import io.millrace.raft.membership.MembershipChange;
import io.millrace.raft.membership.MembershipChange.AddLearner;
import io.millrace.raft.membership.MembershipChange.Remove;
import io.millrace.raft.message.CommandResult;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.message.TransferRejection;
import io.millrace.raft.model.Role;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of leadership transfer (§3.10). */
class RaftTransferTest {

    @Nested
    @DisplayName("§3.10, the prior leader")
    class PriorLeader {
        @Test
        void sendsTimeoutNowImmediatelyToUpToDateTarget() {
            RaftHarness harness = stableLeader(3, 1);
            Output output = harness.step(new Input.TransferLeadership(node(2)));
            assertThat(output.result()).contains(new CommandResult.TransferStarted());
            assertThat(reply(output)).isEqualTo(new Message.TimeoutNow(SELF, node(2), 2));
        }

        @Test
        void sendsTimeoutNowOnlyAfterTargetCatchesUp() {
            RaftHarness harness = stableLeader(3, 1);
            harness.propose(1, 1);
            assertThat(messages(harness.step(new Input.TransferLeadership(node(2))), Message.TimeoutNow.class))
                    .isEmpty();
            assertThat(messages(harness.receiveAccepted(2, 3), Message.TimeoutNow.class))
                    .isEmpty();
            assertThat(messages(harness.receiveAccepted(3, 4), Message.TimeoutNow.class))
                    .isEmpty();
            assertThat(messages(harness.receiveAccepted(2, 4), Message.TimeoutNow.class))
                    .hasSize(1);
        }

        @Test
        void resendsTimeoutNowOnEveryResponse() {
            RaftHarness harness = stableLeader(3, 1);
            harness.step(new Input.TransferLeadership(node(2)));
            harness.elapse(100);
            assertThat(messages(harness.receiveAccepted(2, 2), Message.TimeoutNow.class))
                    .hasSize(1);
        }

        @Test
        void rejectsProposalsAndMembershipChangesDuringTransfer() {
            RaftHarness harness = stableLeader(3, 1);
            harness.step(new Input.TransferLeadership(node(2)));
            assertThat(harness.core.mayPropose(2)).isFalse();
            assertThatThrownBy(() -> harness.propose(1)).hasMessageContaining("proposed");
            assertThat(harness.change(new Remove(node(3))))
                    .isEqualTo(new CommandResult.ChangeRejected(ChangeRejection.TRANSFERRING));
        }

        @Test
        void abortsTransferAfterElectionTimeout() {
            RaftHarness harness = stableLeader(3, 1);
            harness.step(new Input.TransferLeadership(node(2)));
            for (int i = 0; i < 10; i++) {
                assertThat(harness.core.mayPropose(2)).isFalse();
                harness.elapse(100);
                harness.receiveAccepted(3, 2);
            }
            assertThat(harness.core.mayPropose(2)).isTrue();
            assertThat(harness.core.isTransferring()).isFalse();
        }

        @Test
        void setsDeadlineToAbortTransferOnTime() {
            RaftHarness harness = stableLeader(1, 1);
            harness.change(new AddLearner(node(2)));
            harness.allDurable();
            harness.allAccepted(2);
            harness.change(new MembershipChange.Promote(node(2)));
            harness.allDurable();
            harness.allAccepted(2);
            harness.step(new Input.TransferLeadership(node(2)));
            long startMillis = harness.nowMillis();
            while (harness.core.isTransferring()) {
                harness.timeOut();
                harness.allAccepted(2);
            }
            assertThat(harness.nowMillis() - startMillis).isEqualTo(1_000);
        }

        @Test
        void votesForTargetAndBecomesFollower() {
            RaftHarness harness = stableLeader(3, 1);
            harness.step(new Input.TransferLeadership(node(2)));
            Output output = harness.receive(new Message.VoteRequest(node(2), SELF, 3, at(2, 2), true));
            assertThat(reply(output)).isEqualTo(new Message.VoteResponse(SELF, node(2), 3, true));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.core.isTransferring()).isFalse();
        }

        @Test
        void rejectsInvalidTransfers() {
            assertThat(transfer(follower(3, 1), 2)).isEqualTo(rejected(TransferRejection.NOT_LEADER));
            RaftHarness harness = stableLeader(3, 1);
            assertThat(transfer(harness, 1)).isEqualTo(rejected(TransferRejection.ALREADY_LEADER));
            assertThat(transfer(harness, 9)).isEqualTo(rejected(TransferRejection.NOT_A_VOTER));
            harness.change(new AddLearner(node(4)));
            assertThat(transfer(harness, 4)).isEqualTo(rejected(TransferRejection.NOT_A_VOTER));
            harness.elapse(600);
            harness.receiveAccepted(2, 2);
            assertThat(transfer(harness, 3)).isEqualTo(rejected(TransferRejection.TARGET_UNRESPONSIVE));
            assertThat(transfer(harness, 2)).isEqualTo(new CommandResult.TransferStarted());
            assertThat(transfer(harness, 2)).isEqualTo(rejected(TransferRejection.TRANSFERRING));
        }

        @Test
        void removedLeaderTransfersToMostUpToDateVoter() {
            RaftHarness harness = stableLeader(4, 1);
            harness.change(new Remove(SELF));
            harness.propose(1);
            harness.receiveAccepted(2, 3);
            Output last = harness.receiveAccepted(3, 4);
            assertThat(messages(last, Message.TimeoutNow.class))
                    .containsExactly(new Message.TimeoutNow(SELF, node(3), 2));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }
    }

    @Nested
    @DisplayName("§3.10, the target")
    class Target {
        @Test
        void campaignsWithoutPreVoteAndMarksRequestAsTransfer() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 1);
            Output output = harness.receive(new Message.TimeoutNow(node(2), SELF, 1));
            assertThat(messages(output, Message.VoteRequest.class))
                    .containsExactly(
                            new Message.VoteRequest(SELF, node(2), 2, at(1, 1), true),
                            new Message.VoteRequest(SELF, node(3), 2, at(1, 1), true));
            assertThat(harness.role()).isEqualTo(Role.CANDIDATE);
        }

        @Test
        void ignoresTimeoutNowFromStaleTermOrNonLeader() {
            RaftHarness harness = follower(3, 1, 2);
            harness.receiveAppend(2, 2, at(2, 2), 1);
            harness.receive(new Message.TimeoutNow(node(3), SELF, 1));
            harness.receive(new Message.TimeoutNow(node(3), SELF, 2));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void nonVoterIgnoresTimeoutNow() {
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(2, 3));
            harness.receiveAppend(2, 1, at(2, 1), 2);
            harness.receive(new Message.TimeoutNow(node(2), SELF, 1));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }
    }

    @Nested
    @DisplayName("§4.2.3, the other voters")
    class Others {
        @Test
        void grantTransferVoteDespiteLiveLeader() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 1);
            assertThat(harness.receiveVoteRequest(3, 2, at(1, 1)).messages()).isEmpty();
            assertThat(reply(harness.receive(new Message.VoteRequest(node(3), SELF, 2, at(1, 1), true))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(3), 2, true));
        }
    }

    private static CommandResult transfer(RaftHarness harness, int target) {
        return harness.step(new Input.TransferLeadership(node(target))).result().orElseThrow();
    }

    private static CommandResult rejected(TransferRejection reason) {
        return new CommandResult.TransferRejected(reason);
    }
}
