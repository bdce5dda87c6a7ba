package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.BrokerHealth.Affected;
import io.millrace.client.admin.BrokerHealth.Problem;
import io.millrace.client.admin.BrokerHealth.Status;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ClusterStatusTest {
    /** Returns a problem as a broker reports it, with the total count and at most 100 affected resources. */
    private static Problem problem(String name, int from, int count) {
        List<Affected> listed = IntStream.range(from, from + Math.min(100, count))
                .mapToObj(i -> new Affected("orders-" + i, "", Instant.EPOCH.plusSeconds(from)))
                .toList();
        return new Problem(name, Status.WARNING, count, Instant.EPOCH, "wait", listed);
    }

    private static int count(Problem... reports) {
        return ClusterStatus.merged(List.of(reports)).get(0).count();
    }

    @Test
    void countsOfDisjointReportsAreAdded() {
        assertThat(count(problem("UNDER_REPLICATED", 0, 5_000), problem("UNDER_REPLICATED", 5_000, 4_000)))
                .isEqualTo(9_000);
    }

    @Test
    void overlappingReportsAreCountedOnce() {
        assertThat(count(problem("NO_LEADER", 0, 5_000), problem("NO_LEADER", 0, 4_999)))
                .isEqualTo(5_000);
        assertThat(count(problem("NO_LEADER", 0, 3), problem("NO_LEADER", 2, 3)))
                .isEqualTo(5);
    }
}
