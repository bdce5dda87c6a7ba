package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.SETTINGS;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.leader;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.reply;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.leader.ReadIndexQueue;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.message.Output.ReadResult;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.message.ReadOutcome.Ready;
import io.millrace.raft.message.ReadOutcome.Reason;
import io.millrace.raft.message.ReadOutcome.Rejected;
import io.millrace.raft.model.Role;
import java.util.Set;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of linearizable reads, which see everything that was acknowledged before they started. */
class RaftReadIndexTest {

    @Nested
    @DisplayName("§6.4, reads on the leader")
    class OnLeader {
        @Test
        void readWaitsForMajorityToConfirmLeadership() {
            RaftHarness harness = readyLeader(5);
            Output requested = harness.step(new Input.ReadIndex(7));
            assertThat(requested.reads()).isEmpty();
            assertThat(messages(requested, Message.LeadershipProbe.class)).hasSize(4);
            assertThat(confirm(harness, 2, 1).reads()).isEmpty();
            assertThat(confirm(harness, 3, 1).reads()).containsExactly(new ReadResult(7, new Ready(2)));
        }

        @Test
        void newLeaderServesNoReadsBeforeCommittingInItsTerm() {
            RaftHarness harness = leader(3, 1);
            Output requested = harness.step(new Input.ReadIndex(7));
            assertThat(requested.messages()).isEmpty();
            harness.allDurable();
            Output committed = harness.receiveAccepted(2, 2);
            assertThat(messages(committed, Message.LeadershipProbe.class)).hasSize(2);
            assertThat(confirm(harness, 2, 1).reads()).containsExactly(new ReadResult(7, new Ready(2)));
        }

        @Test
        void readsArrivingDuringRoundShareNextRound() {
            RaftHarness harness = readyLeader(3);
            harness.step(new Input.ReadIndex(1));
            assertThat(harness.step(new Input.ReadIndex(2)).messages()).isEmpty();
            assertThat(harness.step(new Input.ReadIndex(3)).messages()).isEmpty();
            Output first = confirm(harness, 2, 1);
            assertThat(first.reads()).extracting(ReadResult::readId).containsExactly(1L);
            assertThat(messages(first, Message.LeadershipProbe.class))
                    .extracting(Message.LeadershipProbe::round)
                    .containsOnly(2L);
            assertThat(confirm(harness, 3, 1).reads())
                    .as("a confirmation of the first round does not cover later reads")
                    .isEmpty();
            assertThat(confirm(harness, 3, 2).reads())
                    .extracting(ReadResult::readId)
                    .containsExactly(2L, 3L);
        }

        @Test
        void readIndexIsCommitIndexAtStartOfRound() {
            RaftHarness harness = readyLeader(3);
            harness.step(new Input.ReadIndex(1));
            harness.propose(1);
            harness.allDurable();
            harness.receiveAccepted(2, 3);
            assertThat(confirm(harness, 2, 1).reads()).containsExactly(new ReadResult(1, new Ready(2)));
            harness.step(new Input.ReadIndex(2));
            assertThat(confirm(harness, 2, 2).reads()).containsExactly(new ReadResult(2, new Ready(3)));
        }

        @Test
        void probeIsResentToVotersThatHaveNotResponded() {
            RaftHarness harness = readyLeader(5);
            harness.step(new Input.ReadIndex(1));
            confirm(harness, 2, 1);
            assertThat(messages(harness.elapse(SETTINGS.heartbeatMillis()), Message.LeadershipProbe.class))
                    .extracting(Message::to)
                    .containsExactly(node(3), node(4), node(5));
        }

        @Test
        void learnerConfirmationsDoNotCount() {
            RaftHarness harness = readyLeader(3);
            harness.step(new Input.TargetMembers(Set.of(), Set.of(node(7), node(8))));
            Output requested = harness.step(new Input.ReadIndex(1));
            assertThat(messages(requested, Message.LeadershipProbe.class))
                    .extracting(Message::to)
                    .containsExactly(node(2), node(3));
            confirm(harness, 7, 1);
            assertThat(confirm(harness, 8, 1).reads()).isEmpty();
        }

