package io.millrace.requests.consume;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class UncommittedRecordsTest {
    private final UncommittedRecords records = new UncommittedRecords();

    @Test
    void gapsAreNotCounted() {
        records.add(1_000, 2);
        records.add(5_000, 3);
        assertThat(records.count()).isEqualTo(5);
        records.removeBefore(1_000);
        assertThat(records.count()).isEqualTo(3);
        records.removeBefore(5_000);
        assertThat(records.count()).isZero();
    }

    @Test
    void countWithoutGapsIsExactEvenAfterRangesAreMerged() {
        for (int next = 2; next <= 4_000; next += 2) {
            records.add(next, 2);
        }
        for (int committed = 0; committed <= 4_000; committed++) {
            records.removeBefore(committed);
            assertThat(records.count()).isEqualTo(4_000 - committed);
        }
    }
}
