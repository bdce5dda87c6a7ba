package io.millrace.partition.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerBatch;
import org.junit.jupiter.api.Test;

class ResumeGuardTest {
    private static final ProducerBatch BATCH = new ProducerBatch(7, (short) 0, 5, 1);

    private final ResumeGuard guard = new ResumeGuard();

    @Test
    void rejectionCountsUnlessAnotherBrokerMayHaveLedSince() {
        guard.onLeaderReady(2, 0);
        assertThat(guard.admits(BATCH, 0)).isFalse();
        guard.onLeaderReady(4, 0);
        assertThat(guard.admits(BATCH, 0)).isFalse();
        guard.onLeaderReady(5, 0);
        assertThat(guard.admits(BATCH, 0)).isTrue();
    }

    @Test
    void firstLeaderAdmitsAtOnce() {
        guard.onLeaderReady(1, 0);
        assertThat(guard.admits(BATCH, 0)).isTrue();
    }

    @Test
    void batchesThatAreNeverRetriedDoNotBlockOtherProducers() {
        guard.onLeaderReady(2, 0);
        for (int i = 0; i < ResumeGuard.REJECTED_MAX; i++) {
            assertThat(guard.admits(new ProducerBatch(1_000 + i, (short) 0, 1, 1), 0))
                    .isFalse();
        }

        assertThat(guard.admits(BATCH, ResumeGuard.RETRY_NANOS)).isFalse();
        assertThat(guard.admits(BATCH, ResumeGuard.RETRY_NANOS + 1)).isTrue();
    }

    @Test
    void laterLeaderAdmitsOnlyRetriesDuringTheWindow() {
        guard.onLeaderReady(2, 0);
        ProducerBatch next = new ProducerBatch(7, (short) 0, 6, 1);

        assertThat(guard.admits(BATCH, 1)).isFalse();
        assertThat(guard.admits(next, 2)).isFalse();
        assertThat(guard.admits(BATCH, 3)).isTrue();
        assertThat(guard.admits(new ProducerBatch(8, (short) 0, 5, 1), ResumeGuard.WINDOW_NANOS))
                .isTrue();
    }
}
