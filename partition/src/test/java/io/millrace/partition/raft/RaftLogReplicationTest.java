package io.millrace.partition.raft;

import static io.millrace.partition.raft.CoreOnBench.SELF;
import static io.millrace.partition.raft.CoreOnBench.askedFor;
import static io.millrace.partition.raft.CoreOnBench.at;
import static io.millrace.partition.raft.CoreOnBench.entry;
import static io.millrace.partition.raft.CoreOnBench.follower;
import static io.millrace.partition.raft.CoreOnBench.maybeAskedFor;
import static io.millrace.partition.raft.CoreOnBench.messages;
import static io.millrace.partition.raft.CoreOnBench.node;
import static io.millrace.partition.raft.CoreOnBench.reply;
import static io.millrace.partition.raft.CoreOnBench.settledLeader;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of how a follower handles AppendEntries. */
class RaftLogReplicationTest {

    @Nested
    @DisplayName("§3.5, the log matching check")
    class LogMatching {
        @Test
        void matchingEntriesAreAppended() {
            Output output = follower(3, 1).receiveAppend(2, 2, at(1, 1), 0, 2, 2);
            assertThat(output.append()).containsExactly(entry(2, 2), entry(3, 2));
            assertThat(output.truncateFrom()).isEmpty();
        }

        @Test
        void entriesAfterGapAreRejectedWithLastPosition() {
            Output output = follower(3, 1, 1).receiveAppend(2, 1, at(7, 1), 0, 1);
            assertThat(reply(output)).isEqualTo(new Message.AppendRejected(SELF, node(2), 1, 7, at(2, 1)));
            assertThat(output.append()).isEmpty();
        }

        @Test
        void termConflictIsRejectedWithLastPossibleMatch() {
            // The leader expects term 2 at index 6, so no entry of term 3 or 4 can match.
            Output output = follower(3, 1, 1, 2, 3, 4, 4, 4).receiveAppend(2, 5, at(6, 2), 0, 5);
            assertThat(reply(output)).isEqualTo(new Message.AppendRejected(SELF, node(2), 5, 6, at(3, 2)));
        }

        @Test
        void hintIsLogStartIfNothingCanMatch() {
            Output output = follower(3, 4, 4).receiveAppend(2, 5, at(2, 3), 0, 5);
            assertThat(reply(output)).isEqualTo(new Message.AppendRejected(SELF, node(2), 5, 2, LogPosition.ZERO));
        }

        @Test
        void mismatchingHeartbeatIsRejected() {
            Output output = follower(3, 1).receiveAppend(2, 1, at(5, 1), 0);
            assertThat(reply(output)).isInstanceOf(Message.AppendRejected.class);
        }
    }

    /** This can happen if the flush policy acknowledges entries before the fsync (decision 013). */
    @Nested
    @DisplayName("a member that has lost acknowledged entries")
    class Loss {
        @Test
        void lostEntriesAreResentAfterRepeatedRejections() {
            CoreOnBench leader = settledLeader(3, 1, 1, 1);
            leader.step(new Input.Sent(node(2), leader.core.term(), 4, 4, 0));
            assertThat(maybeAskedFor(leader.receiveRejected(2, 4, at(1, 1)), 2)).isEmpty();
            assertThat(maybeAskedFor(leader.receiveRejected(2, 4, at(1, 1)), 2)).isEmpty();
            assertThat(leader.peer(2).matchIndex()).isEqualTo(4);

            assertThat(askedFor(leader.receiveRejected(2, 4, at(1, 1)), 2).firstIndex())
                    .isEqualTo(2);
            assertThat(leader.peer(2).matchIndex()).isZero();
            leader.allAccepted(2);
            assertThat(leader.peer(2).matchIndex()).isEqualTo(4);
        }

        @Test
        void memberDoesNotCountForCommitUntilItCatchesUp() {
            CoreOnBench leader = settledLeader(3, 1);
            for (int i = 0; i < 3; i++) {
                leader.receiveRejected(2, 2, LogPosition.ZERO);
            }
            leader.propose(10);
            leader.allDurable();
            assertThat(leader.core.commitIndex()).isEqualTo(2);
            leader.allAccepted(2);
            assertThat(leader.core.commitIndex()).isEqualTo(3);
        }

