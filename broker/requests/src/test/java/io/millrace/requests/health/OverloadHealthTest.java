package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class OverloadHealthTest {
    private final OverloadHealth health = new OverloadHealth(1);
    private final AtomicLong events = new AtomicLong();

    private List<Finding> afterEventAt(long millis) {
        events.incrementAndGet();
        return health.findings(millis);
    }

    @Test
    void burstIsNotReportedHoweverOftenHealthIsQueried() {
        health.watchSustained(Problem.LOAD_SHED, "rejections", OverloadHealth.rises(events::get));
        for (long millis = 0; millis < 4_000; millis += 100) {
            assertThat(afterEventAt(millis)).isEmpty();
        }
        assertThat(health.findings(5_000)).isEmpty();
        assertThat(health.findings(10_000)).isEmpty();
    }

    @Test
    void recurringSymptomIsReportedAndClearsByItself() {
        health.watchSustained(Problem.DISK_SLOW, "fsyncs", OverloadHealth.rises(events::get));
        assertThat(afterEventAt(0)).isEmpty();
        assertThat(afterEventAt(5_000)).isEmpty();
        assertThat(afterEventAt(15_000)).containsExactly(new Finding(Problem.DISK_SLOW, "broker 1", "fsyncs"));
        assertThat(health.findings(30_000)).isEmpty();
    }

    @Test
    void evictionIsReportedAtOnce() {
        health.watch(Problem.LOAD_SHED, "evictions", OverloadHealth.rises(events::get));
        assertThat(afterEventAt(0)).hasSize(1);
        assertThat(health.findings(25_000)).hasSize(1);
        assertThat(health.findings(30_000)).isEmpty();
    }
}
