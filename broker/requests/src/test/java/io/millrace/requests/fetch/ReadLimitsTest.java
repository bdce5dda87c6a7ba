package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ReadLimitsTest {
    private static final int MIB = 1 << 20;

    private final ReadLimits limits = new ReadLimits(MIB, 1, 0);

    @Test
    void partitionGetsEqualShareOrRequestedSize() {
        assertThat(limits.ofPartition(0, 4)).isEqualTo(MIB / 4);
        assertThat(limits.ofPartition(MIB, 4)).isEqualTo(MIB);
        assertThat(limits.ofPartition(100, 4)).isEqualTo(100);
    }

    /** Reserving 1 MiB for each of 1,000 partitions would exhaust the response memory. */
    @Test
    void sumOfPartitionLimitsIsBounded() {
        for (int partitions = 1; partitions <= 1_000; partitions++) {
            assertThat((long) partitions * limits.ofPartition(MIB, partitions)).isLessThanOrEqualTo(8L * MIB);
        }
    }
}
