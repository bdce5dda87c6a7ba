package io.millrace.requests.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.millrace.coordinator.share.group.BacklogReport;
import io.millrace.protocol.v1.FairnessKeyBacklog;
import io.millrace.protocol.v1.PriorityBacklog;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShareMetersTest {
    private final MeterRegistry registry = new SimpleMeterRegistry();

    @Test
    void backlogsOfAllGroupsShareAFixedNumberOfSeries() {
        List<BacklogReport> reports = new ArrayList<>();
        new ShareMeters(registry).registerBacklogs(reports::stream);
        int series = registry.getMeters().size();
        assertThat(value("key.backlog.messages", "rank", "1")).isZero();

        for (int size = 1; size <= 100; size++) {
            var level =
                    PriorityBacklog.newBuilder().setLevel(9).setBacklog(size).setOldestAgeMillis(size * 15L);
            var key = FairnessKeyBacklog.newBuilder().setKey("tenant-" + size).setBacklog(size);
            reports.add(new BacklogReport(List.of(level.build()), List.of(key.build())));
        }

        assertThat(value("level.backlog.messages", "level", "9")).isEqualTo(5050);
        assertThat(value("level.oldest.age.seconds", "level", "9")).isEqualTo(1.5);
        assertThat(value("level.oldest.age.seconds", "level", "0")).isZero();
        assertThat(value("key.backlog.messages", "rank", "1")).isEqualTo(100);
        assertThat(value("key.backlog.messages", "rank", "10")).isEqualTo(91);
        assertThat(registry.getMeters()).hasSize(series);
    }

    private double value(String name, String... tag) {
        return registry.get("millrace.share." + name).tags(tag).gauge().value();
    }
}
