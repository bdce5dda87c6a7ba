package io.millrace.partition.raft;

import static io.millrace.partition.raft.CoreOnBench.SELF;
import static io.millrace.partition.raft.CoreOnBench.at;
import static io.millrace.partition.raft.CoreOnBench.messages;
import static io.millrace.partition.raft.CoreOnBench.node;
import static io.millrace.partition.raft.CoreOnBench.reply;
import static io.millrace.partition.raft.CoreOnBench.restarted;
import static io.millrace.partition.raft.CoreOnBench.settledLeader;
import static io.millrace.partition.raft.CoreOnBench.voters;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.Membership.Standing;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of a member that has lost its disk (decision 008). */
class RaftRecoveryTest {
    private static final long NEW_DISK = 77;
    private static final Membership WITHOUT_ITS_VOTE = voters(1, 2, 3).with(SELF, Standing.RETURNING, NEW_DISK);

    @Nested
    @DisplayName("the recovering member")
    class Forgetful {
        @Test
        void grantsNoVoteOrPreVote() {
            CoreOnBench bench = recovering();
            assertThat(reply(bench.receiveVoteRequest(2, 7, at(9, 6))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(2), 7, false));
            assertThat(reply(bench.receivePreVoteRequest(2, 8, at(9, 6))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(2), 7, false));
        }

        @Test
        void neverCampaigns() {
            CoreOnBench bench = recovering();
            assertThat(bench.step(new Input.Campaign()).messages()).isEmpty();
            bench.receiveAppend(2, 5, LogPosition.ZERO, 0);
            assertThat(bench.receive(new Message.TimeoutNow(node(2), SELF, 5)).messages())
                    .isEmpty();
        }

        @Test
        void sendsPreVotesOnTimeoutToWakeQuiescedLeader() {
            CoreOnBench bench = recovering();
            Output asked = bench.timeOut();
            assertThat(asked.messages())
                    .containsExactly(
                            new Message.PreVoteRequest(SELF, node(2), 1, LogPosition.ZERO),
                            new Message.PreVoteRequest(SELF, node(3), 1, LogPosition.ZERO));
            bench.receive(new Message.PreVoteResponse(node(2), SELF, 1, true));
            bench.receive(new Message.PreVoteResponse(node(3), SELF, 1, true));
            assertThat(bench.role()).as("it stays a follower even if the pre-votes are granted").isEqualTo(Role.FOLLOWER);
            assertThat(bench.timeOut().messages()).as("it sends the pre-votes again").hasSize(2);
        }

        /**
         * The group may have been reassigned and quiesced in the meantime. Its leader would then never contact this
         * member.
         */
        @Test
        void alsoSendsPreVotesToTargetVoters() {
            CoreOnBench bench = recovering();
            bench.step(new Input.Target(Set.of(SELF, node(5), node(6))));
            assertThat(bench.timeOut().messages())
                    .extracting(Message::to)
                    .containsExactly(node(2), node(3), node(5), node(6));
        }

        @Test
        void reportsItsIncarnationInEveryResponse() {
            CoreOnBench bench = recovering();
            assertThat(reply(bench.receiveAppend(2, 5, at(9, 5), 9)))
                    .isEqualTo(new Message.AppendRejected(SELF, node(2), 5, 9, LogPosition.ZERO, NEW_DISK));
            assertThat(reply(bench.receiveAppend(2, 5, LogPosition.ZERO, 9)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(2), 5, 0, NEW_DISK, false));
        }

        @Test
        void recordsEachLeaderAsItsVote() {
            CoreOnBench bench = recovering();
            assertThat(bench.receiveAppend(2, 5, LogPosition.ZERO, 0)
                            .hardState()
                            .orElseThrow()
                            .vote())
                    .contains(node(2));
        }

        @Test
        void votesAgainOnceReadmissionIsCommitted() {
            CoreOnBench bench = recovering();
            bench.receiveConfiguration(2, 5, LogPosition.ZERO, 0, WITHOUT_ITS_VOTE);
            bench.allDurable();
            assertThat(bench.core.isRecovered()).as("the entry could still be overwritten").isFalse();
            Output known = bench.receiveAppend(2, 5, at(1, 5), 1);
            assertThat(known.hardState().orElseThrow().recovering()).isFalse();
            bench.sleep(600);
            assertThat(reply(bench.receiveVoteRequest(3, 6, at(1, 5))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(3), 6, true));
        }

        @Test
        void laterConfigurationImpliesReadmissionIsCommitted() {
            CoreOnBench bench = recovering();
            bench.receiveConfiguration(2, 5, LogPosition.ZERO, 0, WITHOUT_ITS_VOTE);
            bench.receiveConfiguration(2, 5, at(1, 5), 0, voters(1, 2, 3).with(SELF, Standing.VOTER, NEW_DISK));
            bench.allDurable();
            assertThat(bench.core.isRecovered()).isTrue();
        }

        /** Found by the simulator: a crash would leave the member recovered but with the bootstrap membership. */
        @Test
        void staysRecoveringUntilReadmissionIsOnItsDisk() {
            CoreOnBench bench = recovering();
            bench.receiveConfiguration(2, 5, LogPosition.ZERO, 0, WITHOUT_ITS_VOTE);
            Output committed = bench.receiveAppend(2, 5, at(1, 5), 1);
            assertThat(committed.committed()).hasValue(1);
            assertThat(committed.hardState()).isEmpty();
            assertThat(bench.core.isRecovered()).isFalse();
            bench.allDurable();
            assertThat(bench.core.isRecovered()).isTrue();
        }

