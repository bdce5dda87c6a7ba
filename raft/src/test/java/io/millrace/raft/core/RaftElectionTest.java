package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.SETTINGS;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.leader;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.reply;
import static io.millrace.raft.core.RaftHarness.restarted;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.Role;
import java.util.Optional;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of terms, elections and votes, in the order of the dissertation. */
class RaftElectionTest {

    @Nested
    @DisplayName("§3.3, terms")
    class Terms {
        @Test
        void messageWithLaterTermCausesStepDownAndPersistsTerm() {
            RaftHarness harness = leader(3, 1);
            Output output = harness.receive(new Message.AppendRejected(node(2), SELF, 9, 1, LogPosition.ZERO));
            assertThat(output.hardState()).contains(new HardState(9, Optional.empty()));
            assertThat(output.roleChange()).contains(new Output.RoleChange(Role.FOLLOWER, 9, Optional.empty(), 2));
        }

        @Test
        void requestWithStaleTermIsRejectedWithCurrentTerm() {
            RaftHarness harness = follower(3, 1, 5);
            Output output = harness.receiveAppend(2, 4, at(1, 1), 1, 4);
            assertThat(reply(output)).isInstanceOf(Message.AppendRejected.class);
            assertThat(reply(output).term()).isEqualTo(5);
            assertThat(output.append()).isEmpty();
        }

        @Test
        void responseWithStaleTermIsIgnored() {
            RaftHarness harness = leader(3, 1);
            harness.allDurable();
            Output output = harness.receive(new Message.AppendAccepted(node(2), SELF, 1, 2));
            assertThat(output.committed()).isEmpty();
        }

        @Test
        void rejectsLogWithLaterTermThanHardState() {
            assertThatThrownBy(() -> restarted(3, new HardState(1, Optional.empty()), 1, 2))
                    .hasMessageContaining("the journal was lost");
        }

        @Test
        void twoLeadersInOneTermStopMember() {
            RaftHarness harness = leader(3, 1);
            assertThatThrownBy(() -> harness.receiveAppend(2, 2, at(1, 1), 0)).hasMessageContaining("two leaders");
        }
    }

    @Nested
    @DisplayName("silent leaders and leaders whose process has ended")
    class LeaderSilence {
        private RaftHarness followerOf2() {
            RaftHarness harness = follower(3, SETTINGS.withLeaderSilenceTimeoutMillis(2_000), 1);
            harness.receiveAppend(2, 2, at(1, 1), 0);
            return harness;
        }

        private boolean wouldVoteFor3(RaftHarness harness) {
            Output output = harness.receive(new Message.PreVoteRequest(node(3), SELF, 3, at(1, 1)));
            return messages(output, Message.PreVoteResponse.class).get(0).granted();
        }

        @Test
        void followerWaitsLongerForKnownLeaderAndRejectsPreVotes() {
            RaftHarness harness = followerOf2();
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(2_500L, 3_000L);
            harness.elapse(2_400);
            assertThat(wouldVoteFor3(harness)).isFalse();
            harness.timeOut();
            assertThat(harness.core.deadlineMillis() - harness.nowMillis())
                    .as("the normal timeout applies when no leader is known")
                    .isBetween(500L, 1_000L);
        }

        @Test
        void unreachableLeaderIsReplacedWithoutExtraWait() {
            RaftHarness harness = followerOf2();
            harness.step(new Input.PeerUnreachable(node(2)));
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isLessThanOrEqualTo(500L);
            assertThat(wouldVoteFor3(harness)).isTrue();
        }

        @Test
        void unreachableFollowerDoesNotAffectElectionTimer() {
            RaftHarness harness = followerOf2();
            harness.step(new Input.PeerUnreachable(node(3)));
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(2_500L, 3_000L);
        }

        @Test
        void lateMessageFromUnreachableLeaderGivesItOnlyOneElectionTimeout() {
            RaftHarness harness = followerOf2();
            harness.step(new Input.PeerUnreachable(node(2)));
            harness.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
            assertThat(harness.core.isQuiesced()).isFalse();
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
            assertThat(wouldVoteFor3(harness)).isFalse();
            harness.advanceClock(500);
            assertThat(wouldVoteFor3(harness)).isTrue();
        }

