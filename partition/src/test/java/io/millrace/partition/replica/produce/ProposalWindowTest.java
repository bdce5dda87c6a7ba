package io.millrace.partition.replica.produce;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ProposalWindowTest {
    private final ProposalWindow window = new ProposalWindow(4);

    @Test
    void distantFollowersEnlargeTheWindowUnderConstantLoad() {
        commit(ProposalWindow.COMMITS_TO_MEASURE - 1, 10, false);
        assertThat(window.size()).isEqualTo(4);
        commit(1, 10, false);
        assertThat(window.size()).isEqualTo(20);
    }

    @Test
    void queueingDoesNotEnlargeTheWindow() {
        for (int burst = 0; burst < 20; burst++) {
            commit(1, 1, false);
            commit(1_000, 50, false);
            commit(1, 50, true);
            assertThat(window.size()).isEqualTo(4);
        }
    }

    @Test
    void windowGrowsAfterSeveralSlowBurstsAndShrinksAfterOneFastCommit() {
        commit(ProposalWindow.COMMITS_TO_MEASURE, 1, true);
        commit(ProposalWindow.RECENT_BURSTS - 2, 10, true);
        assertThat(window.size()).isEqualTo(4);
        commit(1, 10, true);
        assertThat(window.size()).isEqualTo(20);
        commit(1, 1, false);
        assertThat(window.size()).isEqualTo(4);
    }

    private void commit(int count, long millis, boolean endsBurst) {
        for (int i = 0; i < count; i++) {
            window.onCommitted(TimeUnit.MILLISECONDS.toNanos(millis), endsBurst);
        }
    }
}
