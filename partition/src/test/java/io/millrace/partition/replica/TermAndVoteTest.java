package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.Membership;
import org.junit.jupiter.api.Test;

class TermAndVoteTest {

    /** The journal stores these enum constants by name, so renaming one changes the disk format. */
    @Test
    void journaledMemberStatesHaveStableNames() {
        assertThat(Membership.Standing.values())
                .extracting(Enum::name)
                .containsExactlyInAnyOrder("VOTER", "LEARNER", "RETURNING");
    }
}
