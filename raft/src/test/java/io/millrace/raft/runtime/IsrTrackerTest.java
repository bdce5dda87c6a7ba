package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.core.RaftHarness;
import io.millrace.raft.message.Input;
import io.millrace.raft.model.NodeId;
import org.junit.jupiter.api.Test;

/** A new leader whose no-op has the index 3. Member 2 always keeps up, and the tests play member 3. */
class IsrTrackerTest {
    private static final NodeId THIRD = new NodeId(3);

    private final RaftHarness leader = RaftHarness.leader(3, 1, 1);
    private final IsrTracker tracker = new IsrTracker();
    private RaftEvent.MembersInSync counts = new RaftEvent.MembersInSync(0, 0, 0);

    @Test
    void followersAreAwaitedUntilTheyAcknowledgeTheNoOp() {
        assertCounts(1, 2);
        run(2_000, () -> {});
        assertCounts(2, 1);
        leader.allAccepted(3);
        assertCounts(3, 0);
    }

    @Test
    void unreachableFollowerIsNotAwaited() {
        leader.step(new Input.PeerUnreachable(THIRD));
        assertCounts(1, 1);
    }

    @Test
    void followerThatRespondsButCannotAppendIsAwaitedForALimitedTime() {
        assertCounts(1, 2);
        run(IsrTracker.AWAIT_MILLIS_MAX, () -> {
            leader.receiveAccepted(3, 1);
            assertCounts(2, 1);
        });
        assertCounts(2, 0);
    }

    @Test
    void followerThatFallsBehindLeavesAlthoughItResponds() {
        leader.allAccepted(2, 3);
        assertCounts(3, 0);
        leader.propose(1);
        run(2_000, () -> leader.receiveAccepted(3, 3));
        assertCounts(2, 1);
    }

    @Test
    void deadFollowerDoesNotCountWhenQuiescenceEnds() {
        quiesce();
        leader.step(new Input.PeerUnreachable(THIRD));
        assertCounts(2, 0);
        leader.propose(1);
        assertCounts(2, 0);
    }

    @Test
    void followerThatStoppedDuringQuiescenceIsAwaitedAndCountsAsSoonAsItReturns() {
        quiesce();
        leader.propose(1);
        run(3_000, () -> {});
        assertCounts(2, 1);
        run(IsrTracker.AWAIT_MILLIS_MAX, () -> {});
        assertCounts(2, 0);

        assertThat(tracker.isMissing(THIRD)).isTrue();
        leader.allAccepted(3);
        assertCounts(3, 0);
    }

    private void quiesce() {
        run(10_000, () -> leader.allAccepted(3));
        assertThat(leader.core.isQuiesced()).isTrue();
        leader.elapse(3_600_000);
        assertCounts(3, 0);
    }

    /** Runs heartbeat intervals, and the action in each of them. */
    private void run(long millis, Runnable third) {
        for (long passed = 0; passed < millis; passed += 100) {
            for (int peer = 2; peer <= 3; peer++) {
                leader.step(new Input.Sent(new NodeId(peer), leader.core.term(), 2, 1, 0)); // ends its log read
            }
            leader.allDurable();
            leader.allAccepted(2);
            third.run();
            leader.elapse(100);
            check();
        }
    }

    private void check() {
        counts = tracker.check(leader.core, leader.nowMillis()).orElse(counts);
    }

    private void assertCounts(int inSync, int awaited) {
        check();
        assertThat(counts.voters()).as("in sync").isEqualTo(inSync);
        assertThat(counts.awaited()).as("awaited").isEqualTo(awaited);
    }
}