        /** Otherwise the new leader would count this member for entries that it does not have. */
        @Test
        void committedEntriesAreNotAcknowledgedToNewLeaderUntilVerified() {
            CoreOnBench member = follower(3, 1, 1, 1, 1);
            member.receiveAppend(2, 1, at(4, 1), 4);
            assertThat(member.core.commitIndex()).isEqualTo(4);
            Message answer = reply(member.receiveAppend(3, 2, at(1, 1), 1));
            assertThat(((Message.AppendAccepted) answer).matchIndex()).isEqualTo(1);
        }

        @Test
        void lateAndDuplicateRejectionsAreNotMistakenForLoss() {
            CoreOnBench leader = settledLeader(3, 1, 1, 1);
            for (int i = 0; i < 10; i++) {
                leader.receiveRejected(2, 2, at(1, 1));
                leader.receiveRejected(2, 2, at(1, 1));
                leader.allAccepted(2);
                assertThat(leader.peer(2).matchIndex()).isEqualTo(4);
            }
        }
    }

    @Nested
    @DisplayName("§3.5, conflicts")
    class Conflicts {
        @Test
        void logIsTruncatedFromFirstConflict() {
            Output output = follower(3, 1, 2, 2, 2).receiveAppend(2, 3, at(1, 1), 0, 2, 3);
            assertThat(output.truncateFrom()).hasValue(3);
            assertThat(output.append()).containsExactly(entry(3, 3));
        }

        @Test
        void entriesBeyondMatchingAppendAreKept() {
            CoreOnBench bench = follower(3, 1, 1, 1, 1);
            Output output = bench.receiveAppend(2, 2, at(1, 1), 0, 1);
            assertThat(output.truncateFrom()).isEmpty();
            assertThat(output.append()).isEmpty();
            assertThat(bench.core.status().lastPosition()).isEqualTo(at(4, 1));
        }

        @Test
        void staleAppendFromSameLeaderTruncatesNothing() {
            CoreOnBench bench = follower(3);
            bench.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1, 1);
            Output output = bench.receiveAppend(2, 1, LogPosition.ZERO, 0, 1);
            assertThat(output.truncateFrom()).isEmpty();
            assertThat(bench.core.status().lastPosition()).isEqualTo(at(3, 1));
        }

