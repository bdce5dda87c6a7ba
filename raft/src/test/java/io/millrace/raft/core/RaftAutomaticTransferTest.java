package io.millrace.raft.core;

import static io.millrace.raft.core.RaftHarness.SELF;
import static io.millrace.raft.core.RaftHarness.messages;
import static io.millrace.raft.core.RaftHarness.node;
import static io.millrace.raft.core.RaftHarness.stableLeader;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Role;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests of automatic leadership transfers to a member that can serve the group better. */
class RaftAutomaticTransferTest {
    private static final long COOLDOWN_MILLIS = 10_000;

    private final RaftHarness harness = stableLeader(3, 1);

    /**
     * Advances time while the given members acknowledge the whole log every 100 ms. Stops early when the leader sends
     * {@code TimeoutNow}.
     */
    private List<Message.TimeoutNow> elapse(long millis, int... responding) {
        List<Message.TimeoutNow> sent = new ArrayList<>();
        for (long passed = 0; passed < millis && sent.isEmpty(); passed += 100) {
            sent.addAll(messages(harness.elapse(100), Message.TimeoutNow.class));
            for (int member : responding) {
                sent.addAll(messages(harness.allAccepted(member), Message.TimeoutNow.class));
            }
        }
        return sent;
    }

    private void flushOwnLog() {
        harness.allDurable();
    }

    @Test
    void transfersWhenOwnDiskLagsCommitByElectionTimeout() {
        elapse(COOLDOWN_MILLIS, 2, 3);
        harness.propose(1);
        harness.allAccepted(2, 3);
        assertThat(harness.core.commitIndex()).isEqualTo(3);
        long since = harness.nowMillis();
        assertThat(elapse(5_000, 2, 3)).contains(new Message.TimeoutNow(SELF, node(2), 2));
        assertThat(harness.nowMillis() - since).isBetween(1_000L, 1_300L);
    }

    @Test
    void laggingDiskThatMakesProgressCausesNoTransfer() {
        elapse(COOLDOWN_MILLIS, 2, 3);
        harness.propose(1);
        harness.allAccepted(2, 3);
        for (int i = 0; i < 20; i++) {
            LogPosition all = harness.core.status().lastPosition();
            harness.propose(1);
            harness.allAccepted(2, 3);
            assertThat(elapse(400, 2, 3)).isEmpty();
            harness.durable(0, all); // always one entry behind
        }
        assertThat(harness.role()).isEqualTo(Role.LEADER);
    }

    @Test
    void processPauseIsNotMistakenForSlowDisk() {
        elapse(COOLDOWN_MILLIS, 2, 3);
        harness.propose(1);
        harness.allAccepted(2, 3);
        elapse(100, 2, 3);
        assertThat(messages(harness.elapse(3_000), Message.TimeoutNow.class)).isEmpty();
        flushOwnLog(); // this report was queued during the pause
        assertThat(elapse(3_000, 2, 3)).isEmpty();
    }

    @Test
    void newLeaderWithASlowDiskDoesNotTransferDuringCooldown() {
        harness.propose(1);
        assertThat(elapse(COOLDOWN_MILLIS - 1_000, 2, 3)).isEmpty();
        assertThat(elapse(2_000, 2, 3)).isNotEmpty();
    }

    /** A leader that passivates after a second would never reach the end of a cooldown. */
    @Test
    void newLeaderWithAFullDiskTransfersAtOnce() {
        harness.allAccepted(2, 3);
        assertThat(messages(harness.step(new Input.YieldLeadership()), Message.TimeoutNow.class))
                .hasSize(1);
    }

    @Test
    void silentOrLaggingVoterIsNotSelected() {
        elapse(COOLDOWN_MILLIS, 2, 3);
        harness.propose(1);
        flushOwnLog();
        harness.receiveAccepted(3, 3);
        assertThat(harness.core.commitIndex()).isEqualTo(3);
        for (int i = 0; i < 7; i++) {
            harness.elapse(100);
            harness.receiveAccepted(2, 2);
        }
        harness.step(new Input.YieldLeadership());
        assertThat(harness.core.isTransferring()).isFalse();
        harness.receiveAccepted(2, 3);
        assertThat(messages(harness.step(new Input.YieldLeadership()), Message.TimeoutNow.class))
                .containsExactly(new Message.TimeoutNow(SELF, node(2), 2));
    }

    @Test
    void failedTransferIsFollowedByCooldownAndDifferentTarget() {
        elapse(COOLDOWN_MILLIS, 2, 3);
        assertThat(messages(harness.step(new Input.YieldLeadership()), Message.TimeoutNow.class))
                .containsExactly(new Message.TimeoutNow(SELF, node(2), 2));
        for (int i = 0; i < 10; i++) {
            harness.elapse(100);
            harness.allAccepted(2, 3);
        }
        assertThat(harness.core.isTransferring()).isFalse();
        assertThat(messages(harness.step(new Input.YieldLeadership()), Message.TimeoutNow.class))
                .isEmpty();
        elapse(COOLDOWN_MILLIS, 2, 3);
        assertThat(messages(harness.step(new Input.YieldLeadership()), Message.TimeoutNow.class))
                .containsExactly(new Message.TimeoutNow(SELF, node(3), 2));
    }

    @Test
    void slowDiskWithoutCandidateDoesNotBusyLoop() {
        harness.propose(1);
        harness.receiveAccepted(2, 3);
        harness.receiveAccepted(3, 2);
        int ticks = 0;
        for (long until = harness.nowMillis() + 3_000; harness.nowMillis() < until; ticks++) {
            harness.timeOut();
            harness.receiveAccepted(2, 2);
            harness.receiveAccepted(3, 2);
        }
        assertThat(ticks).isLessThan(70);
    }
}
