package io.millrace.controller.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.raft.model.Role;
import io.millrace.raft.runtime.RaftEvent;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class CommitTrackerTest {
    private final CommitTracker tracker = new CommitTracker();

    private void follow(long term) {
        tracker.onEvent(new RaftEvent.RoleChanged(Role.FOLLOWER, term, OptionalInt.of(2), 40));
    }

    private void committed(long index, boolean isCurrent) {
        tracker.onEvent(new RaftEvent.Committed(index, isCurrent));
    }

    @Test
    void caughtUpOnceTheLeadersCommitIndexIsApplied() {
        follow(3);
        assertThat(tracker.isCaughtUp(0)).as("no commit index is known yet").isFalse();
        committed(7, true);
        assertThat(tracker.isCaughtUp(6)).isFalse();
        assertThat(tracker.isCaughtUp(7)).isTrue();
    }

    /**
     * Regression test from {@code ClusterSimulation}: a broker deleted a partition's only replica, based on metadata
     * that predated its assignment.
     */
    @Test
    void notCaughtUpWhileTheLeadersCommitIndexIsStale() {
        follow(3);
        committed(30, false);
        assertThat(tracker.isCaughtUp(30)).isFalse();
        committed(41, true);
        assertThat(tracker.isCaughtUp(41)).isTrue();
        follow(4);
        assertThat(tracker.isCaughtUp(41))
                .as("more may have been committed since")
                .isFalse();
    }

    @Test
    void notCaughtUpAfterASnapshotUntilTheNextCommit() {
        follow(3);
        committed(1, true);
        tracker.onEvent(
                new RaftEvent.SnapshotInstalled(MetadataReplicaTest.snapshotAt(1, ClusterMetadata.EMPTY.skip(1))));
        assertThat(tracker.isCaughtUp(1)).isFalse();
        committed(2, true);
        assertThat(tracker.isCaughtUp(2)).isTrue();
    }
}
