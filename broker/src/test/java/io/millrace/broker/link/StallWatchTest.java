package io.millrace.broker.link;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StallWatchTest {
    private final StallWatch watch = new StallWatch(100);

    @Test
    void stalledOnlyIfExpectedProgressIsMissingForTimeout() {
        assertThat(watch.isStalled(false, 0, 1_000)).isFalse();
        assertThat(watch.isStalled(false, 0, 5_000)).isFalse();
        assertThat(watch.isStalled(true, 0, 5_099)).isFalse();
        assertThat(watch.isStalled(true, 1, 5_100)).isFalse();
        assertThat(watch.isStalled(true, 1, 5_199)).isFalse();
        assertThat(watch.isStalled(true, 1, 5_200)).isTrue();
    }
}
