package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.RemoteStatus;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TieringHealthTest {
    private static RemoteStatus lagging(int minutes) {
        return new RemoteStatus(0, 0, 0, 100, minutes * 60_000L, 0, null);
    }

    @Test
    void uploadIsStalledIfItFailsOrIsOverdue() {
        assertThat(TieringHealth.uploadProblem(new RemoteStatus(0, 0, 0, 0, 0, 0, "denied"), Map.of()))
                .contains("denied");
        assertThat(TieringHealth.uploadProblem(lagging(6), Map.of())).isEmpty();
        assertThat(TieringHealth.uploadProblem(lagging(8), Map.of())).isPresent();
        assertThat(TieringHealth.uploadProblem(lagging(8), Map.of("remote.log.copy.disable", "true")))
                .isEmpty();
    }

    @Test
    void failingStoreIsReported() {
        assertThat(TieringHealth.findings(1, ClusterMetadata.EMPTY, Optional.of("down"), Map.of(), new LedPartitions()))
                .hasSize(1);
    }
}
