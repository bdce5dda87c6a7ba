package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.SETTINGS;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.leader;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import java.util.Set;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests that an idle group quiesces, and that it wakes whenever it is needed. */
class RaftQuiescenceTest {
    private static final long NEVER = Long.MAX_VALUE;
    private static final long AN_HOUR = 3_600_000;

    @Nested
    @DisplayName("quiescing")
    class Quiescing {
        @Test
        void idleLeaderSendsQuiesceOnceAndStaysSilent() {
            RaftHarness harness = leader(3, 1);
            Output last = idleUntilQuiesced(harness, 2, 3);
            assertThat(last.messages())
                    .containsExactly(
                            new Message.Quiesce(SELF, node(2), 2, at(2, 2)),
                            new Message.Quiesce(SELF, node(3), 2, at(2, 2)));
            assertThat(last.deadlineMillis()).isEqualTo(NEVER);
            Output muchLater = harness.elapse(AN_HOUR);
            assertThat(muchLater.messages()).isEmpty();
            assertThat(muchLater.deadlineMillis()).isEqualTo(NEVER);
            assertThat(harness.role()).isEqualTo(Role.LEADER);
        }

        @Test
        void leaderQuiescesOnlyAfterConfiguredIdleTime() {
            RaftHarness harness = leader(3, 1);
            harness.propose(1);
            harness.allDurable();
            assertThat(idleMillisUntilQuiesced(harness))
                    .isBetween(SETTINGS.quiesceAfterMillis(), SETTINGS.quiesceAfterMillis() + 200);
        }

        @Test
        void leaderQuiescesSoonerAfterElectionWithoutWrites() {
            assertThat(idleMillisUntilQuiesced(leader(3, 1)))
                    .isBetween(SETTINGS.quiesceAfterMillis() / 5, SETTINGS.quiesceAfterMillis() / 5 + 200);
        }

        private static long idleMillisUntilQuiesced(RaftHarness harness) {
            long startedMillis = harness.nowMillis();
            idleUntilQuiesced(harness, 2, 3);
            return harness.nowMillis() - startedMillis;
        }

        @Test
        void leaderRepeatsTheCommitIndexUntilEachFollowerHasResponded() {
            RaftHarness harness = leader(3, SETTINGS.withQuiesceAfterMillis(0), 1);
            harness.allDurable();
            harness.receiveAccepted(3, 2);

            runHeartbeats(harness, 4, 2);

            assertThat(harness.core.isQuiesced()).isFalse();
            idleUntilQuiesced(harness, 2, 3);
        }

        @Test
        void proposalWakesTheGroupWithoutHeartbeats() {
            RaftHarness harness = leader(3, 1);
            idleUntilQuiesced(harness, 2, 3);
            harness.elapse(AN_HOUR);

            Output output = harness.propose(1);

            assertThat(output.messages()).isEmpty();
            assertThat(output.replicate()).hasSize(2);
        }