        @Test
        void leaderThatIsReachableAgainGetsTheSilenceTimeout() {
            RaftHarness harness = followerOf2();
            harness.step(new Input.PeerUnreachable(node(2)));
            harness.step(new Input.PeerReachable(node(2)));
            harness.receiveAppend(2, 2, at(1, 1), 0);
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(2_500L, 3_000L);
            assertThat(wouldVoteFor3(harness)).isFalse();
        }

        @Test
        void leaderThatRequestsAPreVoteHasSteppedDown() {
            RaftHarness harness = followerOf2();
            harness.receivePreVoteRequest(2, 2, at(1, 1)); // a late request from the election that it won
            assertThat(wouldVoteFor3(harness)).isFalse();
            harness.receivePreVoteRequest(2, 3, at(1, 1));
            assertThat(wouldVoteFor3(harness)).isTrue();
        }

        /** The member that requests the pre-vote may be the slow one. */
        @Test
        void followerWokenByPreVoteGivesTheLeaderTheSilenceTimeout() {
            RaftHarness harness = followerOf2();
            harness.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
            harness.advanceClock(60_000);
            assertThat(wouldVoteFor3(harness)).isFalse();
            assertThat(harness.elapse(2_499).messages()).isEmpty();
            assertThat(wouldVoteFor3(harness)).isFalse();
            harness.elapse(1);
            assertThat(wouldVoteFor3(harness)).isTrue();
        }

        @Test
        void followerUsesNormalTimeoutAfterLeaderIsDeposed() {
            RaftHarness harness = followerOf2();
            harness.receive(new Message.VoteRequest(node(3), SELF, 3, LogPosition.ZERO, true));
            assertThat(harness.core.leader()).isEmpty();
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void resigningLeaderNotifiesFollowersWhichStopWaiting() {
            RaftHarness harness = leader(3, 1);
            Output output = harness.step(new Input.Resign());
            assertThat(output.messages())
                    .containsExactly(new Message.Resigned(SELF, node(2), 2), new Message.Resigned(SELF, node(3), 2));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);

            RaftHarness follower = followerOf2();
            follower.receive(new Message.Resigned(node(2), SELF, 2));
            assertThat(follower.core.deadlineMillis() - follower.nowMillis()).isLessThanOrEqualTo(500L);
            assertThat(wouldVoteFor3(follower)).isTrue();
        }

        @Test
        void resignationFromEarlierTermIsIgnored() {
            RaftHarness harness = followerOf2();
            harness.receive(new Message.Resigned(node(2), SELF, 1));
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(2_500L, 3_000L);
        }
    }

    @Nested
    @DisplayName("§3.4, leader election")
    class Elections {
        @Test
        void memberStartsAsFollowerWithRandomizedElectionTimeout() {
            RaftHarness harness = follower(3);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void electionTimeoutBacksOffUntilLeaderIsKnown() {
            RaftHarness harness = follower(3);
            for (long factor : new long[] {1, 2, 4, 4}) {
                harness.timeOut();
                assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500 * factor, 1_000 * factor);
            }
            harness.receiveAppend(2, 1, LogPosition.ZERO, 0);
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
            harness.timeOut();
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void heartbeatResetsElectionTimer() {
            RaftHarness harness = follower(3);
            for (int i = 0; i < 30; i++) {
                harness.receiveAppend(2, 1, LogPosition.ZERO, 0);
                harness.elapse(100);
            }
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.core.status().leader()).contains(node(2));
        }

        @Test
        void candidatePersistsOwnVoteInNewTermAndRequestsVotes() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            Output output = harness.receivePreVote(2);
            assertThat(output.hardState()).contains(new HardState(2, Optional.of(SELF)));
            assertThat(messages(output, Message.VoteRequest.class))
                    .containsExactly(
                            new Message.VoteRequest(SELF, node(2), 2, at(1, 1)),
                            new Message.VoteRequest(SELF, node(3), 2, at(1, 1)));
        }

        @Test
        void majorityOfVotesElectsLeader() {
            RaftHarness harness = follower(5);
            harness.timeOut();
            harness.receivePreVote(2);
            harness.receivePreVote(3);
            harness.receiveVote(2);
            assertThat(harness.role()).isEqualTo(Role.CANDIDATE);
            harness.receiveVote(3);
            assertThat(harness.role()).isEqualTo(Role.LEADER);
        }

