package io.millrace.requests.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.millrace.coordinator.group.GroupLagCache.GroupTopic;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The lag gauges of consumer groups. A limited number of group and topic pairs get their own series, and later ones are
 * summed into one. A series that disappears frees its slot.
 */
final class GroupLagMeters {
    private static final GroupTopic OTHER = new GroupTopic(TopicMeters.OTHER, TopicMeters.OTHER);

    private final int seriesMax;
    private final Set<GroupTopic> withOwnSeries = new HashSet<>();
    private final MultiGauge lags;
    private final MeterRegistry registry;

    GroupLagMeters(MeterRegistry registry, int seriesMax) {
        this.seriesMax = seriesMax;
        this.registry = registry;
        this.lags = MultiGauge.builder("millrace.group.lag.records")
                .description("Records after a group's committed offsets in a topic. Reported by the group's "
                        + "coordinator and refreshed by scrapes, at most every 5 seconds.")
                .register(registry);
    }

    /** Excludes scrapes while it replaces the series; see {@link BrokerMetrics#scrape}. */
    void update(SortedMap<GroupTopic, Long> now) {
        synchronized (registry) {
            replaceSeries(now);
        }
    }

    private void replaceSeries(SortedMap<GroupTopic, Long> now) {
        withOwnSeries.retainAll(now.keySet());
        Map<GroupTopic, Long> rows = new TreeMap<>();
        now.forEach((key, lag) -> {
            boolean hasOwnSeries =
                    withOwnSeries.contains(key) || (withOwnSeries.size() < seriesMax && withOwnSeries.add(key));
            rows.merge(hasOwnSeries ? key : OTHER, lag, Long::sum);
        });
        lags.register(
                rows.entrySet().stream()
                        .map(entry -> MultiGauge.Row.of(
                                Tags.of(
                                        "group",
                                        entry.getKey().group(),
                                        "topic",
                                        entry.getKey().topic()),
                                entry.getValue()))
                        .toList(),
                true);
    }
}