        @Test
        void leaderDoesNotQuiesceWithUnreplicatedProposal() {
            RaftHarness harness = leader(3, 1);
            runHeartbeats(harness, 20, 2, 3);
            harness.propose(1);
            harness.allDurable();
            runHeartbeats(harness, 100, 2, 3); // the followers do not acknowledge the new entry
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        // found by the simulator: the entries would wake their recipient
        void leaderDoesNotQuiesceDuringLogRead() {
            RaftHarness harness = leader(3, 1); // the read of its first entry is in progress
            harness.allDurable();
            for (int i = 0; i < 100; i++) {
                harness.receiveAccepted(2, 2); // the follower received it in an earlier message
                harness.receiveAccepted(3, 2);
                harness.elapse(100);
            }
            assertThat(harness.core.isQuiesced()).isFalse();
            idleUntilQuiesced(harness, 2, 3);
        }

        @Test
        void leaderDoesNotQuiesceWhileItsDiskIsBehind() {
            RaftHarness harness = leader(3, 1);
            harness.receiveAccepted(2, 2);
            harness.receiveAccepted(3, 2);
            assertThat(harness.core.commitIndex()).isEqualTo(2);
            runHeartbeatsWithoutFlush(harness, 100, 2, 3);
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        void leaderDoesNotQuiesceWhileVoterIsSilent() {
            RaftHarness harness = leader(3, 1);
            harness.receiveAccepted(3, 2);
            runHeartbeats(harness, 100, 2);
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        void leaderDoesNotQuiesceWhileLearnerIsSilent() {
            RaftHarness harness = leader(3, 1);
            harness.step(new Input.TargetMembers(Set.of(), Set.of(node(7))));
            runHeartbeats(harness, 100, 2, 3);
            assertThat(harness.core.isQuiesced()).isFalse();
            idleUntilQuiesced(harness, 2, 3, 7);
        }

        @Test
        void leaderNeverQuiescesIfDisabled() {
            RaftHarness harness = leader(3, SETTINGS.withQuiesceAfterMillis(RaftSettings.NEVER), 1);
            runHeartbeats(harness, 1_000, 2, 3);
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        void upToDateFollowerQuiescesAndDropsItsTimer() {
            RaftHarness harness = quiescedFollower();
            assertThat(harness.core.deadlineMillis()).isEqualTo(NEVER);
            assertThat(harness.elapse(AN_HOUR).messages()).isEmpty();
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void followerWithMissingEntriesRejectsQuiesce() {
            RaftHarness harness = follower(3, 1);
            Output output = harness.receive(new Message.Quiesce(node(2), SELF, 2, at(5, 2)));
            assertThat(messages(output, Message.AppendRejected.class)).hasSize(1);
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        void followerWithLaterEntriesIgnoresStaleQuiesce() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 2, at(1, 1), 1, 2);
            harness.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1))); // reordered behind the append
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        void followerQuiescesDespiteExtraEntriesFromDeposedLeader() {
            RaftHarness harness = follower(3, 1, 1, 1);
            harness.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
            assertThat(harness.core.isQuiesced()).isTrue();
        }

        @Test
        void quiesceFromDeposedLeaderIsRejected() {
            RaftHarness harness = follower(3, 1, 5);
            Output output = harness.receive(new Message.Quiesce(node(2), SELF, 1, at(1, 1)));
            assertThat(harness.core.isQuiesced()).isFalse();
            assertThat(messages(output, Message.AppendRejected.class))
                    .extracting(Message::term)
                    .containsExactly(5L);
        }

        @Test
        void lateResponsesDoNotWakeLeader() {
            RaftHarness harness = quiescedLeader();
            harness.receiveAccepted(2, 2);
            harness.receiveVote(3);
            assertThat(harness.core.isQuiesced()).isTrue();
        }
    }

    @Nested
    @DisplayName("waking")
    class Waking {
        @Test
        void proposalWakesLeaderAndAppendWakesFollowers() {
            RaftHarness harness = quiescedLeader();
            Output output = harness.propose(1);
            assertThat(output.replicate()).extracting(Output.Replicate::to).containsExactly(node(2), node(3));
            assertThat(harness.core.deadlineMillis()).isLessThan(NEVER);

            RaftHarness other = quiescedFollower();
            other.receiveAppend(2, 2, at(1, 1), 1, 2);
            assertThat(other.core.deadlineMillis() - other.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void wokenLeaderDelaysQuorumCheck() {
            RaftHarness harness = quiescedLeader();
            harness.propose(1);
            harness.elapse(900);
            assertThat(harness.role()).isEqualTo(Role.LEADER);
            harness.elapse(600);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void wakingDoesNotResetReportedSilenceOfPeers() {
            RaftHarness harness = quiescedLeader();
            harness.propose(1);
            harness.elapse(100);
            harness.receiveAccepted(3, 2);
            harness.elapse(10);
            RaftStatus.Peer silent = harness.statusOf(2);
            assertThat(silent.sinceLastResponseMillis().orElseThrow()).isGreaterThan(AN_HOUR);
            assertThat(silent.responseWaitMillis()).isEqualTo(110);
            RaftStatus.Peer responsive = harness.statusOf(3);
            assertThat(responsive.sinceLastResponseMillis()).hasValue(10);
            assertThat(responsive.responseWaitMillis()).isEqualTo(10);
        }

        @Test
        void preVoteRequestWakesLeaderWhichSendsHeartbeats() {
            // The request comes from a follower that restarted or missed the final heartbeat.
            RaftHarness harness = quiescedLeader();
            Output output = harness.receivePreVoteRequest(3, 3, at(2, 2));
            assertThat(messages(output, Message.PreVoteResponse.class)).noneMatch(Message.PreVoteResponse::granted);
            assertThat(messages(output, Message.AppendRequest.class))
                    .extracting(Message::to)
                    .containsExactly(node(2), node(3));
        }

        @Test
        void quiescedFollowerRejectsFirstPreVoteAndWakes() {
            RaftHarness harness = quiescedFollower();
            Output first = harness.receivePreVoteRequest(3, 3, at(1, 1));
            assertThat(messages(first, Message.PreVoteResponse.class)).noneMatch(Message.PreVoteResponse::granted);
            assertThat(harness.core.isQuiesced()).isFalse();
        }

        @Test
        void wokenFollowerGrantsPreVoteIfLeaderStaysSilent() {
            RaftHarness harness = quiescedFollower();
            harness.receivePreVoteRequest(3, 3, at(1, 1));
            harness.advanceClock(500);
            Output second = harness.receivePreVoteRequest(3, 3, at(1, 1));
            assertThat(messages(second, Message.PreVoteResponse.class)).allMatch(Message.PreVoteResponse::granted);
        }

        /** The sender was removed from the group and does not know it. */
        @Test
        void preVoteFromNonMemberIsRejectedWithoutWaking() {
            RaftHarness harness = quiescedFollower();
            harness.advanceClock(AN_HOUR);
            Output output = harness.receivePreVoteRequest(9, 3, at(1, 1));
            assertThat(messages(output, Message.PreVoteResponse.class))
                    .hasSize(1)
                    .noneMatch(Message.PreVoteResponse::granted);
            assertThat(harness.core.isQuiesced()).isTrue();
        }

        @Test
        void quiescedFollowerGrantsVoteToItsRestartedLeader() {
            RaftHarness harness = quiescedFollower();
            Output output = harness.receivePreVoteRequest(2, 3, at(1, 1));
            assertThat(messages(output, Message.PreVoteResponse.class))
                    .hasSize(1)
                    .allMatch(Message.PreVoteResponse::granted);
            Output vote = harness.receiveVoteRequest(2, 3, at(1, 1));
            assertThat(messages(vote, Message.VoteResponse.class)).allMatch(Message.VoteResponse::granted);
        }

        @Test
        void followerCampaignsSoonAfterLeaderBecomesUnreachable() {
            RaftHarness harness = quiescedFollower();
            Output output = harness.step(new Input.PeerUnreachable(node(2)));
            assertThat(output.deadlineMillis() - harness.nowMillis())
                    .as("at a random time, because many groups wake at once")
                    .isBetween(0L, SETTINGS.heartbeatMillis());
            assertThat(messages(harness.timeOut(), Message.PreVoteRequest.class))
                    .hasSize(2);
            Output preVote = harness.receivePreVoteRequest(3, 3, at(1, 1));
            assertThat(messages(preVote, Message.PreVoteResponse.class)).allMatch(Message.PreVoteResponse::granted);
        }

        @Test
        void followerIgnoresOtherUnreachableNodes() {
            RaftHarness harness = quiescedFollower();
            harness.step(new Input.PeerUnreachable(node(3)));
            assertThat(harness.core.isQuiesced()).isTrue();
        }

        @Test
        void leaderStaysQuiescedWhenUpToDateFollowerIsUnreachable() {
            RaftHarness harness = quiescedLeader();
            assertThat(harness.step(new Input.PeerUnreachable(node(3))).messages())
                    .isEmpty();
            assertThat(harness.core.isQuiesced()).isTrue();
            assertThat(harness.core.countLaggingMembers(1)).isEqualTo(1);
            assertThat(harness.core.isInSync(node(3), 1)).isFalse();

            assertThat(harness.step(new Input.PeerReachable(node(3))).messages())
                    .isEmpty();
            assertThat(harness.core.isQuiesced()).isTrue();
            assertThat(harness.core.countLaggingMembers(1)).isZero();
            assertThat(harness.core.isInSync(node(3), 1)).isTrue();
        }

        @Test
        void leaderWakesAndChecksQuorumWhenMajorityIsUnreachable() {
            RaftHarness harness = quiescedLeader();
            harness.step(new Input.PeerUnreachable(node(3)));
            Output output = harness.step(new Input.PeerUnreachable(node(2)));
            assertThat(messages(output, Message.AppendRequest.class)).hasSize(2);
            runHeartbeats(harness, 30); // no follower responds
            assertThat(harness.role()).isNotEqualTo(Role.LEADER);
        }

        /** Waking resets the members' timeouts, so they look active when a short idle time ends. */
        @Test
        void leaderWithoutMajorityDoesNotQuiesceAgainBeforeItsQuorumCheck() {
            RaftHarness harness = leader(3, SETTINGS.withQuiesceAfterMillis(SETTINGS.electionTimeoutMillisMin()), 1);
            idleUntilQuiesced(harness, 2, 3);
            harness.advanceClock(AN_HOUR);
            harness.step(new Input.PeerUnreachable(node(3)));
            harness.step(new Input.PeerUnreachable(node(2)));
            runHeartbeats(harness, 30);
            assertThat(harness.role()).isNotEqualTo(Role.LEADER);
        }

        @Test
        void leaderQuiescesWithoutUnreachableMemberAndWakesOnItsReturn() {
            RaftHarness harness = leader(3, 1);
            harness.receiveAccepted(3, 2);
            harness.step(new Input.PeerUnreachable(node(2)));
            idleUntilQuiesced(harness, 3);
            assertThat(harness.core.countLaggingMembers(1)).isOne();

            Output output = harness.step(new Input.PeerReachable(node(2)));
            assertThat(harness.core.isQuiesced()).isFalse();
            assertThat(messages(output, Message.AppendRequest.class)).hasSize(2);
            runHeartbeats(harness, 100, 3);
            assertThat(harness.core.isQuiesced())
                    .as("the member is reachable and behind")
                    .isFalse();
        }

        @Test
        void leaderDoesNotQuiesceWithoutReachableMajority() {
            RaftHarness harness = leader(3, 1);
            harness.step(new Input.PeerUnreachable(node(2)));
            harness.step(new Input.PeerUnreachable(node(3)));
            runHeartbeats(harness, 3);
            assertThat(harness.core.isQuiesced()).isFalse();
            runHeartbeats(harness, 100, 2);
            assertThat(harness.core.isQuiesced())
                    .as("the failure detector's report applies even if the member responds")
                    .isFalse();
        }

        @Test
        void deposedQuiescedLeaderStartsElectionTimer() {
            RaftHarness harness = quiescedLeader();
            harness.receiveAppend(3, 9, at(2, 2), 2);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void quiescedFollowerCampaignsSoonAfterLeaderResigns() {
            RaftHarness harness = quiescedFollower();
            harness.receive(new Message.Resigned(node(2), SELF, 2));
            assertThat(harness.core.isQuiesced()).isFalse();
            assertThat(harness.core.deadlineMillis() - harness.nowMillis()).isLessThanOrEqualTo(500L);
        }
    }

    private static RaftHarness quiescedLeader() {
        RaftHarness harness = leader(3, 1);
        for (int peer = 2; peer <= 3; peer++) {
            harness.sent(new Output.Replicate(node(peer), 2, at(1, 1), 2, 2, 1), 2, 0);
        }
        idleUntilQuiesced(harness, 2, 3);
        harness.advanceClock(AN_HOUR);
        return harness;
    }

    /** Returns a quiesced follower of member 2 in term 2. */
    private static RaftHarness quiescedFollower() {
        RaftHarness harness = follower(3, 1);
        harness.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
        assertThat(harness.core.isQuiesced()).isTrue();
        harness.advanceClock(AN_HOUR);
        return harness;
    }

    private static Output idleUntilQuiesced(RaftHarness harness, int... peers) {
        for (int i = 0; i < 100; i++) {
            completeReads(harness);
            harness.allDurable();
            harness.allAccepted(peers);
            Output output = harness.elapse(100);
            if (harness.core.isQuiesced()) {
                return output;
            }
        }
        throw new AssertionError("not quiesced after 10 s");
    }

    /** Runs the given number of heartbeat intervals, in which only these peers respond. */
    private static void runHeartbeats(RaftHarness harness, int times, int... peers) {
        harness.allDurable();
        runHeartbeatsWithoutFlush(harness, times, peers);
    }

    /** Completes all pending log reads without sending anything. */
    private static void completeReads(RaftHarness harness) {
        for (int peer : new int[] {2, 3, 7}) {
            harness.step(new Input.Sent(node(peer), harness.core.term(), 2, 1, 0));
        }
    }

    private static void runHeartbeatsWithoutFlush(RaftHarness harness, int times, int... peers) {
        completeReads(harness);
        for (int i = 0; i < times; i++) {
            for (int peer : peers) {
                harness.receiveAccepted(peer, 2);
            }
            harness.elapse(100);
        }
    }
}
