package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.message.HardState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.DataLossDetector.LogState;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DataLossDetectorTest {
    private static final LogPosition NO_ENTRIES = LogPosition.ZERO;
    private static final LogPosition ENTRIES = new LogPosition(9, 4);
    private static final HardState VOTED = new HardState(5, Optional.of(new NodeId(2)));
    private static final HardState ADMITTED = new HardState(5, Optional.empty(), 7, false, java.util.List.of());

    @Test
    void bootstrapMemberWithoutStateIsNew() {
        assertThat(replacement(HardState.INITIAL, LogState.NEVER_CREATED, NO_ENTRIES, true))
                .isEmpty();
        assertThat(replacement(HardState.INITIAL, LogState.PRESENT, NO_ENTRIES, true))
                .isEmpty();
    }

    @Test
    void joiningMemberWithoutStateStartsRecovering() {
        assertThat(replacement(HardState.INITIAL, LogState.NEVER_CREATED, NO_ENTRIES, false))
                .contains(HardState.recovering(0, Optional.empty(), 42));
        assertThat(replacement(ADMITTED, LogState.PRESENT, NO_ENTRIES, false)).isEmpty();
    }

    @Test
    void memberWithJournalAndLogHasLostNothing() {
        assertThat(replacement(VOTED, LogState.PRESENT, ENTRIES, true)).isEmpty();
        assertThat(replacement(VOTED, LogState.PRESENT, NO_ENTRIES, true)).isEmpty();
    }

    @Test
    void lostJournalIsReplacedUsingTheLastTermOfTheLog() {
        assertThat(replacement(HardState.INITIAL, LogState.PRESENT, ENTRIES, true))
                .contains(HardState.recovering(4, Optional.empty(), 42));
    }

    /** LevelDB skips unreadable records at the end of its own log. */
    @Test
    void journalThatLostItsTailIsReplaced() {
        assertThat(replacement(new HardState(3, Optional.of(new NodeId(2))), LogState.PRESENT, ENTRIES, true))
                .contains(HardState.recovering(4, Optional.empty(), 42));
    }

    @Test
    void lostLogKeepsTheVote() {
        assertThat(replacement(VOTED, LogState.NEVER_CREATED, NO_ENTRIES, true))
                .contains(HardState.recovering(5, VOTED.vote(), 1));
    }

    @Test
    void corruptedLogKeepsTheVote() {
        assertThat(replacement(VOTED, LogState.CORRUPTED, NO_ENTRIES, true))
                .contains(HardState.recovering(5, VOTED.vote(), 1));
    }

    @Test
    void repeatedDataLossIncrementsTheIncarnation() {
        assertThat(replacement(HardState.recovering(0, Optional.empty(), 7), LogState.NEVER_CREATED, NO_ENTRIES, true))
                .contains(HardState.recovering(0, Optional.empty(), 8));
    }

    private static Optional<HardState> replacement(
            HardState journal, LogState logState, LogPosition last, boolean isBootstrapMember) {
        return DataLossDetector.replacementHardState(journal, logState, last, isBootstrapMember, () -> 42);
    }
}
