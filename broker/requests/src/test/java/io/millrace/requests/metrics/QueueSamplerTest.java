package io.millrace.requests.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.Collections;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Tests which groups get series, and how much work a scrape causes. */
class QueueSamplerTest implements QueueSampler.Source {
    private static final int NAMED_MAX = 2;
    private static final long UNAVAILABLE = -1;

    private final NavigableMap<String, Long> visible = new TreeMap<>();
    private final SimpleMeterRegistry registry = new SimpleMeterRegistry();
    private final QueueMeters meters = new QueueMeters(registry);
    private long now;
    private final QueueSampler sampler = new QueueSampler(this, NAMED_MAX, () -> now);
    private CompletableFuture<Boolean> reply = CompletableFuture.completedFuture(true);
    private OptionalLong ageMillis = OptionalLong.of(0);
    private int samples;

    @Override
    public NavigableSet<String> groups() {
        return visible.navigableKeySet();
    }

    @Override
    public CompletionStage<Optional<QueueFigures>> sample(String group) {
        samples++;
        long count = Objects.requireNonNull(visible.get(group));
        var levels = new QueueFigures.Levels(count, 0, 0, 0, ageMillis, OptionalLong.of(0), 0, 0);
        var figures = new QueueFigures(levels, "", 0, 0, Collections.nCopies(QueueFigures.OUTCOMES.size(), 0L));
        return count == UNAVAILABLE
                ? CompletableFuture.failedFuture(new IllegalStateException())
                : reply.thenApply(done -> Optional.of(figures));
    }

    /** Returns the visible messages by label. */
    private Map<String, Long> scrape() {
        var _ = sampler.refresh();
        meters.update(sampler.report());
        return registry.find("millrace.queue.visible.messages").gauges().stream()
                .collect(Collectors.toMap(QueueSamplerTest::groupOf, gauge -> (long) gauge.value()));
    }

    private static String groupOf(Gauge gauge) {
        return Objects.requireNonNull(gauge.getId().getTag("group"));
    }

    @Test
    void groupsWithMessagesTakeTheSeriesOfIdleOnesButNotOfEachOther() {
        visible.putAll(Map.of("b", 0L, "c", 1L));
        assertThat(scrape()).isEqualTo(Map.of("b", 0L, "c", 1L));

        visible.putAll(Map.of("a", 0L, "d", 5L));
        assertThat(scrape()).isEqualTo(Map.of("c", 1L, "d", 5L, "_other", 0L));

        visible.putAll(Map.of("a", 7L, "b", 2L, "_other", 1L));
        assertThat(scrape()).isEqualTo(Map.of("c", 1L, "d", 5L, "_other", 10L));
    }

    @Test
    void seriesEndWhenTheirGroupLeavesEvenDuringARound() {
        visible.put("a", 1L);
        scrape();
        reply = new CompletableFuture<>();
        assertThat(scrape()).containsOnlyKeys("a");

        visible.clear();
        scrape();
        assertThat(registry.getMeters()).isEmpty();
        reply.complete(true);
        assertThat(scrape()).isEmpty();
    }

    @Test
    void groupThatCannotBeMeasuredHasNoSeries() {
        visible.putAll(Map.of("a", 1L, "b", 2L));
        scrape();
        visible.put("a", UNAVAILABLE);

        assertThat(scrape()).isEqualTo(Map.of("b", 2L));
    }

    @Test
    void unknownAgeHasNoSeries() {
        visible.put("a", 1L);
        scrape();
        assertThat(registry.find("millrace.queue.oldest.age.seconds").gauges()).hasSize(1);

        ageMillis = OptionalLong.empty();
        assertThat(scrape()).containsOnlyKeys("a");
        assertThat(registry.find("millrace.queue.oldest.age.seconds").gauges()).isEmpty();
    }

    @Test
    void groupGetsItsSeriesBackAfterAnOutage() {
        visible.putAll(Map.of("b", 1L, "c", 2L));
        scrape();
        visible.putAll(Map.of("a", 4L, "b", UNAVAILABLE));
        scrape();
        visible.put("b", 1L);

        assertThat(scrape()).isEqualTo(Map.of("b", 1L, "c", 2L, "_other", 4L));
    }

    @Test
    void sumOfTheOthersIsOmittedWhileOneOfThemCannotBeMeasured() {
        visible.putAll(Map.of("a", 1L, "b", 2L, "c", 3L, "d", UNAVAILABLE));

        assertThat(scrape()).isEqualTo(Map.of("a", 1L, "b", 2L));
    }

    @Test
    void oldSampleIsNotReportedDuringASlowRound() {
        visible.put("a", 0L);
        scrape();
        visible.put("a", 9L);
        reply = new CompletableFuture<>();
        now = 3_600_000;
        assertThat(scrape()).isEmpty();

        reply.complete(true);
        assertThat(scrape()).isEqualTo(Map.of("a", 9L));
    }

    @Test
    void scrapeSamplesABoundedNumberOfGroupsAndReachesAllInTurn() {
        int groups = 3 * QueueSampler.OTHERS_PER_ROUND;
        for (int i = 0; i < groups; i++) {
            visible.put("g" + i, 1L);
        }
        scrape();
        scrape();

        assertThat(scrape()).hasSize(NAMED_MAX + 1).containsEntry("_other", (long) groups - NAMED_MAX);
        assertThat(samples).isEqualTo(3 * (NAMED_MAX + QueueSampler.OTHERS_PER_ROUND));
    }

    @Test
    void frequentScrapesShareARoundAndLeaveAPauseAfterIt() {
        visible.put("a", 1L);
        reply = new CompletableFuture<>();
        scrape();
        scrape();
        now = 100;
        reply.complete(true);
        now = 1_099;
        scrape();
        assertThat(samples).isOne();

        now = 1_100;
        scrape();
        assertThat(samples).isEqualTo(2);
    }
}
