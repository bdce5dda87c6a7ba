package io.millrace.partition.raft;

import static io.millrace.partition.raft.CoreOnBench.SELF;
import static io.millrace.partition.raft.CoreOnBench.SETTINGS;
import static io.millrace.partition.raft.CoreOnBench.at;
import static io.millrace.partition.raft.CoreOnBench.follower;
import static io.millrace.partition.raft.CoreOnBench.leader;
import static io.millrace.partition.raft.CoreOnBench.messages;
import static io.millrace.partition.raft.CoreOnBench.node;
import static org.assertj.core.api.Assertions.assertThat;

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
    class FallingAsleep {
        @Test
        void idleLeaderSendsQuiesceOnceAndStaysSilent() {
            CoreOnBench bench = leader(3, 1);
            Output last = idleUntilAsleep(bench, 2, 3);
            assertThat(last.messages())
                    .containsExactly(
                            new Message.Quiesce(SELF, node(2), 2, at(2, 2)),
                            new Message.Quiesce(SELF, node(3), 2, at(2, 2)));
            assertThat(last.deadlineMillis()).isEqualTo(NEVER);
            Output muchLater = bench.elapse(AN_HOUR);
            assertThat(muchLater.messages()).isEmpty();
            assertThat(muchLater.deadlineMillis()).isEqualTo(NEVER);
            assertThat(bench.role()).isEqualTo(Role.LEADER);
        }

        @Test
        void leaderQuiescesOnlyAfterConfiguredIdleTime() {
            CoreOnBench bench = leader(3, 1);
            bench.propose(1);
            bench.allDurable();
            assertThat(idleMillisUntilAsleep(bench))
                    .isBetween(SETTINGS.quiesceAfterMillis(), SETTINGS.quiesceAfterMillis() + 200);
        }

        @Test
        void leaderQuiescesSoonerAfterElectionWithoutWrites() {
            assertThat(idleMillisUntilAsleep(leader(3, 1)))
                    .isBetween(SETTINGS.quiesceAfterMillis() / 5, SETTINGS.quiesceAfterMillis() / 5 + 200);
        }

        private static long idleMillisUntilAsleep(CoreOnBench bench) {
            long startedMillis = bench.nowMillis();
            idleUntilAsleep(bench, 2, 3);
            return bench.nowMillis() - startedMillis;
        }

        @Test
        void leaderDoesNotQuiesceWithUnreplicatedProposal() {
            CoreOnBench bench = leader(3, 1);
            beat(bench, 20, 2, 3);
            bench.propose(1);
            bench.allDurable();
            beat(bench, 100, 2, 3); // the followers do not acknowledge the new entry
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        // found by the simulator: the entries would wake their recipient
        void leaderDoesNotQuiesceDuringLogRead() {
            CoreOnBench bench = leader(3, 1); // the read of its first entry is in progress
            bench.allDurable();
            for (int i = 0; i < 100; i++) {
                bench.receiveAccepted(2, 2); // the follower received it in an earlier message
                bench.receiveAccepted(3, 2);
                bench.elapse(100);
            }
            assertThat(bench.core.isQuiesced()).isFalse();
            idleUntilAsleep(bench, 2, 3);
        }

        @Test
        void leaderDoesNotQuiesceWhileItsDiskIsBehind() {
            CoreOnBench bench = leader(3, 1);
            bench.receiveAccepted(2, 2);
            bench.receiveAccepted(3, 2);
            assertThat(bench.core.commitIndex()).isEqualTo(2);
            beatWithoutDisk(bench, 100, 2, 3);
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        void leaderDoesNotQuiesceWhileVoterIsSilent() {
            CoreOnBench bench = leader(3, 1);
            bench.receiveAccepted(3, 2);
            beat(bench, 100, 2);
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        void leaderDoesNotQuiesceWhileLearnerIsSilent() {
            CoreOnBench bench = leader(3, 1);
            bench.step(new Input.Members(Set.of(), Set.of(node(7))));
            beat(bench, 100, 2, 3);
            assertThat(bench.core.isQuiesced()).isFalse();
            idleUntilAsleep(bench, 2, 3, 7);
        }

        @Test
        void leaderNeverQuiescesIfDisabled() {
            CoreOnBench bench = leader(3, SETTINGS.withQuiesceAfterMillis(RaftSettings.NEVER), 1);
            beat(bench, 1_000, 2, 3);
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        void upToDateFollowerQuiescesAndDropsItsTimer() {
            CoreOnBench bench = sleepingFollower();
            assertThat(bench.core.deadlineMillis()).isEqualTo(NEVER);
            assertThat(bench.elapse(AN_HOUR).messages()).isEmpty();
            assertThat(bench.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void followerWithMissingEntriesRejectsQuiesce() {
            CoreOnBench bench = follower(3, 1);
            Output output = bench.receive(new Message.Quiesce(node(2), SELF, 2, at(5, 2)));
            assertThat(messages(output, Message.AppendRejected.class)).hasSize(1);
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        void followerWithLaterEntriesIgnoresStaleQuiesce() {
            CoreOnBench bench = follower(3, 1);
            bench.receiveAppend(2, 2, at(1, 1), 1, 2);
            bench.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1))); // reordered behind the append
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        void followerQuiescesDespiteExtraEntriesFromDeposedLeader() {
            CoreOnBench bench = follower(3, 1, 1, 1);
            bench.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
            assertThat(bench.core.isQuiesced()).isTrue();
        }

        @Test
        void quiesceFromDeposedLeaderIsRejected() {
            CoreOnBench bench = follower(3, 1, 5);
            Output output = bench.receive(new Message.Quiesce(node(2), SELF, 1, at(1, 1)));
            assertThat(bench.core.isQuiesced()).isFalse();
            assertThat(messages(output, Message.AppendRejected.class))
                    .extracting(Message::term)
                    .containsExactly(5L);
        }

        @Test
        void lateResponsesDoNotWakeLeader() {
            CoreOnBench bench = sleepingLeader();
            bench.receiveAccepted(2, 2);
            bench.receiveVote(3);
            assertThat(bench.core.isQuiesced()).isTrue();
        }
    }

    @Nested
    @DisplayName("waking")
    class Waking {
        @Test
        void proposalWakesLeaderAndAppendWakesFollowers() {
            CoreOnBench bench = sleepingLeader();
            Output output = bench.propose(1);
            assertThat(output.replicate()).extracting(Output.Replicate::to).containsExactly(node(2), node(3));
            assertThat(bench.core.deadlineMillis()).isLessThan(NEVER);

            CoreOnBench other = sleepingFollower();
            other.receiveAppend(2, 2, at(1, 1), 1, 2);
            assertThat(other.core.deadlineMillis() - other.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void wokenLeaderDelaysQuorumCheck() {
            CoreOnBench bench = sleepingLeader();
            bench.propose(1);
            bench.elapse(900);
            assertThat(bench.role()).isEqualTo(Role.LEADER);
            bench.elapse(600);
            assertThat(bench.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void wakingDoesNotResetReportedSilenceOfPeers() {
            CoreOnBench bench = sleepingLeader();
            bench.propose(1);
            bench.elapse(100);
            bench.receiveAccepted(3, 2);
            bench.elapse(10);
            RaftStatus.Peer silent = bench.statusOf(2);
            assertThat(silent.sinceLastResponseMillis().orElseThrow()).isGreaterThan(AN_HOUR);
            assertThat(silent.responseWaitMillis()).isEqualTo(110);
            RaftStatus.Peer heard = bench.statusOf(3);
            assertThat(heard.sinceLastResponseMillis()).hasValue(10);
            assertThat(heard.responseWaitMillis()).isEqualTo(10);
        }

        @Test
        void preVoteRequestWakesLeaderWhichSendsHeartbeats() {
            // The request comes from a follower that restarted or missed the final heartbeat.
            CoreOnBench bench = sleepingLeader();
            Output output = bench.receivePreVoteRequest(3, 3, at(2, 2));
            assertThat(messages(output, Message.PreVoteResponse.class)).noneMatch(Message.PreVoteResponse::granted);
            assertThat(messages(output, Message.AppendRequest.class))
                    .extracting(Message::to)
                    .containsExactly(node(2), node(3));
        }

        @Test
        void quiescedFollowerRejectsFirstPreVoteAndWakes() {
            CoreOnBench bench = sleepingFollower();
            Output first = bench.receivePreVoteRequest(3, 3, at(1, 1));
            assertThat(messages(first, Message.PreVoteResponse.class)).noneMatch(Message.PreVoteResponse::granted);
            assertThat(bench.core.isQuiesced()).isFalse();
        }

        @Test
        void wokenFollowerGrantsPreVoteIfLeaderStaysSilent() {
            CoreOnBench bench = sleepingFollower();
            bench.receivePreVoteRequest(3, 3, at(1, 1));
            bench.sleep(500);
            Output second = bench.receivePreVoteRequest(3, 3, at(1, 1));
            assertThat(messages(second, Message.PreVoteResponse.class)).allMatch(Message.PreVoteResponse::granted);
        }

        /** The sender was removed from the group and does not know it. */
        @Test
        void preVoteFromNonMemberIsRejectedWithoutWaking() {
            CoreOnBench bench = sleepingFollower();
            bench.sleep(AN_HOUR);
            Output output = bench.receivePreVoteRequest(9, 3, at(1, 1));
            assertThat(messages(output, Message.PreVoteResponse.class))
                    .hasSize(1)
                    .noneMatch(Message.PreVoteResponse::granted);
            assertThat(bench.core.isQuiesced()).isTrue();
        }

        @Test
        void quiescedFollowerGrantsVoteToItsRestartedLeader() {
            CoreOnBench bench = sleepingFollower();
            Output output = bench.receivePreVoteRequest(2, 3, at(1, 1));
            assertThat(messages(output, Message.PreVoteResponse.class))
                    .hasSize(1)
                    .allMatch(Message.PreVoteResponse::granted);
            Output vote = bench.receiveVoteRequest(2, 3, at(1, 1));
            assertThat(messages(vote, Message.VoteResponse.class)).allMatch(Message.VoteResponse::granted);
        }

        @Test
        void followerCampaignsSoonAfterLeaderBecomesUnreachable() {
            CoreOnBench bench = sleepingFollower();
            assertThat(bench.core.watchedPeers()).containsExactly(node(2));
            Output output = bench.step(new Input.PeerUnreachable(node(2)));
            assertThat(output.deadlineMillis() - bench.nowMillis())
                    .as("at a random time, because many groups wake at once")
                    .isBetween(0L, 500L);
            assertThat(messages(bench.timeOut(), Message.PreVoteRequest.class)).hasSize(2);
            Output asked = bench.receivePreVoteRequest(3, 3, at(1, 1));
            assertThat(messages(asked, Message.PreVoteResponse.class)).allMatch(Message.PreVoteResponse::granted);
        }

        @Test
        void followerIgnoresOtherUnreachableNodes() {
            CoreOnBench bench = sleepingFollower();
            bench.step(new Input.PeerUnreachable(node(3)));
            assertThat(bench.core.isQuiesced()).isTrue();
        }

        @Test
        void leaderStaysQuiescedWhenUpToDateFollowerIsUnreachable() {
            CoreOnBench bench = sleepingLeader();
            assertThat(bench.core.watchedPeers()).containsExactlyInAnyOrder(node(2), node(3));
            assertThat(bench.step(new Input.PeerUnreachable(node(3))).messages())
                    .isEmpty();
            assertThat(bench.core.isQuiesced()).isTrue();
            assertThat(bench.core.watchedPeers()).containsExactly(node(2));
            assertThat(bench.core.awaitedPeers()).containsExactly(node(3));
            assertThat(bench.core.countLaggingMembers(1)).isEqualTo(1);
            assertThat(bench.core.countInSyncVoters(1)).isEqualTo(2);

            assertThat(bench.step(new Input.PeerReachable(node(3))).messages()).isEmpty();
            assertThat(bench.core.isQuiesced()).isTrue();
            assertThat(bench.core.watchedPeers()).containsExactlyInAnyOrder(node(2), node(3));
            assertThat(bench.core.countLaggingMembers(1)).isZero();
            assertThat(bench.core.countInSyncVoters(1)).isEqualTo(3);
        }

        @Test
        void leaderWakesAndChecksQuorumWhenMajorityIsUnreachable() {
            CoreOnBench bench = sleepingLeader();
            bench.step(new Input.PeerUnreachable(node(3)));
            Output output = bench.step(new Input.PeerUnreachable(node(2)));
            assertThat(messages(output, Message.AppendRequest.class)).hasSize(2);
            beat(bench, 30); // no follower responds
            assertThat(bench.role()).isNotEqualTo(Role.LEADER);
        }

        @Test
        void leaderQuiescesWithoutUnreachableMemberAndWakesOnItsReturn() {
            CoreOnBench bench = leader(3, 1);
            bench.receiveAccepted(3, 2);
            bench.step(new Input.PeerUnreachable(node(2)));
            idleUntilAsleep(bench, 3);
            assertThat(bench.core.awaitedPeers()).containsExactly(node(2));

            Output output = bench.step(new Input.PeerReachable(node(2)));
            assertThat(bench.core.isQuiesced()).isFalse();
            assertThat(messages(output, Message.AppendRequest.class)).hasSize(2);
            beat(bench, 100, 3);
            assertThat(bench.core.isQuiesced())
                    .as("the member is reachable and behind")
                    .isFalse();
        }

        @Test
        void leaderDoesNotQuiesceWithoutReachableMajority() {
            CoreOnBench bench = leader(3, 1);
            bench.step(new Input.PeerUnreachable(node(2)));
            bench.step(new Input.PeerUnreachable(node(3)));
            beat(bench, 3);
            assertThat(bench.core.isQuiesced()).isFalse();
            beat(bench, 100, 2);
            assertThat(bench.core.isQuiesced()).as("the failure detector's report applies even if the member responds").isFalse();
        }

        @Test
        void deposedQuiescedLeaderStartsElectionTimer() {
            CoreOnBench bench = sleepingLeader();
            bench.receiveAppend(3, 9, at(2, 2), 2);
            assertThat(bench.role()).isEqualTo(Role.FOLLOWER);
            assertThat(bench.core.deadlineMillis() - bench.nowMillis()).isBetween(500L, 1_000L);
        }

        @Test
        void quiescedFollowerCampaignsSoonAfterLeaderResigns() {
            CoreOnBench bench = sleepingFollower();
            bench.receive(new Message.Resigned(node(2), SELF, 2));
            assertThat(bench.core.isQuiesced()).isFalse();
            assertThat(bench.core.deadlineMillis() - bench.nowMillis()).isLessThanOrEqualTo(500L);
        }
    }

    private static CoreOnBench sleepingLeader() {
        CoreOnBench bench = leader(3, 1);
        for (int peer = 2; peer <= 3; peer++) {
            bench.sent(new Output.Replicate(node(peer), 2, at(1, 1), 2, 2, 1), 2, 0);
        }
        idleUntilAsleep(bench, 2, 3);
        bench.sleep(AN_HOUR);
        return bench;
    }

    /** Returns a quiesced follower of member 2 in term 2. */
    private static CoreOnBench sleepingFollower() {
        CoreOnBench bench = follower(3, 1);
        bench.receive(new Message.Quiesce(node(2), SELF, 2, at(1, 1)));
        assertThat(bench.core.isQuiesced()).isTrue();
        bench.sleep(AN_HOUR);
        return bench;
    }

    private static Output idleUntilAsleep(CoreOnBench bench, int... peers) {
        for (int i = 0; i < 100; i++) {
            readsEnd(bench);
            bench.allDurable();
            bench.allAccepted(peers);
            Output output = bench.elapse(100);
            if (bench.core.isQuiesced()) {
                return output;
            }
        }
        throw new AssertionError("not quiesced after 10 s");
    }

    /** Runs the given number of heartbeat intervals, in which only these peers respond. */
    private static void beat(CoreOnBench bench, int times, int... peers) {
        bench.allDurable();
        beatWithoutDisk(bench, times, peers);
    }

    /** Completes all pending log reads without sending anything. */
    private static void readsEnd(CoreOnBench bench) {
        for (int peer : new int[] {2, 3, 7}) {
            bench.step(new Input.Sent(node(peer), bench.core.term(), 2, 1, 0));
        }
    }

    private static void beatWithoutDisk(CoreOnBench bench, int times, int... peers) {
        readsEnd(bench);
        for (int i = 0; i < times; i++) {
            for (int peer : peers) {
                bench.receiveAccepted(peer, 2);
            }
            bench.elapse(100);
        }
    }
}
