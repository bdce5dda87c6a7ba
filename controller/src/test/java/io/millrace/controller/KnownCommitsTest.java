package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.partition.raft.Role;
import io.millrace.partition.replica.RaftEvent;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class KnownCommitsTest {
    private final KnownCommits known = new KnownCommits();

    private void follow(long term) {
        known.heard(new RaftEvent.RoleChanged(Role.FOLLOWER, term, OptionalInt.of(2), 40));
    }

    private void committed(long index, boolean isAll) {
        known.heard(new RaftEvent.Committed(index, isAll));
    }

    @Test
    void caughtUpOnceTheLeadersCommitIndexIsApplied() {
        follow(3);
        assertThat(known.areAllIn(0)).as("no commit index is known yet").isFalse();
        committed(7, true);
        assertThat(known.areAllIn(6)).isFalse();
        assertThat(known.areAllIn(7)).isTrue();
    }

    /**
     * Regression test from {@code ClusterSimulation}: a broker deleted a partition's only replica, based on metadata
     * that predated its assignment.
     */
    @Test
    void notCaughtUpWhileTheLeadersCommitIndexIsStale() {
        follow(3);
        committed(30, false);
        assertThat(known.areAllIn(30)).isFalse();
        committed(41, true);
        assertThat(known.areAllIn(41)).isTrue();
        follow(4);
        assertThat(known.areAllIn(41)).as("more may have been committed since").isFalse();
    }

    @Test
    void notCaughtUpAfterASnapshotUntilTheNextCommit() {
        follow(3);
        committed(1, true);
        known.heard(new RaftEvent.SnapshotInstalled(MetadataReplicaTest.snapshotAt(1, ClusterMetadata.EMPTY.skip(1))));
        assertThat(known.areAllIn(1)).isFalse();
        committed(2, true);
        assertThat(known.areAllIn(2)).isTrue();
    }
}