        @Test
        void doesNotVoteInTermOfReadmittingLeader() {
            CoreOnBench bench = recovering();
            bench.receiveConfiguration(2, 5, LogPosition.ZERO, 0, WITHOUT_ITS_VOTE);
            bench.allDurable();
            bench.receiveAppend(2, 5, at(1, 5), 1);
            bench.sleep(600);
            assertThat(reply(bench.receiveVoteRequest(3, 5, at(9, 5))))
                    .isEqualTo(new Message.VoteResponse(SELF, node(3), 5, false));
        }

        @Test
        void ignoresReadmissionOfAnotherIncarnation() {
            CoreOnBench bench = recovering();
            bench.receiveConfiguration(
                    2, 5, LogPosition.ZERO, 0, voters(1, 2, 3).with(SELF, Standing.RETURNING, NEW_DISK + 1));
            bench.allDurable();
            bench.receiveAppend(2, 5, at(1, 5), 1);
            assertThat(bench.core.isRecovered()).isFalse();
        }

        @Test
        void staysRecoveredAfterRestart() { // found by the simulator
            CoreOnBench bench = recovering();
            bench.receiveConfiguration(2, 5, LogPosition.ZERO, 0, WITHOUT_ITS_VOTE);
            bench.allDurable();
            HardState known = bench.receiveAppend(2, 5, at(1, 5), 1).hardState().orElseThrow();
            assertThat(restarted(3, known, 5).core.isRecovered()).isTrue();
            assertThat(restarted(3, known, 5).membership()).isEqualTo(WITHOUT_ITS_VOTE);
        }

        private CoreOnBench recovering() {
            return restarted(3, HardState.recovering(0, Optional.empty(), NEW_DISK));
        }
    }

    @Nested
    @DisplayName("the leader")
    class ItsLeader {
        @Test
        void readmitsNewIncarnationAsReturningLearner() {
            CoreOnBench bench = settledLeader(3, 1);
            Output output = bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            assertThat(output.append())
                    .containsExactly(CoreOnBench.configuration(
                            3, 2, voters(1, 2, 3).with(node(3), Standing.RETURNING, NEW_DISK)));
        }

        @Test
        void resetsProgressOfNewIncarnationWithinTerm() {
            CoreOnBench bench = settledLeader(3, 1);
            assertThat(bench.peer(3).matchIndex()).isEqualTo(2);
            bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            assertThat(bench.peer(3).matchIndex()).isZero();
            assertThat(bench.peer(3).nextIndex()).isEqualTo(1);
        }

        @Test
        void doesNotCountNewIncarnationForCommit() {
            CoreOnBench bench = settledLeader(3, 1);
            bench.propose(1);
            bench.allDurable();
            assertThat(bench.receiveAccepted(3, 3, NEW_DISK).committed()).isEmpty();
            assertThat(bench.receiveAccepted(2, 3).committed()).hasValue(3);
        }

        @Test
        void doesNotCountNewIncarnationForQuorumCheck() {
            CoreOnBench bench = settledLeader(3, 1);
            for (int i = 0; i < 16; i++) {
                bench.elapse(100);
                bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            }
            assertThat(bench.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void promotesReturningMemberWhenItHasCaughtUp() {
            CoreOnBench bench = settledLeader(3, 1);
            bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            bench.allDurable();
            bench.allAccepted(2);
            assertThat(bench.membership().isVoter(node(3))).isFalse();
            Output caughtUp = bench.receiveAccepted(3, 3, NEW_DISK);
            assertThat(bench.membership()).isEqualTo(voters(1, 2, 3).with(node(3), Standing.VOTER, NEW_DISK));
            assertThat(caughtUp.append()).hasSize(1);
            bench.allDurable();
            assertThat(bench.receiveAccepted(3, 4, NEW_DISK).committed()).hasValue(4);
        }

        @Test
        void readmitsLearnerAsLearner() {
            CoreOnBench bench = settledLeader(3, 1);
            bench.change(new MembershipChange.Demote(node(3)));
            bench.allDurable();
            bench.allAccepted(2);
            bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            assertThat(bench.membership()).isEqualTo(voters(1, 2).with(node(3), Standing.LEARNER, NEW_DISK));
        }

        @Test
        void ignoresResponsesFromOldIncarnation() {
            CoreOnBench bench = settledLeader(3, 1);
            bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            bench.receiveAccepted(3, 3, 0);
            assertThat(bench.peer(3).matchIndex()).isZero();
        }

        @Test
        void readmissionWaitsForPendingChange() {
            CoreOnBench bench = settledLeader(5, 1);
            bench.change(new MembershipChange.Remove(node(5)));
            assertThat(bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK).append())
                    .isEmpty();
            bench.allDurable();
            bench.allAccepted(2);
            assertThat(bench.allAccepted(4).append()).hasSize(1);
            assertThat(bench.membership().members().get(node(3)))
                    .isEqualTo(new Membership.Member(Standing.RETURNING, NEW_DISK));
        }

        @Test
        void doesNotQuiesceWhileMemberIsReturning() {
            CoreOnBench bench = settledLeader(3, 1);
            bench.receiveRejected(3, 2, LogPosition.ZERO, NEW_DISK);
            bench.elapse(600);
            bench.allDurable();
            bench.allAccepted(2);
            bench.receiveAccepted(3, 3, NEW_DISK); // the round took too long, so it is not promoted yet
            assertThat(messages(bench.elapse(100), Message.Quiesce.class)).isEmpty();
        }
    }
}
