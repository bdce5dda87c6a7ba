package io.millrace.raft.log.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class DiskOperationsTest {
    private final DiskOperations operations = new DiskOperations();

    @Test
    void operationAgesFromItsFirstObservationUntilItEnds() throws IOException {
        operations.run(() -> {
            assertThat(operations.oldestAgeMillis(1_000)).isZero();
            assertThat(operations.oldestAgeMillis(4_000)).isEqualTo(3_000);
        });
        operations.run(() -> assertThat(operations.oldestAgeMillis(5_000)).isZero());

        assertThat(operations.oldestAgeMillis(6_000)).isZero();
        assertThat(operations.oldestAgeMillis(9_000)).isZero();
        assertThat(operations.slowOperations()).isOne();
    }
}
