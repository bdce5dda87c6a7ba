package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RestartBackoffTest {
    private final RestartBackoff backoff = new RestartBackoff();

    @Test
    void delayDoublesUpToCapAndOnlyHealthyRunResetsIt() {
        assertThat(delaySeconds(8)).containsExactly(0L, 1L, 2L, 4L, 8L, 16L, 30L, 30L);
        assertThat(backoff.next(RestartBackoff.HEALTHY_RUN.minusMillis(1))).hasSeconds(30);

        assertThat(backoff.next(RestartBackoff.HEALTHY_RUN)).isZero();
        assertThat(delaySeconds(2)).containsExactly(1L, 2L);
    }

    private List<Long> delaySeconds(int restarts) {
        return Stream.generate(() -> backoff.next(Duration.ZERO).toSeconds())
                .limit(restarts)
                .toList();
    }
}
