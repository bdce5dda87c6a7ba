package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MemoryLimitTest {
    private static final long GIB = 1L << 30;

    @Test
    void heapThatLeavesTooLittleMemoryGetsWarning() {
        assertThat(new MemoryLimit(GIB, GIB).warningAtStart()).get().asString().contains("-Xmx");
        assertThat(new MemoryLimit(GIB, 2 * GIB).warningAtStart()).isEmpty();
        assertThat(new MemoryLimit(GIB, 0).warningAtStart()).isEmpty();
    }
}