        @Test
        void singleVoterServesReadsWithoutProbes() {
            RaftHarness harness = follower(1);
            harness.timeOut();
            harness.allDurable();
            assertThat(harness.step(new Input.ReadIndex(1)).reads()).containsExactly(new ReadResult(1, new Ready(1)));
        }

        @Test
        void deposedLeaderRejectsPendingReads() {
            RaftHarness harness = readyLeader(3);
            harness.step(new Input.ReadIndex(1));
            harness.step(new Input.ReadIndex(2));
            Output deposed = harness.receiveAppend(3, 9, at(2, 2), 2);
            assertThat(deposed.reads())
                    .containsExactly(
                            new ReadResult(1, new Rejected(Reason.NOT_LEADER)),
                            new ReadResult(2, new Rejected(Reason.NOT_LEADER)));
        }

        @Test
        void probeResponseWithLaterTermDeposesLeader() {
            RaftHarness harness = readyLeader(3);
            harness.step(new Input.ReadIndex(1));
            Output output = harness.receive(new Message.LeadershipConfirmed(node(2), SELF, 9, 1, 0));
            assertThat(output.reads()).containsExactly(new ReadResult(1, new Rejected(Reason.NOT_LEADER)));
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void rejectsReadsWhenQueueIsFull() {
            RaftHarness harness = readyLeader(3);
            for (int i = 0; i < ReadIndexQueue.READS_MAX; i++) {
                assertThat(harness.step(new Input.ReadIndex(i)).reads()).isEmpty();
            }
            assertThat(harness.step(new Input.ReadIndex(-1)).reads())
                    .containsExactly(new ReadResult(-1, new Rejected(Reason.OVERLOADED)));
        }

        @Test
        void readWakesQuiescedGroup() {
            RaftHarness harness = readyLeader(3);
            for (int peer = 2; peer <= 3; peer++) {
                harness.sent(new Output.Replicate(node(peer), 2, at(1, 1), 2, 2, 1), 2, 0);
            }
            for (int i = 0; i < 100 && !harness.core.isQuiesced(); i++) {
                harness.receiveAccepted(2, 2);
                harness.receiveAccepted(3, 2);
                harness.elapse(100);
            }
            assertThat(harness.core.isQuiesced()).isTrue();
            assertThat(messages(harness.step(new Input.ReadIndex(1)), Message.LeadershipProbe.class))
                    .hasSize(2);
            assertThat(confirm(harness, 2, 1).reads()).containsExactly(new ReadResult(1, new Ready(2)));
        }
    }

    @Nested
    @DisplayName("§6.4, reads on followers")
    class OnFollowers {
        @Test
        void followerConfirmsCurrentLeaderAndResetsElectionTimer() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 2, at(1, 1), 1);
            harness.elapse(400);
            Output output = harness.receive(new Message.LeadershipProbe(node(2), SELF, 2, 5));
            assertThat(reply(output)).isEqualTo(new Message.LeadershipConfirmed(SELF, node(2), 2, 5, 0));
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void followerRespondsToStaleProbeWithLaterTerm() {
            RaftHarness harness = follower(3, 1, 5);
            Output output = harness.receive(new Message.LeadershipProbe(node(2), SELF, 2, 5));
            assertThat(reply(output)).isEqualTo(new Message.LeadershipConfirmed(SELF, node(2), 5, 5, 0));
        }

        @Test
        void followerForwardsReadAndReturnsResult() {
            RaftHarness harness = followerOf2();
            Message.ReadIndexRequest request = forwardRead(harness, 7);
            assertThat(request.to()).isEqualTo(node(2));
            Output completed = respond(harness, request.readId(), new Ready(9));
            assertThat(completed.reads()).containsExactly(new ReadResult(7, new Ready(9)));
            assertThat(respond(harness, request.readId(), new Ready(9)).reads())
                    .as("a duplicate response is ignored")
                    .isEmpty();
        }

        @Test
        void leaderServesForwardedReadLikeLocalRead() {
            RaftHarness harness = readyLeader(3);
            harness.receive(new Message.ReadIndexRequest(node(3), SELF, 2, 44));
            Output output = confirm(harness, 3, 1);
            assertThat(output.reads()).isEmpty();
            assertThat(messages(output, Message.ReadIndexResponse.class))
                    .containsExactly(new Message.ReadIndexResponse(SELF, node(3), 2, 44, new Ready(2)));
        }

