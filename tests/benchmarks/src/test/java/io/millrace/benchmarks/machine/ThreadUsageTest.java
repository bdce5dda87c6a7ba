package io.millrace.benchmarks.machine;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ThreadUsageTest {
    @Test
    void reportsEachPoolsBusiestThreadWithoutTheCompilerAndTheCollector() {
        ThreadUsage after = new ThreadUsage(Map.of(
                "1 client-io-2-1",
                130.0,
                "2 client-io-2-2",
                50.0,
                "3 redo-commit-3-1",
                20.0,
                "4 C2 CompilerThre",
                900.0,
                "5 GC Thread#0",
                900.0));

        assertThat(after.busiestPercentSince(new ThreadUsage(Map.of("1 client-io-2-1", 100.0))))
                .isEqualTo(Map.of("client-io", 50.0, "redo-commit", 20.0));
    }
}