        @Test
        void duplicateVoteCountsOnce() {
            RaftHarness harness = follower(5);
            harness.timeOut();
            harness.receivePreVote(2);
            harness.receivePreVote(2);
            assertThat(harness.role()).isEqualTo(Role.PRE_CANDIDATE);
            harness.receivePreVote(3);
            harness.receiveVote(2);
            harness.receiveVote(2);
            assertThat(harness.role()).isEqualTo(Role.CANDIDATE);
        }

        @Test
        void votesFromEarlierElectionDoNotCount() {
            RaftHarness harness = follower(5);
            harness.timeOut();
            harness.receivePreVote(2);
            harness.receivePreVote(3);
            Message lateVote = new Message.VoteResponse(node(2), SELF, harness.core.term(), true);
            harness.receiveVote(4);
            harness.timeOut();
            harness.receivePreVote(2);
            harness.receivePreVote(3);
            harness.receive(lateVote);
            harness.receiveVote(3);
            assertThat(harness.role()).isEqualTo(Role.CANDIDATE);
        }

        @Test
        void voteFromNonVoterDoesNotCount() {
            RaftHarness harness = follower(3);
            harness.timeOut();
            harness.receivePreVote(9);
            assertThat(harness.role()).isEqualTo(Role.PRE_CANDIDATE);
        }

        @Test
        void memberVotesOnlyOncePerTerm() {
            RaftHarness harness = follower(3, 1);
            assertThat(granted(harness.receiveVoteRequest(2, 2, at(1, 1)))).isTrue();
            assertThat(granted(harness.receiveVoteRequest(3, 2, at(5, 1)))).isFalse();
        }

        @Test
        void memberVotesOnlyOncePerTermAcrossRestart() {
            RaftHarness harness = restarted(3, new HardState(2, Optional.of(node(2))), 1);
            assertThat(granted(harness.receiveVoteRequest(3, 2, at(5, 1)))).isFalse();
            assertThat(granted(harness.receiveVoteRequest(2, 2, at(5, 1)))).isTrue();
        }

        @Test
        void voteIsPersistedAndRepeatedForSameCandidate() {
            RaftHarness harness = follower(3, 1);
            assertThat(harness.receiveVoteRequest(2, 2, at(1, 1)).hardState())
                    .contains(new HardState(2, Optional.of(node(2))));
            Output again = harness.receiveVoteRequest(2, 2, at(1, 1));
            assertThat(granted(again)).isTrue();
            assertThat(again.hardState()).isEmpty();
        }

