package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.Affected;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.Problem;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ClusterStatusTest {
    /** Returns a problem as a broker reports it, with the total count and at most 100 affected resources. */
    private static Problem problem(String name, int from, int count) {
        List<Affected> listed = IntStream.range(from, from + Math.min(100, count))
                .mapToObj(i -> Affected.newBuilder()
                        .setSubject("orders-" + i)
                        .setSinceMillis(1_000L * from)
                        .build())
                .toList();
        return Problem.newBuilder()
                .setName(name)
                .setSeverity(GetHealthResponse.Status.WARNING)
                .setCount(count)
                .addAllAffected(listed)
                .build();
    }

    private static int count(Problem... reports) {
        return ClusterStatus.merged(List.of(reports)).get(0).getCount();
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
