package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.entry;
import static io.millrace.raft.core.RaftHarness.findReplicateRequest;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.replicateRequest;
import static io.millrace.raft.core.RaftHarness.reply;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Role;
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

    /**
     * This can happen if the flush policy acknowledges entries before the fsync
     * (docs/dev/storage.md#flush-policies).
     */
    @Nested
    @DisplayName("a member that has lost acknowledged entries")
    class LostEntries {
        @Test
        void lostEntriesAreResentAfterRepeatedRejections() {
            RaftHarness leader = stableLeader(3, 1, 1, 1);
            leader.step(new Input.Sent(node(2), leader.core.term(), 4, 4, 0));
            assertThat(findReplicateRequest(leader.receiveRejected(2, 4, at(1, 1)), 2))
                    .isEmpty();
            assertThat(findReplicateRequest(leader.receiveRejected(2, 4, at(1, 1)), 2))
                    .isEmpty();
            assertThat(leader.peer(2).matchIndex()).isEqualTo(4);

            assertThat(replicateRequest(leader.receiveRejected(2, 4, at(1, 1)), 2)
                            .firstIndex())
                    .isEqualTo(2);
            assertThat(leader.peer(2).matchIndex()).isZero();
            leader.allAccepted(2);
            assertThat(leader.peer(2).matchIndex()).isEqualTo(4);
        }

        @Test
        void memberDoesNotCountForCommitUntilItCatchesUp() {
            RaftHarness leader = stableLeader(3, 1);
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
            RaftHarness member = follower(3, 1, 1, 1, 1);
            member.receiveAppend(2, 1, at(4, 1), 4);
            assertThat(member.core.commitIndex()).isEqualTo(4);
            Message response = reply(member.receiveAppend(3, 2, at(1, 1), 1));
            assertThat(((Message.AppendAccepted) response).matchIndex()).isEqualTo(1);
        }

        @Test
        void lateAndDuplicateRejectionsAreNotMistakenForLoss() {
            RaftHarness leader = stableLeader(3, 1, 1, 1);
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
            RaftHarness harness = follower(3, 1, 1, 1, 1);
            Output output = harness.receiveAppend(2, 2, at(1, 1), 0, 1);
            assertThat(output.truncateFrom()).isEmpty();
            assertThat(output.append()).isEmpty();
            assertThat(harness.core.status().lastPosition()).isEqualTo(at(4, 1));
        }

        @Test
        void staleAppendFromSameLeaderTruncatesNothing() {
            RaftHarness harness = follower(3);
            harness.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1, 1);
            Output output = harness.receiveAppend(2, 1, LogPosition.ZERO, 0, 1);
            assertThat(output.truncateFrom()).isEmpty();
            assertThat(harness.core.status().lastPosition()).isEqualTo(at(3, 1));
        }

        @Test
        void duplicateAppendIsAppliedOnceAndAcknowledgedAgain() {
            RaftHarness harness = follower(3);
            harness.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1);
            harness.allDurable();
            Output output = harness.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1);
            assertThat(output.append()).isEmpty();
            assertThat(reply(output)).isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 2));
        }

        @Test
        void reorderedAppendsProduceSameLog() {
            RaftHarness harness = follower(3);
            assertThat(reply(harness.receiveAppend(2, 1, at(2, 1), 0, 1, 1)))
                    .isInstanceOf(Message.AppendRejected.class);
            harness.receiveAppend(2, 1, LogPosition.ZERO, 0, 1, 1);
            harness.receiveAppend(2, 1, at(2, 1), 0, 1, 1);
            assertThat(harness.core.status().lastPosition()).isEqualTo(at(4, 1));
        }

        @Test
        void conflictWithCommittedEntryStopsMember() {
            RaftHarness harness = follower(3, 1, 1);
            harness.receiveAppend(2, 1, at(2, 1), 2);
            assertThatThrownBy(() -> harness.receiveAppend(3, 2, at(1, 1), 2, 2))
                    .hasMessageContaining("committed entry 2");
            assertThatThrownBy(() -> harness.receiveAppend(3, 3, at(2, 2), 2))
                    .hasMessageContaining("committed entry 2");
        }
    }

    @Nested
    @DisplayName("acknowledged entries are durable")
    class Durability {
        @Test
        void entriesAreAcknowledgedOnlyWhenDurable() {
            RaftHarness harness = follower(3, 1);
            assertThat(harness.receiveAppend(2, 1, at(1, 1), 0, 1, 1).messages())
                    .isEmpty();
            assertThat(reply(harness.durable(0, at(2, 1)))).isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 2));
            assertThat(reply(harness.durable(0, at(3, 1)))).isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 3));
        }

        @Test
        void heartbeatIsAcknowledgedImmediatelyWithDurableIndex() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0, 1, 1);
            assertThat(reply(harness.receiveAppend(2, 1, at(3, 1), 0)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(2), 1, 1));
        }

        @Test
        void durableButUnverifiedEntriesAreNotAcknowledged() {
            assertThat(reply(follower(3, 1, 1, 1).receiveAppend(2, 2, at(1, 1), 0)))
                    .isEqualTo(new Message.AppendAccepted(SELF, node(2), 2, 1));
        }

        @Test
        void durabilityReportForTruncatedEntriesIsIgnored() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0, 1, 1);
            long epochOfWrite = harness.core.logEpoch();
            harness.receiveAppend(3, 2, at(1, 1), 0, 2);
            assertThat(harness.durable(epochOfWrite, at(3, 1)).messages()).isEmpty();
            assertThat(harness.core.status().durableIndex()).isEqualTo(1);
        }

        @Test
        void staleDurabilityReportIsIgnoredAfterEntryIsAppendedAgain() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0, 1);
            long epochOfFirstWrite = harness.core.logEpoch();
            harness.receiveAppend(3, 2, at(1, 1), 0, 2);
            harness.receiveAppend(2, 3, at(1, 1), 0, 1, 3);
            assertThat(harness.durable(epochOfFirstWrite, at(2, 1)).messages()).isEmpty();
            assertThat(reply(harness.allDurable())).isEqualTo(new Message.AppendAccepted(SELF, node(2), 3, 3));
        }

        @Test
        void durabilityReportForUnknownEntryStopsMember() {
            assertThatThrownBy(() -> follower(3, 1).durable(0, at(7, 1))).hasMessageContaining("not in the log");
        }

        @Test
        void durabilityReportWithoutLeaderIsKeptForNextLeader() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0, 1);
            harness.timeOut();
            assertThat(harness.allDurable().messages()).isEmpty();
            assertThat(reply(harness.receiveAppend(3, 2, at(2, 1), 0)))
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
            RaftHarness harness = follower(3, 1, 1, 1, 1);
            assertThat(harness.receiveAppend(2, 2, at(2, 1), 4).committed()).hasValue(2);
        }

        @Test
        void logIsVerifiedAgainForEachLeader() {
            RaftHarness harness = follower(3, 1);
            harness.receiveAppend(2, 1, at(1, 1), 0, 1, 1);
            assertThat(harness.receiveAppend(3, 2, at(1, 1), 3).committed()).hasValue(1);
        }

        @Test
        void commitIndexNeverDecreases() {
            RaftHarness harness = follower(3, 1, 1);
            harness.receiveAppend(2, 1, at(2, 1), 2);
            assertThat(harness.receiveAppend(2, 1, at(1, 1), 1).committed()).isEmpty();
            assertThat(harness.core.commitIndex()).isEqualTo(2);
        }
    }

    @Nested
    @DisplayName("§4.2.1, learners")
    class Learners {
        @Test
        void learnerReplicatesAndNeverCampaigns() {
            RaftHarness harness = RaftHarness.learner(3);
            assertThat(harness.core.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
            harness.receiveAppend(2, 1, LogPosition.ZERO, 0, 1);
            assertThat(messages(harness.allDurable(), Message.AppendAccepted.class))
                    .hasSize(1);
            harness.elapse(60_000);
            harness.step(new Input.Campaign());
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }
    }
}
