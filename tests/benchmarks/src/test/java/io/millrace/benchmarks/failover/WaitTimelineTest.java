package io.millrace.benchmarks.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.benchmarks.failover.WaitTimeline.Outage;
import org.junit.jupiter.api.Test;

class WaitTimelineTest {
    private final WaitTimeline timeline = new WaitTimeline();

    @Test
    void pausesAndWaitsBeforeTheFaultDoNotCount() {
        timeline.succeeded(50, 0);
        timeline.reset(100);
        timeline.succeeded(103, 5);
        timeline.succeeded(108.5, 0);

        assertThat(timeline.outage(109)).isEqualTo(new Outage(3, false, 0));
    }

    @Test
    void stallAtTheEndIsALaterGap() {
        timeline.reset(100);
        timeline.succeeded(103, 0);

        assertThat(timeline.outage(105)).isEqualTo(new Outage(3, false, 1));
        assertThat(timeline.outage(110)).isEqualTo(new Outage(7, true, 1));
    }
}
