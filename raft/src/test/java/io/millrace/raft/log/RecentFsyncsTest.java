package io.millrace.raft.log;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RecentFsyncsTest {
    @Test
    void entryGetsOnlyTheFsyncThatMadeItDurable() {
        RecentFsyncs fsyncs = new RecentFsyncs();
        for (long i = 1; i <= 20; i++) {
            fsyncs.add(10 * i, 1_000 * i, i);
        }

        assertThat(fsyncs.of(95, 0)).contains(new RecentFsyncs.Fsync(91, 100, 10_000, 10));
        assertThat(fsyncs.of(95, 10_001)).as("replaced entry").isEmpty();
        assertThat(fsyncs.of(5, 0)).as("evicted").isEmpty();
        assertThat(fsyncs.of(201, 0)).as("not yet durable").isEmpty();
    }
}
