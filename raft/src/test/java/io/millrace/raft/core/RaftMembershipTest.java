package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.at;
import static io.millrace.raft.core.RaftHarness.follower;
import static io.millrace.raft.core.RaftHarness.leader;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.restarted;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static io.millrace.raft.core.RaftHarness.voters;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.membership.ChangeRejection;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.membership.MembershipChange.AddLearner;
import io.millrace.raft.membership.MembershipChange.Demote;
import io.millrace.raft.membership.MembershipChange.Promote;
import io.millrace.raft.membership.MembershipChange.Remove;
import io.millrace.raft.message.CommandResult;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.model.TermHistory;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests of membership changes, in the order of chapter 4 of the dissertation. */
class RaftMembershipTest {

    @Nested
    @DisplayName("§4.1, one server at a time")
    class OneAtATime {
        @Test
        void changeTakesEffectWhenItsEntryIsAppended() {
            RaftHarness harness = stableLeader(3, 1);
            Output output = harness.step(new Input.ChangeMembership(new AddLearner(node(4))));
            Membership changed = voters(1, 2, 3).with(node(4), MemberType.LEARNER, 0);
            assertThat(output.result()).contains(new CommandResult.ChangeStarted(3));
            assertThat(output.append()).containsExactly(RaftHarness.configuration(3, 2, changed));
            assertThat(harness.membership()).isEqualTo(changed);
            assertThat(messages(output, Message.AppendRequest.class))
                    .as("a heartbeat probes the new learner")
                    .extracting(Message::to)
                    .contains(node(4));
        }

        @Test
        void configurationIsPersistedBeforeEntryIsWritten() {
            RaftHarness harness = stableLeader(3, 1);
            Output output = harness.step(new Input.ChangeMembership(new Remove(node(3))));
            assertThat(output.hardState().orElseThrow().configurations())
                    .containsExactly(
                            new Configuration(LogPosition.ZERO, voters(1, 2, 3)),
                            new Configuration(at(3, 2), voters(1, 2)));
        }

        @Test
        void changeIsCommittedByNewMajority() {
            RaftHarness harness = stableLeader(2, 1);
            harness.change(new AddLearner(node(3)));
            harness.allDurable();
            harness.allAccepted(2, 3);
            assertThat(harness.change(new Promote(node(3)))).isEqualTo(new CommandResult.ChangeStarted(4));
            harness.receiveAccepted(3, 3);
            assertThat(harness.allDurable().committed()).isEmpty();
            assertThat(harness.receiveAccepted(3, 4).committed()).hasValue(4);
        }

        @Test
        void nextChangeWaitsUntilPreviousIsCommitted() {
            RaftHarness harness = stableLeader(3, 1);
            harness.change(new AddLearner(node(4)));
            assertThat(harness.change(new AddLearner(node(5)))).isEqualTo(rejected(ChangeRejection.CHANGE_IN_PROGRESS));
            harness.allDurable();
            harness.allAccepted(2);
            assertThat(harness.change(new AddLearner(node(5)))).isInstanceOf(CommandResult.ChangeStarted.class);
        }

        @Test
        void noChangeStartsBeforeEntryOfTermIsCommitted() {
            RaftHarness harness = leader(3, 1);
            assertThat(harness.change(new Remove(node(3))))
                    .isEqualTo(rejected(ChangeRejection.NOTHING_COMMITTED_IN_TERM));
            harness.allDurable();
            harness.allAccepted(2);
            assertThat(harness.change(new Remove(node(3)))).isInstanceOf(CommandResult.ChangeStarted.class);
        }

        @Test
        void invalidChangesAreRejected() {
            assertThat(follower(3, 1).change(new Remove(node(3)))).isEqualTo(rejected(ChangeRejection.NOT_LEADER));
            RaftHarness harness = stableLeader(3, 1);
            assertThat(harness.change(new AddLearner(node(3)))).isEqualTo(rejected(ChangeRejection.UNCHANGED));
            assertThat(harness.change(new Promote(node(3)))).isEqualTo(rejected(ChangeRejection.UNCHANGED));
            assertThat(harness.change(new Remove(node(9)))).isEqualTo(rejected(ChangeRejection.UNCHANGED));
            assertThat(harness.change(new Promote(node(9)))).isEqualTo(rejected(ChangeRejection.NOT_A_MEMBER));
            assertThat(harness.change(new Demote(node(9)))).isEqualTo(rejected(ChangeRejection.NOT_A_MEMBER));
            assertThat(stableLeader(1, 1).change(new Remove(SELF))).isEqualTo(rejected(ChangeRejection.LAST_VOTER));
            assertThat(stableLeader(1, 1).change(new Demote(SELF))).isEqualTo(rejected(ChangeRejection.LAST_VOTER));
        }

