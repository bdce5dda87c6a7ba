package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.reply;
import static io.millrace.raft.core.RaftHarness.restarted;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static io.millrace.raft.core.RaftHarness.voters;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.membership.MembershipChange;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Role;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of a member that has lost its disk (docs/dev/raft.md#membership-changes). */
class RaftRecoveryTest {
    private static final long NEW_INCARNATION = 77;
    private static final Membership SELF_REJOINING = voters(1, 2, 3).with(SELF, MemberType.REJOINING, NEW_INCARNATION);

    @Nested
    @DisplayName("the recovering member")
    class RecoveringMember {
        @Test
        void grantsNoVoteOrPreVote() {
            RaftHarness harness = recovering();
            assertThat(reply(harness.receiveVoteRequest(2, 7, at(9, 6))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(2), 7, false));
            assertThat(reply(harness.receivePreVoteRequest(2, 8, at(9, 6))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(2), 7, false));
        }

        @Test
        void neverCampaigns() {
            RaftHarness harness = recovering();
            assertThat(harness.step(new Input.Campaign()).messages()).isEmpty();
            harness.receiveAppend(2, 5, LogPosition.ZERO, 0);
            assertThat(harness.receive(new Message.TimeoutNow(node(2), SELF, 5)).messages())
                    .isEmpty();
        }

        @Test
        void sendsPreVotesOnTimeoutToWakeQuiescedLeader() {
            RaftHarness harness = recovering();
            Output timedOut = harness.timeOut();
            assertThat(timedOut.messages())
                    .containsExactly(
                            new Message.PreVoteRequest(SELF, node(2), 1, LogPosition.ZERO),
                            new Message.PreVoteRequest(SELF, node(3), 1, LogPosition.ZERO));
            harness.receive(new Message.PreVoteResponse(node(2), SELF, 1, true));
            harness.receive(new Message.PreVoteResponse(node(3), SELF, 1, true));
            assertThat(harness.role())
                    .as("it stays a follower even if the pre-votes are granted")
                    .isEqualTo(Role.FOLLOWER);
            assertThat(harness.timeOut().messages())
                    .as("it sends the pre-votes again")
                    .hasSize(2);
        }

        /**
         * The group may have been reassigned and quiesced in the meantime. Its leader would then never contact this
         * member.
         */
        @Test
        void alsoSendsPreVotesToTargetVoters() {
            RaftHarness harness = recovering();
            harness.step(new Input.TargetVoters(Set.of(SELF, node(5), node(6))));
            assertThat(harness.timeOut().messages())
                    .extracting(Message::to)
                    .containsExactly(node(2), node(3), node(5), node(6));
        }

        @Test
        void reportsItsIncarnationInEveryResponse() {
            RaftHarness harness = recovering();
            assertThat(reply(harness.receiveAppend(2, 5, at(9, 5), 9)))
                    .isEqualTo(new Message.AppendRejected(SELF, node(2), 5, 9, LogPosition.ZERO, NEW_INCARNATION));
            assertThat(reply(harness.receiveAppend(2, 5, LogPosition.ZERO, 9)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(2), 5, 0, NEW_INCARNATION, false));
        }

        @Test
        void recordsEachLeaderAsItsVote() {
            RaftHarness harness = recovering();
            assertThat(harness.receiveAppend(2, 5, LogPosition.ZERO, 0)
                            .hardState()
                            .orElseThrow()
                            .vote())
                    .contains(node(2));
        }

        @Test
        void votesAgainOnceReadmissionIsCommitted() {
            RaftHarness harness = recovering();
            harness.receiveConfiguration(2, 5, LogPosition.ZERO, 0, SELF_REJOINING);
            harness.allDurable();
            assertThat(harness.core.isRecovered())
                    .as("the entry could still be overwritten")
                    .isFalse();
            Output known = harness.receiveAppend(2, 5, at(1, 5), 1);
            assertThat(known.hardState().orElseThrow().recovering()).isFalse();
            harness.advanceClock(600);
            assertThat(reply(harness.receiveVoteRequest(3, 6, at(1, 5))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(3), 6, true));
        }

        @Test
        void laterConfigurationImpliesReadmissionIsCommitted() {
            RaftHarness harness = recovering();
            harness.receiveConfiguration(2, 5, LogPosition.ZERO, 0, SELF_REJOINING);
            harness.receiveConfiguration(
                    2, 5, at(1, 5), 0, voters(1, 2, 3).with(SELF, MemberType.VOTER, NEW_INCARNATION));
            harness.allDurable();
            assertThat(harness.core.isRecovered()).isTrue();
        }

        /** Found by the simulator: a crash would leave the member recovered but with the bootstrap membership. */
        @Test
        void staysRecoveringUntilReadmissionIsOnItsDisk() {
            RaftHarness harness = recovering();
            harness.receiveConfiguration(2, 5, LogPosition.ZERO, 0, SELF_REJOINING);
            Output committed = harness.receiveAppend(2, 5, at(1, 5), 1);
            assertThat(committed.committed()).hasValue(1);
            assertThat(committed.hardState()).isEmpty();
            assertThat(harness.core.isRecovered()).isFalse();
            harness.allDurable();
            assertThat(harness.core.isRecovered()).isTrue();
        }

        @Test
        void doesNotVoteInTermOfReadmittingLeader() {
            RaftHarness harness = recovering();
            harness.receiveConfiguration(2, 5, LogPosition.ZERO, 0, SELF_REJOINING);
            harness.allDurable();
            harness.receiveAppend(2, 5, at(1, 5), 1);
            harness.advanceClock(600);
            assertThat(reply(harness.receiveVoteRequest(3, 5, at(9, 5))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(3), 5, false));
        }

        @Test
        void ignoresReadmissionOfAnotherIncarnation() {
            RaftHarness harness = recovering();
            harness.receiveConfiguration(
                    2, 5, LogPosition.ZERO, 0, voters(1, 2, 3).with(SELF, MemberType.REJOINING, NEW_INCARNATION + 1));
            harness.allDurable();
            harness.receiveAppend(2, 5, at(1, 5), 1);
            assertThat(harness.core.isRecovered()).isFalse();
        }

        @Test
        void staysRecoveredAfterRestart() { // found by the simulator
            RaftHarness harness = recovering();
            harness.receiveConfiguration(2, 5, LogPosition.ZERO, 0, SELF_REJOINING);
            harness.allDurable();
            HardState known =
                    harness.receiveAppend(2, 5, at(1, 5), 1).hardState().orElseThrow();
            assertThat(restarted(3, known, 5).core.isRecovered()).isTrue();
            assertThat(restarted(3, known, 5).membership()).isEqualTo(SELF_REJOINING);
        }

        @Test
        void takesNewIncarnationOnlyIfItsOwnIsSuperseded() {
            RaftHarness harness = restarted(3, new HardState(5, Optional.empty(), 7, false, List.of()), 5);
            assertThat(harness.receive(new Message.Superseded(node(2), SELF, 5, 6))
                            .hardState())
                    .isEmpty();

            Message notice = new Message.Superseded(node(2), SELF, 5, 7);
            HardState rejoining = harness.receive(notice).hardState().orElseThrow();
            assertThat(rejoining.recovering()).isTrue();
            assertThat(rejoining.incarnation()).isNotIn(0L, 7L, 8L);
            assertThat(rejoining.vote()).contains(node(2));
            assertThat(harness.receive(notice).hardState()).isEmpty();
        }

        private RaftHarness recovering() {
            return restarted(3, HardState.recovering(0, Optional.empty(), NEW_INCARNATION));
        }
    }

    @Nested
    @DisplayName("the leader")
    class Leader {
        @Test
        void readmitsNewIncarnationAsReturningLearner() {
            RaftHarness harness = stableLeader(3, 1);
            Output output = harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            assertThat(output.append())
                    .containsExactly(RaftHarness.configuration(
                            3, 2, voters(1, 2, 3).with(node(3), MemberType.REJOINING, NEW_INCARNATION)));
        }

        @Test
        void resetsProgressOfNewIncarnationWithinTerm() {
            RaftHarness harness = stableLeader(3, 1);
            assertThat(harness.peer(3).matchIndex()).isEqualTo(2);
            harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            assertThat(harness.peer(3).matchIndex()).isZero();
            assertThat(harness.peer(3).nextIndex()).isEqualTo(1);
        }

        @Test
        void doesNotCountNewIncarnationForCommit() {
            RaftHarness harness = stableLeader(3, 1);
            harness.propose(1);
            harness.allDurable();
            assertThat(harness.receiveAccepted(3, 3, NEW_INCARNATION).committed())
                    .isEmpty();
            assertThat(harness.receiveAccepted(2, 3).committed()).hasValue(3);
        }

        @Test
        void doesNotCountNewIncarnationForQuorumCheck() {
            RaftHarness harness = stableLeader(3, 1);
            for (int i = 0; i < 16; i++) {
                harness.elapse(100);
                harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            }
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void promotesReturningMemberWhenItHasCaughtUp() {
            RaftHarness harness = stableLeader(3, 1);
            harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            harness.allDurable();
            harness.allAccepted(2);
            assertThat(harness.membership().isVoter(node(3))).isFalse();
            Output caughtUp = harness.receiveAccepted(3, 3, NEW_INCARNATION);
            assertThat(harness.membership())
                    .isEqualTo(voters(1, 2, 3).with(node(3), MemberType.VOTER, NEW_INCARNATION));
            assertThat(caughtUp.append()).hasSize(1);
            harness.allDurable();
            assertThat(harness.receiveAccepted(3, 4, NEW_INCARNATION).committed())
                    .hasValue(4);
        }

        @Test
        void readmitsLearnerAsLearner() {
            RaftHarness harness = stableLeader(3, 1);
            harness.change(new MembershipChange.Demote(node(3)));
            harness.allDurable();
            harness.allAccepted(2);
            harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            assertThat(harness.membership()).isEqualTo(voters(1, 2).with(node(3), MemberType.LEARNER, NEW_INCARNATION));
        }

        @Test
        void ignoresResponsesFromOldIncarnation() {
            RaftHarness harness = stableLeader(3, 1);
            harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            harness.receiveAccepted(3, 3, 0);
            assertThat(harness.peer(3).matchIndex()).isZero();
        }

        @Test
        void newLeaderDoesNotMistakeRestoredVoterForApprovedRebuild() {
            RaftHarness harness = leaderOfRebuiltVoter();
            assertThat(reply(harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION - 1)))
                    .isEqualTo(new Message.Superseded(SELF, node(3), 3, NEW_INCARNATION - 1));
        }

        @Test
        void demotesRestoredVoterWhoseIncarnationItDoesNotRecognize() {
            RaftHarness harness = leaderOfRebuiltVoter();
            harness.receiveRejected(3, 2, LogPosition.ZERO, 5);
            assertThat(harness.membership()).isEqualTo(voters(1, 2, 3).with(node(3), MemberType.REJOINING, 5));
        }

        private RaftHarness leaderOfRebuiltVoter() {
            var promoted =
                    new Configuration(at(1, 1), voters(1, 2, 3).with(node(3), MemberType.VOTER, NEW_INCARNATION));
            RaftHarness harness = restarted(3, new HardState(2, Optional.empty(), 0, false, List.of(promoted)), 1, 2);
            harness.winElection();
            harness.allDurable();
            harness.allAccepted(2);
            return harness;
        }

        @Test
        void readmissionWaitsForPendingChange() {
            RaftHarness harness = stableLeader(5, 1);
            harness.change(new MembershipChange.Remove(node(5)));
            assertThat(harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION)
                            .append())
                    .isEmpty();
            harness.allDurable();
            harness.allAccepted(2);
            assertThat(harness.allAccepted(4).append()).hasSize(1);
            assertThat(harness.membership().members().get(node(3)))
                    .isEqualTo(new Membership.Member(MemberType.REJOINING, NEW_INCARNATION));
        }

        @Test
        void doesNotQuiesceWhileMemberIsReturning() {
            RaftHarness harness = stableLeader(3, 1);
            harness.receiveRejected(3, 2, LogPosition.ZERO, NEW_INCARNATION);
            harness.elapse(600);
            harness.allDurable();
            harness.allAccepted(2);
            harness.receiveAccepted(3, 3, NEW_INCARNATION); // the round took too long, so it is not promoted yet
            assertThat(messages(harness.elapse(100), Message.Quiesce.class)).isEmpty();
        }
    }
}