        @Test
        void candidateFollowsLeaderOfItsTerm() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            harness.receivePreVote(2);
            harness.receiveAppend(3, 2, at(1, 1), 0, 2);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.core.status().leader()).contains(node(3));
        }

        @Test
        void candidateRetriesInLaterTermAfterTimeout() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            harness.receivePreVote(2);
            harness.timeOut();
            assertThat(harness.role()).isEqualTo(Role.PRE_CANDIDATE);
            harness.receivePreVote(2);
            assertThat(harness.core.term()).isEqualTo(3);
        }
    }

    @Nested
    @DisplayName("§3.6.1, election restriction")
    class UpToDate {
        @Test
        void grantsVoteToLogThatIsAtLeastAsUpToDate() {
            assertThat(granted(follower(3, 1, 2).receiveVoteRequest(2, 3, at(2, 2))))
                    .isTrue();
            assertThat(granted(follower(3, 1, 2).receiveVoteRequest(2, 4, at(3, 2))))
                    .isTrue();
            assertThat(granted(follower(3, 1, 1, 1).receiveVoteRequest(2, 4, at(1, 2))))
                    .isTrue();
        }

        @Test
        void rejectsVoteForShorterLogOrEarlierLastTerm() {
            assertThat(granted(follower(3, 1, 2).receiveVoteRequest(2, 3, at(1, 2))))
                    .isFalse();
            assertThat(granted(follower(3, 1, 2).receiveVoteRequest(2, 3, at(9, 1))))
                    .isFalse();
        }

        @Test
        void rejectedVoteRequestDoesNotResetElectionTimer() {
            RaftHarness harness = follower(3, 1, 2);
            long deadlineMillis = harness.core.deadlineMillis();
            harness.advanceClock(200);
            harness.receiveVoteRequest(2, 3, at(1, 1));
            assertThat(harness.core.deadlineMillis()).isEqualTo(deadlineMillis);
            harness.receiveVoteRequest(3, 3, at(2, 2));
            assertThat(harness.core.deadlineMillis()).isGreaterThanOrEqualTo(harness.nowMillis() + 500);
        }
    }

    @Nested
    @DisplayName("§4.2.3 and §6.2, disruptive members and partitioned leaders")
    class LiveLeaders {
        @Test
        void followerWithLiveLeaderIgnoresVoteRequests() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0);
            harness.advanceClock(400);
            Output output = harness.receiveVoteRequest(3, 7, at(9, 1));
            assertThat(output.messages()).isEmpty();
            assertThat(harness.core.term()).isEqualTo(1);
        }

        @Test
        void followerVotesAfterLeaderIsSilentForElectionTimeout() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0);
            harness.advanceClock(500);
            assertThat(granted(harness.receiveVoteRequest(3, 7, at(9, 1)))).isTrue();
        }

        @Test
        void leaderStepsDownWithoutQuorum() {
            RaftHarness harness = leader(5, 1);
            harness.elapse(900);
            harness.receiveAccepted(2, 1);
            harness.elapse(150);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.core.status().leader()).isEmpty();
            assertThat(harness.core.term()).isEqualTo(2);
        }

        @Test
        void leaderSilenceTimeoutDelaysStepDown() {
            RaftHarness harness = leader(5, SETTINGS.withLeaderSilenceTimeoutMillis(2_000), 1);
            harness.elapse(2_900);
            assertThat(harness.role()).isEqualTo(Role.LEADER);
            harness.elapse(600);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void leaderWithQuorumStaysLeader() {
            RaftHarness harness = leader(5, 1);
            for (int i = 0; i < 50; i++) {
                harness.elapse(100);
                harness.receiveAccepted(2, 1);
                harness.receiveRejected(3, 1, LogPosition.ZERO);
            }
            assertThat(harness.role()).isEqualTo(Role.LEADER);
        }
    }

    @Nested
    @DisplayName("§6.4, a new leader")
    class NewLeader {
        @Test
        void appendsNoOpAndReplicatesItToAllFollowers() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            harness.receivePreVote(2);
            Output output = harness.receiveVote(3);
            assertThat(output.append()).containsExactly(new Entry(2, 2, EntryType.NOOP, Payload.EMPTY));
            assertThat(output.replicate()).extracting(Output.Replicate::to).containsExactly(node(2), node(3));
            assertThat(output.replicate())
                    .allMatch(request -> request.previous().equals(at(1, 1)));
            assertThat(output.roleChange()).contains(new Output.RoleChange(Role.LEADER, 2, Optional.of(SELF), 2));
        }

        @Test
        void sendsHeartbeatsImmediatelyAndThenPeriodically() {
            RaftHarness harness = leader(3, 1);
            assertThat(harness.core.deadlineMillis()).isEqualTo(harness.nowMillis());
            assertThat(messages(harness.timeOut(), Message.AppendRequest.class)).hasSize(2);
            assertThat(harness.core.deadlineMillis()).isEqualTo(harness.nowMillis() + 100);
            assertThat(messages(harness.timeOut(), Message.AppendRequest.class)).hasSize(2);
        }
    }

    @Nested
    @DisplayName("§9.6, pre-vote")
    class PreVote {
        @Test
        void timedOutFollowerSendsPreVotesWithoutChangingTerm() {
            RaftHarness harness = follower(3, 1);
            Output output = harness.timeOut();
            assertThat(output.hardState()).isEmpty();
            assertThat(messages(output, Message.PreVoteRequest.class))
                    .containsExactly(
                            new Message.PreVoteRequest(SELF, node(2), 2, at(1, 1)),
                            new Message.PreVoteRequest(SELF, node(3), 2, at(1, 1)));
        }

        @Test
        void requestedCampaignRetriesPreVoteQuickly() {
            RaftHarness harness = follower(3);
            harness.step(new Input.Campaign());
            for (int intervals : new int[] {1, 2, 4}) {
                assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isEqualTo(100L * intervals);
                assertThat(harness.core.isCampaignDue(harness.core.deadlineMillis()))
                        .isFalse();
                assertThat(messages(harness.timeOut(), Message.PreVoteRequest.class))
                        .hasSize(2);
            }
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
            assertThat(harness.core.isCampaignDue(harness.core.deadlineMillis()))
                    .isTrue();
        }

        @Test
        void fastRetriesStopAfterPreVoteSucceeds() {
            RaftHarness harness = follower(3);
            harness.step(new Input.Campaign());
            harness.receive(new Message.PreVoteResponse(node(2), SELF, 1, true));
            assertThat(harness.role()).isEqualTo(Role.CANDIDATE);
            for (int factor : new int[] {1, 2}) {
                assertThat(harness.core.deadlineMillis() - harness.nowMillis())
                        .isBetween(500L * factor, 1_000L * factor);
                harness.timeOut();
            }
        }

        @Test
        void grantingPreVotePersistsNothing() {
            RaftHarness harness = follower(3, 1);
            Output output = harness.receivePreVoteRequest(2, 2, at(1, 1));
            assertThat(reply(output)).isEqualTo(new Message.PreVoteResponse(SELF, node(2), 2, true));
            assertThat(output.hardState()).isEmpty();
            assertThat(reply(harness.receivePreVoteRequest(3, 2, at(1, 1))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(3), 2, true));
        }

        @Test
        void memberWithLiveLeaderRejectsPreVote() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0);
            assertThat(reply(harness.receivePreVoteRequest(3, 2, at(1, 1))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(3), 1, false));
            assertThat(reply(leader(3, 1).receivePreVoteRequest(3, 9, at(9, 1))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(3), 2, false));
        }

        @Test
        void memberWithLaterLogOrTermRejectsPreVote() {
            assertThat(reply(follower(3, 1, 1).receivePreVoteRequest(2, 2, at(1, 1))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(2), 1, false));
            assertThat(reply(follower(3, 1, 5).receivePreVoteRequest(2, 5, at(9, 5))))
                    .isEqualTo(new Message.PreVoteResponse(SELF, node(2), 5, false));
        }

        @Test
        void preVoteRejectionPropagatesLaterTerm() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            Output output = harness.receive(new Message.PreVoteResponse(node(2), SELF, 6, false));
            assertThat(output.hardState()).contains(new HardState(6, Optional.empty()));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void preCandidateThatGrantsVoteBecomesFollower() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            assertThat(granted(harness.receiveVoteRequest(2, 1, at(1, 1)))).isTrue();
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void stalePreVoteDoesNotCount() {
            RaftHarness harness = follower(3, 1);
            harness.timeOut();
            Message stale = new Message.PreVoteResponse(node(2), SELF, 2, true);
            harness.receivePreVote(2);
            harness.timeOut();
            harness.receive(stale);
            assertThat(harness.role()).isEqualTo(Role.PRE_CANDIDATE);
        }
    }

    @Nested
    @DisplayName("a single-member group")
    class SingleMember {
        @Test
        void electsItselfImmediatelyAndCommitsDurableEntries() {
            RaftHarness harness = follower(1, 1);
            assertThat(harness.core.deadlineMillis()).isEqualTo(harness.nowMillis());
            Output elected = harness.elapse(0);
            assertThat(harness.role()).isEqualTo(Role.LEADER);
            assertThat(elected.hardState()).contains(new HardState(2, Optional.of(SELF)));
            assertThat(elected.committed()).isEmpty();
            assertThat(harness.allDurable().committed()).hasValue(2);
        }

        @Test
        void neverLosesItsQuorum() {
            RaftHarness harness = leader(1);
            for (int i = 0; i < 20; i++) {
                harness.timeOut();
            }
            assertThat(harness.role()).isEqualTo(Role.LEADER);
        }
    }

    private static boolean granted(Output output) {
        return ((Message.VoteResponse) reply(output)).granted();
    }
}