        @Test
        void followerAppliesConfigurationOnAppendAndRevertsOnTruncation() {
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(1, 2, 3, 4));
            assertThat(harness.membership()).isEqualTo(voters(1, 2, 3, 4));
            harness.receiveAppend(3, 2, at(1, 1), 1, 2);
            assertThat(harness.membership()).isEqualTo(voters(1, 2, 3));
        }

        @Test
        void configurationSurvivesRestartOnlyIfItsEntryIsInLog() {
            RaftHarness harness = follower(3, 1);
            HardState persisted = harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(1, 2, 3, 4))
                    .hardState()
                    .orElseThrow();
            assertThat(restarted(3, persisted, 1, 1).membership()).isEqualTo(voters(1, 2, 3, 4));
            assertThat(restarted(3, persisted, 1).membership())
                    .as("the crash happened before the entry was on disk")
                    .isEqualTo(voters(1, 2, 3));
            assertThat(restarted(3, new HardState(2, Optional.empty(), 0, false, persisted.configurations()), 1, 2)
                            .membership())
                    .as("another entry had replaced it")
                    .isEqualTo(voters(1, 2, 3));
        }

        @Test
        void crashBeforeTruncationIsDurableRestoresConfiguration() {
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(1, 2, 3, 4));
            harness.receiveAppend(3, 2, at(1, 1), 1, 2);
            HardState persisted = harness.receiveConfiguration(2, 3, at(2, 2), 1, voters(1, 2))
                    .hardState()
                    .orElseThrow();
            assertThat(restarted(3, persisted, 1, 1).membership()).isEqualTo(voters(1, 2, 3, 4));
            assertThat(restarted(3, persisted, 1, 2, 3).membership()).isEqualTo(voters(1, 2));
        }

        @Test
        void previousConfigurationIsKeptUntilCommittedOneIsDurable() { // found by the simulator
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(1, 2, 3, 4));
            Output committed = harness.receiveAppend(2, 1, at(2, 1), 2);
            assertThat(harness.core.commitIndex()).isEqualTo(2);
            assertThat(committed.hardState()).isEmpty();
            assertThat(harness.allDurable().hardState().orElseThrow().configurations())
                    .hasSize(1);
        }

        @Test
        void committedConfigurationSurvivesPrefixTruncation() {
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(1, 2));
            harness.allDurable();
            HardState compacted =
                    harness.receiveAppend(2, 1, at(2, 1), 2).hardState().orElseThrow();
            assertThat(compacted.configurations()).containsExactly(new Configuration(at(2, 1), voters(1, 2)));
            TermHistory truncated = new TermHistory(at(5, 1), List.of(), 5);
            Configuration atStart = new Configuration(at(2, 1), voters(1, 2));
            RaftCore core =
                    new RaftCore(SELF, atStart, RaftSettings.DEFAULT, compacted, truncated, new java.util.Random(1), 0);
            assertThat(core.membership()).isEqualTo(voters(1, 2));
        }
    }

    @Nested
    @DisplayName("§4.2.1, catching up new servers")
    class CatchingUp {
        @Test
        void learnerIsPromotedOnceRoundTakesLessThanElectionTimeout() {
            RaftHarness harness = withLearner4();
            assertThat(harness.change(new Promote(node(4)))).isEqualTo(rejected(ChangeRejection.NOT_CAUGHT_UP));
            harness.elapse(600);
            harness.allAccepted(2, 3, 4);
            assertThat(harness.change(new Promote(node(4))))
                    .as("the first round took too long")
                    .isEqualTo(rejected(ChangeRejection.NOT_CAUGHT_UP));
            harness.elapse(100);
            harness.allAccepted(2, 3, 4);
            assertThat(harness.change(new Promote(node(4)))).isInstanceOf(CommandResult.ChangeStarted.class);
            assertThat(harness.membership()).isEqualTo(voters(1, 2, 3, 4));
        }

        @Test
        void learnerIsNotPromotedAfterGoingSilent() {
            RaftHarness harness = withLearner4();
            harness.allAccepted(4);
            harness.elapse(600);
            harness.allAccepted(2, 3);
            assertThat(harness.change(new Promote(node(4)))).isEqualTo(rejected(ChangeRejection.NOT_CAUGHT_UP));
        }

        private RaftHarness withLearner4() {
            RaftHarness harness = stableLeader(3, 1, 1, 1);
            harness.change(new AddLearner(node(4)));
            harness.allDurable();
            harness.allAccepted(2, 3);
            return harness;
        }
    }

    @Nested
    @DisplayName("§4.2.2, removing the current leader")
    class RemovingTheLeader {
        @Test
        void leaderExcludesItselfFromQuorumAndStepsDownOnCommit() {
            RaftHarness harness = stableLeader(3, 1);
            harness.change(new Remove(SELF));
            harness.allDurable();
            assertThat(harness.allAccepted(2).committed())
                    .as("only one of two voters has the entry")
                    .isEmpty();
            assertThat(harness.role()).isEqualTo(Role.LEADER);
            Output last = harness.allAccepted(3);
            assertThat(last.committed()).hasValue(3);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
        }

        @Test
        void demotedLeaderStepsDown() {
            RaftHarness harness = stableLeader(3, 1);
            harness.change(new Demote(SELF));
            harness.allAccepted(2, 3);
            assertThat(harness.role()).isEqualTo(Role.FOLLOWER);
            assertThat(harness.membership().learners()).containsExactly(SELF);
        }

        @Test
        void removedLeaderDoesNotCampaign() {
            RaftHarness harness = stableLeader(3, 1);
            harness.change(new Remove(SELF));
            harness.allAccepted(2, 3);
            assertThat(harness.core.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
            assertThat(harness.step(new Input.Campaign()).messages()).isEmpty();
        }

        @Test
        void memberCampaignsWithoutOwnVoteUntilRemovalIsCommitted() {
            RaftHarness harness = follower(2, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(2));
            harness.timeOut();
            assertThat(harness.role()).isEqualTo(Role.PRE_CANDIDATE);
            harness.receivePreVote(2);
            assertThat(harness.role()).isEqualTo(Role.CANDIDATE);
            harness.receiveVote(2);
            assertThat(harness.role()).isEqualTo(Role.LEADER);
        }
    }

    @Nested
    @DisplayName("§4.2.3, disruptive servers")
    class Disruptive {
        @Test
        void removedMemberGetsOneFinalHeartbeat() {
            RaftHarness harness = stableLeader(3, 1);
            harness.change(new Remove(node(3)));
            harness.allDurable();
            Output committed = harness.allAccepted(2);
            assertThat(messages(committed, Message.AppendRequest.class))
                    .filteredOn(m -> m.to().equals(node(3)))
                    .extracting(Message.AppendRequest::commitIndex)
                    .containsExactly(3L);
            assertThat(harness.elapse(1_000).messages()).extracting(Message::to).containsOnly(node(2));
        }

        @Test
        void memberStopsCampaigningWhenItsRemovalIsCommitted() {
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(2, 3));
            assertThat(harness.core.deadlineMillis()).isLessThan(Long.MAX_VALUE);
            harness.receiveAppend(2, 1, at(2, 1), 2);
            assertThat(harness.core.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
        }

        @Test
        void learnerSendsPreVotesOnTimeoutToWakeQuiescedLeader() {
            RaftHarness harness = follower(3, 1);
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(2, 3).with(SELF, MemberType.LEARNER, 0));
            harness.receiveAppend(2, 1, at(2, 1), 2);
            assertThat(harness.timeOut().messages())
                    .containsExactly(
                            new Message.PreVoteRequest(SELF, node(2), 2, at(2, 1)),
                            new Message.PreVoteRequest(SELF, node(3), 2, at(2, 1)));
            harness.receivePreVote(2);
            harness.receivePreVote(3);
            assertThat(harness.role())
                    .as("it stays a follower even if the pre-votes are granted")
                    .isEqualTo(Role.FOLLOWER);
            assertThat(harness.timeOut().messages())
                    .as("it sends the pre-votes again")
                    .hasSize(2);
        }

        @Test
        void learnerNeverCampaigns() {
            RaftHarness harness = RaftHarness.learner(3);
            assertThat(harness.core.deadlineMillis()).isEqualTo(Long.MAX_VALUE);
            assertThat(harness.step(new Input.Campaign()).messages()).isEmpty();
        }
    }

    private static CommandResult rejected(ChangeRejection reason) {
        return new CommandResult.ChangeRejected(reason);
    }
}
