package io.millrace.broker.listener.stream;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StallDetectorTest {
    private final StallDetector detector = new StallDetector(100);

    @Test
    void stalledOnlyIfExpectedProgressIsMissingForTimeout() {
        assertThat(detector.isStalled(false, 0, 1_000)).isFalse();
        assertThat(detector.isStalled(false, 0, 5_000)).isFalse();
        assertThat(detector.isStalled(true, 0, 5_099)).isFalse();
        assertThat(detector.isStalled(true, 1, 5_100)).isFalse();
        assertThat(detector.isStalled(true, 1, 5_199)).isFalse();
        assertThat(detector.isStalled(true, 1, 5_200)).isTrue();
    }
}