        @Test
        void followerRejectsForwardedReadInsteadOfForwardingAgain() {
            Output output = followerOf2().receive(new Message.ReadIndexRequest(node(3), SELF, 2, 44));
            assertThat(reply(output))
                    .isEqualTo(new Message.ReadIndexResponse(SELF, node(3), 2, 44, new Rejected(Reason.NOT_LEADER)));
        }

        @Test
        void readIsRejectedImmediatelyWithoutLeader() {
            assertThat(follower(3, 1).step(new Input.ReadIndex(1)).reads())
                    .containsExactly(new ReadResult(1, new Rejected(Reason.NO_LEADER)));
        }

        @Test
        void forwardedReadTimesOutAfterElectionTimeout() {
            RaftHarness harness = followerOf2();
            forwardRead(harness, 7);
            for (int i = 0; i < 9; i++) {
                harness.elapse(100);
                harness.receiveAppend(2, 2, at(1, 1), 1);
            }
            assertThat(harness.elapse(100).reads())
                    .containsExactly(new ReadResult(7, new Rejected(Reason.NO_RESPONSE)));
        }

        /** Regression test for a bug found by the simulator: the read waited forever. */
        @Test
        void forwardedReadTimesOutWhileQuiesced() {
            RaftHarness harness = followerOf2();
            forwardRead(harness, 7);
            harness.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
            assertThat(harness.core.isQuiesced()).isTrue();
            assertThat(harness.timeOut().reads()).containsExactly(new ReadResult(7, new Rejected(Reason.NO_RESPONSE)));
            assertThat(harness.core.isQuiesced()).isTrue();
            assertThat(harness.core.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
        }

        @Test
        void leaderChangeRejectsForwardedReads() {
            RaftHarness harness = followerOf2();
            forwardRead(harness, 7);
            assertThat(harness.receiveAppend(3, 3, at(1, 1), 1).reads())
                    .containsExactly(new ReadResult(7, new Rejected(Reason.NOT_LEADER)));
        }

        @Test
        void rejectsReadsWhenQueueIsFull() {
            RaftHarness harness = followerOf2();
            for (int i = 0; i < ForwardedReads.READS_MAX; i++) {
                harness.step(new Input.ReadIndex(i));
            }
            assertThat(harness.step(new Input.ReadIndex(-1)).reads())
                    .containsExactly(new ReadResult(-1, new Rejected(Reason.OVERLOADED)));
        }
    }

    @Test
    void confirmedRoundDoesNotCoverLaterReads() {
        RaftHarness harness = readyLeader(3);
        harness.step(new Input.ReadIndex(1));
        assertThat(confirm(harness, 2, 1).reads()).hasSize(1);
        assertThat(harness.step(new Input.ReadIndex(2)).reads()).isEmpty();
    }

    /** Returns a leader whose no-op (entry 2) is committed. */
    private static RaftHarness readyLeader(int voters) {
        RaftHarness harness = follower(voters, SETTINGS, 1);
        harness.advanceClock(1_000);
        harness.winElection();
        harness.allDurable();
        for (int voter = 2; voter <= voters; voter++) {
            harness.receiveAccepted(voter, 2);
        }
        assertThat(harness.core.commitIndex()).isEqualTo(2);
        return harness;
    }

    private static RaftHarness followerOf2() {
        RaftHarness harness = follower(3, 1);
        harness.receiveAppend(2, 2, at(1, 1), 1);
        return harness;
    }

    private static Message.ReadIndexRequest forwardRead(RaftHarness harness, long readId) {
        return messages(harness.step(new Input.ReadIndex(readId)), Message.ReadIndexRequest.class)
                .get(0);
    }

    private static Output respond(RaftHarness harness, long wireId, ReadOutcome outcome) {
        return harness.receive(new Message.ReadIndexResponse(node(2), SELF, 2, wireId, outcome));
    }

    private static Output confirm(RaftHarness harness, int from, long round) {
        return harness.receive(new Message.LeadershipConfirmed(node(from), SELF, 2, round, 0));
    }
}
