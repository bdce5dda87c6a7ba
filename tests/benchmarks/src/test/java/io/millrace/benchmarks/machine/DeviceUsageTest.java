package io.millrace.benchmarks.machine;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DeviceUsageTest {
    @Test
    void statLineGivesBytesAndFlushesIfTheKernelCountsBoth() {
        assertThat(DeviceUsage.parse("  1  2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17\n"))
                .contains(new DeviceUsage(7 * 512, 16));
        assertThat(DeviceUsage.parse("1 2 3 4 5 6 7 8 9 10 11\n")).isEmpty();
    }
}