        @Test
        void duplicateAppendIsAppliedOnceAndAcknowledgedAgain() {
            CoreOnBench bench = follower(3);
            bench.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1);
            bench.allDurable();
            Output output = bench.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1);
            assertThat(output.append()).isEmpty();
            assertThat(reply(output)).isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 2));
        }

        @Test
        void reorderedAppendsProduceSameLog() {
            CoreOnBench bench = follower(3);
            assertThat(reply(bench.receiveAppend(2, 1, at(2, 1), 0, 1, 1))).isInstanceOf(Message.AppendRejected.class);
            bench.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1);
            bench.receiveAppend(2, 1, at(2, 1), 0, 1, 1);
            assertThat(bench.core.status().lastPosition()).isEqualTo(at(4, 1));
        }

        @Test
        void conflictWithCommittedEntryStopsMember() {
            CoreOnBench bench = follower(3, 1, 1);
            bench.receiveAppend(2, 1, at(2, 1), 2);
            assertThatThrownBy(() -> bench.receiveAppend(3, 2, at(1, 1), 2, 2))
                    .hasMessageContaining("committed entry 2");
            assertThatThrownBy(() -> bench.receiveAppend(3, 3, at(2, 2), 2)).hasMessageContaining("committed entry 2");
        }
    }

    @Nested
    @DisplayName("acknowledged entries are durable")
    class Durability {
        @Test
        void entriesAreAcknowledgedOnlyWhenDurable() {
            CoreOnBench bench = follower(3, 1);
            assertThat(bench.receiveAppend(2, 1, at(1, 1), 0, 1, 1).messages()).isEmpty();
            assertThat(reply(bench.durable(0, at(2, 1)))).isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 2));
            assertThat(reply(bench.durable(0, at(3, 1)))).isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 3));
        }

        @Test
        void heartbeatIsAcknowledgedImmediatelyWithDurableIndex() {
            CoreOnBench bench = follower(3, 1);
            bench.receiveAppend(2, 1, at(1, 1), 0, 1, 1);
            assertThat(reply(bench.receiveAppend(2, 1, at(3, 1), 0)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 1));
        }

        @Test
        void durableButUnverifiedEntriesAreNotAcknowledged() {
            assertThat(reply(follower(3, 1, 1, 1).receiveAppend(2, 2, at(1, 1), 0)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(2), 2, 1));
        }

        @Test
        void durabilityReportForTruncatedEntriesIsIgnored() {
            CoreOnBench bench = follower(3, 1);
            bench.receiveAppend(2, 1, at(1, 1), 0, 1, 1);
            long epochOfWrite = bench.core.logEpoch();
            bench.receiveAppend(3, 2, at(1, 1), 0, 2);
            assertThat(bench.durable(epochOfWrite, at(3, 1)).messages()).isEmpty();
            assertThat(bench.core.status().durableIndex()).isEqualTo(1);
        }

        @Test
        void staleDurabilityReportIsIgnoredAfterEntryIsAppendedAgain() {
            CoreOnBench bench = follower(3, 1);
            bench.receiveAppend(2, 1, at(1, 1), 0, 1);
            long epochOfFirstWrite = bench.core.logEpoch();
            bench.receiveAppend(3, 2, at(1, 1), 0, 2);
            bench.receiveAppend(2, 3, at(1, 1), 0, 1, 3);
            assertThat(bench.durable(epochOfFirstWrite, at(2, 1)).messages()).isEmpty();
            assertThat(reply(bench.allDurable())).isEqualTo(new Message.AppendAccepted(SELF, node(2), 3, 3));
        }

        @Test
        void durabilityReportForUnknownEntryStopsMember() {
            assertThatThrownBy(() -> follower(3, 1).durable(0, at(7, 1))).hasMessageContaining("not in the log");
        }

        @Test
        void durabilityReportWithoutLeaderIsKeptForNextLeader() {
            CoreOnBench bench = follower(3, 1);
            bench.receiveAppend(2, 1, at(1, 1), 0, 1);
            bench.timeOut();
            assertThat(bench.allDurable().messages()).isEmpty();
            assertThat(reply(bench.receiveAppend(3, 2, at(2, 1), 0)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(3), 2, 2));
        }
    }

    @Nested
    @DisplayName("§3.5, how followers learn the commit index")
    class Commitment {
        @Test
        void followerAdoptsLeaderCommitIndex() {
            assertThat(follower(3, 1, 1).receiveAppend(2, 1, at(2, 1), 1).committed())
                    .hasValue(1);
        }

        @Test
        void followerCommitsOnlyVerifiedEntries() {
            // Entries 3 and 4 come from a failed leader. The new leader has committed a different entry 4.
            CoreOnBench bench = follower(3, 1, 1, 1, 1);
            assertThat(bench.receiveAppend(2, 2, at(2, 1), 4).committed()).hasValue(2);
        }

        @Test
        void logIsVerifiedAgainForEachLeader() {
            CoreOnBench bench = follower(3, 1);
            bench.receiveAppend(2, 1, at(1, 1), 0, 1, 1);
            assertThat(bench.receiveAppend(3, 2, at(1, 1), 3).committed()).hasValue(1);
        }

        @Test
        void commitIndexNeverDecreases() {
            CoreOnBench bench = follower(3, 1, 1);
            bench.receiveAppend(2, 1, at(2, 1), 2);
            assertThat(bench.receiveAppend(2, 1, at(1, 1), 1).committed()).isEmpty();
            assertThat(bench.core.commitIndex()).isEqualTo(2);
        }
    }

    @Nested
    @DisplayName("§4.2.1, learners")
    class Learners {
        @Test
        void learnerReplicatesAndNeverCampaigns() {
            CoreOnBench bench = CoreOnBench.learner(3);
            assertThat(bench.core.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
            bench.receiveAppend(2, 1, LogPosition.ZERO, 0, 1);
            assertThat(messages(bench.allDurable(), Message.AppendAccepted.class))
                    .hasSize(1);
            bench.elapse(60_000);
            bench.step(new Input.Campaign());
            assertThat(bench.role()).isEqualTo(Role.FOLLOWER);
        }
    }
}
