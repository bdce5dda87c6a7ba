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

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import java.util.Optional;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests of how a member discards a corrupt log and is rebuilt, once its group can spare it
 * (docs/dev/storage.md#disk-failures).
 */
class RaftRebuildTest {
    private static final Membership THIRD_REBUILDING = voters(1, 2, 3).with(node(3), MemberType.REJOINING, 1);

    private static Message.RebuildRequest request(int from, long term) {
        return new Message.RebuildRequest(node(from), SELF, term, 0);
    }

    /**
     * Returns a leader whose followers have all responded in two consecutive rounds, so that they count as caught up.
     */
    private static RaftHarness caughtUpLeader(int voters) {
        RaftHarness harness = stableLeader(voters, 1);
        harness.elapse(100);
        for (int member = 2; member <= voters; member++) {
            harness.allAccepted(member);
        }
        return harness;
    }

    @Nested
    @DisplayName("the member with the corrupt log")
    class CorruptMember {
        private final RaftHarness harness = follower(3, 1);

        @Test
        void repeatsRebuildRequestEveryHeartbeatInterval() {
            harness.receiveAppend(2, 1, at(1, 1), 1);
            Message.RebuildRequest expected = new Message.RebuildRequest(SELF, node(2), 1, 0);
            assertThat(harness.step(new Input.LogCorrupted()).messages()).containsExactly(expected);
            assertThat(messages(harness.receiveAppend(2, 1, at(1, 1), 1), Message.RebuildRequest.class))
                    .isEmpty();
            harness.advanceClock(100);
            assertThat(messages(harness.receiveAppend(2, 1, at(1, 1), 1), Message.RebuildRequest.class))
                    .containsExactly(expected);
        }

        @Test
        void keepsItsLogUntilReadmissionIsCommitted() {
            harness.step(new Input.LogCorrupted());
            harness.receiveConfiguration(2, 1, at(1, 1), 1, voters(1, 2, 3).with(SELF, MemberType.REJOINING, 1));
            harness.allDurable();
            assertThat(harness.core.mustDiscardLog())
                    .as("the entry could still be truncated")
                    .isFalse();
            harness.receiveAppend(2, 1, at(2, 1), 2);
            assertThat(harness.core.mustDiscardLog()).isTrue();
        }

        @Test
        void rebuiltMemberDoesNotDiscardItsLogAgain() {
            HardState recovering = HardState.recovering(1, Optional.empty(), HardState.nextIncarnation(0));
            RaftHarness rebuilt = restarted(3, recovering);
            rebuilt.receiveConfiguration(
                    2, 1, LogPosition.ZERO, 1, voters(1, 2, 3).with(SELF, MemberType.REJOINING, 1));
            rebuilt.allDurable();
            assertThat(rebuilt.core.mustDiscardLog()).isFalse();
            assertThat(rebuilt.core.isRecovered()).isTrue();
        }

        @Test
        void corruptLeaderTransfersLeadershipFirst() {
            RaftHarness leading = caughtUpLeader(3);
            assertThat(messages(leading.step(new Input.LogCorrupted()), Message.TimeoutNow.class))
                    .hasSize(1);
        }

        @Test
        void corruptLeaderDoesNotTransferToCorruptFollower() {
            RaftHarness leading = caughtUpLeader(3);
            leading.receive(new Message.RebuildRequest(node(2), SELF, 2, 0));
            leading.allDurable();
            leading.allAccepted(2, 3);
            assertThat(messages(leading.step(new Input.LogCorrupted()), Message.TimeoutNow.class))
                    .extracting(Message.TimeoutNow::to)
                    .doesNotContain(node(2));
        }
    }

    @Nested
    @DisplayName("the leader")
    class Leader {
        @Test
        void approvesRebuildWhenAllOtherVotersAreAvailable() {
            RaftHarness harness = caughtUpLeader(3);
            harness.receive(request(3, 2));
            assertThat(harness.membership()).isEqualTo(THIRD_REBUILDING);
        }

        @Test
        void defersRebuildWhileAnotherVoterLagsOrIsSilent() {
            RaftHarness lagging = caughtUpLeader(3);
            lagging.propose(1);
            lagging.elapse(600);
            lagging.receiveAccepted(2, 2);
            lagging.receive(request(3, 2));
            assertThat(lagging.membership()).isEqualTo(voters(1, 2, 3));

            RaftHarness silent = caughtUpLeader(3);
            for (int i = 0; i < 6; i++) {
                silent.elapse(100);
                silent.allAccepted(3);
            }
            silent.receive(request(3, 2));
            assertThat(silent.membership()).isEqualTo(voters(1, 2, 3));
            silent.allAccepted(2);
            silent.elapse(100);
            silent.allAccepted(2);
            assertThat(silent.membership())
                    .as("approved as soon as the other voter is back")
                    .isEqualTo(THIRD_REBUILDING);
        }

        @Test
        void rebuildsOneVoterAtATime() {
            RaftHarness harness = caughtUpLeader(5);
            harness.receive(request(3, 2));
            harness.allDurable();
            for (int member = 2; member <= 5; member++) {
                harness.allAccepted(member);
            }
            harness.receive(request(4, 2));
            assertThat(harness.membership().voters()).containsExactly(node(1), node(2), node(4), node(5));
            harness.receiveRejected(3, 3, LogPosition.ZERO, 1);
            harness.receiveAccepted(3, 3, 1);
            harness.receiveAccepted(3, 3, 1);
            assertThat(harness.membership().isVoter(node(3))).isTrue();
            harness.allDurable();
            for (int member : new int[] {2, 4, 5}) {
                harness.allAccepted(member);
            }
            harness.receiveAccepted(3, 4, 1);
            harness.receive(request(4, 2));
            assertThat(harness.membership().isVoter(node(4))).isFalse();
        }

        @Test
        void neverRebuildsOneOfTwoVoters() {
            RaftHarness harness = caughtUpLeader(2);
            harness.receive(new Message.RebuildRequest(node(2), SELF, 2, 0));
            assertThat(harness.membership()).isEqualTo(voters(1, 2));
        }

        @Test
        void neverApprovesRebuildWhileOwnLogIsCorrupt() {
            RaftHarness harness = leader(3, 1);
            harness.allDurable();
            harness.receiveAccepted(2, 2);
            harness.step(new Input.LogCorrupted());
            harness.receive(request(3, 2));
            assertThat(harness.membership()).isEqualTo(voters(1, 2, 3));
        }

        @Test
        void acceptsOldIncarnationOnlyUntilNewOneResponds() {
            RaftHarness harness = caughtUpLeader(3);
            harness.receive(request(3, 2));
            harness.allDurable();
            harness.allAccepted(2);
            harness.allAccepted(3);
            assertThat(harness.membership())
                    .as("the old incarnation is not readmitted")
                    .isEqualTo(THIRD_REBUILDING);
            assertThat(harness.peer(3).matchIndex()).isEqualTo(3);
            harness.receiveRejected(3, 3, LogPosition.ZERO, 1);
            assertThat(harness.peer(3).matchIndex()).isZero();
            harness.receiveAccepted(3, 3, 0);
            assertThat(harness.peer(3).matchIndex())
                    .as("a late response from the old incarnation is ignored")
                    .isZero();
        }

        @Test
        void newLeaderAlsoAcceptsOldIncarnationUntilNewOneResponds() {
            HardState persisted = new HardState(
                    2, Optional.empty(), 0, false, java.util.List.of(new Configuration(at(1, 1), THIRD_REBUILDING)));
            RaftHarness harness = restarted(3, persisted, 1, 2);
            harness.winElection();
            harness.allDurable();
            harness.receiveAccepted(3, 3, 0);
            assertThat(harness.peer(3).matchIndex()).isEqualTo(3);
            harness.allAccepted(2);
            assertThat(harness.membership()).isEqualTo(THIRD_REBUILDING);

            harness.receiveRejected(3, 3, LogPosition.ZERO, 1);
            assertThat(messages(harness.receiveAccepted(3, 3, 0), Message.Superseded.class))
                    .hasSize(1);
            assertThat(harness.peer(3).matchIndex()).isZero();
        }
    }
}
