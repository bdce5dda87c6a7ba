package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.membership.Membership;
import org.junit.jupiter.api.Test;

class PersistedHardStateTest {

    /** The journal stores these enum constants by name, so renaming one changes the disk format. */
    @Test
    void journaledMemberStatesHaveStableNames() {
        assertThat(Membership.MemberType.values())
                .extracting(Enum::name)
                .containsExactlyInAnyOrder("VOTER", "LEARNER", "REJOINING");
    }
}
