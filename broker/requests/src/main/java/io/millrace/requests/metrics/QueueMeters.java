package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.ToDoubleFunction;

/** The series of each share group, which stay registered and read their latest sample. Not thread-safe. */
final class QueueMeters {
    /** What decides which series a group has. A figure that is unknown has none. */
    private record Shape(String deadLetterTopic, boolean hasAge, boolean hasOpenDeadLetters) {
        static Shape of(QueueFigures sample) {
            OptionalLong open = sample.levels().openDeadLetters();
            // A 0 would hide that the letters of this group wait in another topic.
            boolean lettersAreElsewhere = !sample.deadLetterTopic().isEmpty() && open.equals(OptionalLong.of(0));
            return new Shape(
                    sample.deadLetterTopic(),
                    sample.levels().oldestAgeMillis().isPresent(),
                    open.isPresent() && !lettersAreElsewhere);
        }
    }

    private final MeterRegistry registry;
    private final Map<String, Series> byGroup = new HashMap<>();

    QueueMeters(MeterRegistry registry) {
        this.registry = registry;
    }

    /** Replaces all values, and removes the series of the groups that the report does not name. */
    void update(QueueSampler.Report report) {
        Map<String, QueueFigures> samples = new HashMap<>(report.named());
        report.others().ifPresent(sum -> samples.put(TopicMeters.OTHER, new QueueFigures(sum, "", 0, 0, List.of())));
        byGroup.entrySet().removeIf(group -> {
            QueueFigures sample = samples.get(group.getKey());
            Series series = group.getValue();
            boolean isOutdated = sample == null || !Shape.of(sample).equals(Shape.of(series.sample));
            if (isOutdated) {
                series.meters.forEach(registry::remove);
            }
            return isOutdated;
        });
        samples.forEach((group, sample) -> {
            Series series = byGroup.computeIfAbsent(group, _ -> new Series(group, sample));
            series.sample = sample;
        });
    }

    private final class Series {
        private final List<Meter> meters = new ArrayList<>();
        private final Tags group;
        private QueueFigures sample;

        Series(String name, QueueFigures first) {
            this.group = Tags.of("group", name);
            this.sample = first;
            registerLevels(Shape.of(first));
            // The sum over a changing set of groups would not be a counter.
            if (!name.equals(TopicMeters.OTHER)) {
                registerCounters();
            }
            if (!first.deadLetterTopic().isEmpty()) {
                meters.add(Gauge.builder("millrace.queue.dead.letter.topic", () -> 1)
                        .description("Always 1. The label gives a share group's dead.letter.topic, if it has one.")
                        .tags(group.and("topic", first.deadLetterTopic()))
                        .register(registry));
            }
        }

        private void registerLevels(Shape shape) {
            gauge(
                    "millrace.queue.visible.messages",
                    "Messages of a share group that wait for a worker.",
                    QueueFigures.Levels::visible);
            gauge(
                    "millrace.queue.in.flight.messages",
                    "Messages of a share group that workers hold.",
                    QueueFigures.Levels::inFlight);
            gauge(
                    "millrace.queue.delayed.messages",
                    "Messages of a share group that wait for a retry or for their delivery time.",
                    QueueFigures.Levels::delayed);
            gauge(
                    "millrace.queue.blocked.messages",
                    "Visible messages that are known to wait for an earlier message with the same key.",
                    QueueFigures.Levels::blocked);
            if (shape.hasAge()) {
                gauge(
                        "millrace.queue.oldest.age.seconds",
                        "Age of the oldest unfinished message of a share group in the 16 partitions that are furthest"
                                + " behind, or 0.",
                        levels -> levels.oldestAgeMillis().orElseThrow() / 1000.0);
            }
            if (shape.hasOpenDeadLetters()) {
                gauge(
                        "millrace.queue.open.dead.letters",
                        "Dead letters of a share group in TOPIC.dlq that were neither redriven nor purged.",
                        levels -> levels.openDeadLetters().orElseThrow());
            }
            gauge(
                    "millrace.queue.workers",
                    "Workers of a share group, including those that poll.",
                    QueueFigures.Levels::workers);
            gauge(
                    "millrace.queue.paused",
                    "1 if an operator or the circuit breaker has paused a share group, otherwise 0.",
                    QueueFigures.Levels::paused);
        }

        private void registerCounters() {
            counter(
                    "millrace.queue.arrived.messages",
                    "Offsets that were written to the topics of a share group since their creation.",
                    group,
                    QueueFigures::arrived);
            counter(
                    "millrace.queue.dead.letters",
                    "Dead letters that a share group has written since its creation, including redriven and purged"
                            + " ones.",
                    group,
                    QueueFigures::deadLetters);
            for (int i = 0; i < QueueFigures.OUTCOMES.size(); i++) {
                int index = i;
                counter(
                        "millrace.queue.messages",
                        "Messages of a share group since this broker began to coordinate it. The outcome is delivered,"
                                + " acknowledged, retried or lost.",
                        group.and("outcome", QueueFigures.OUTCOMES.get(i).name().toLowerCase(Locale.ROOT)),
                        latest -> latest.outcomes().get(index));
            }
        }

        private void gauge(String name, String description, ToDoubleFunction<QueueFigures.Levels> value) {
            meters.add(Gauge.builder(name, this, series -> value.applyAsDouble(series.sample.levels()))
                    .description(description)
                    .tags(group)
                    .register(registry));
        }

        private void counter(String name, String description, Tags tags, ToDoubleFunction<QueueFigures> value) {
            meters.add(FunctionCounter.builder(name, this, series -> value.applyAsDouble(series.sample))
                    .description(description)
                    .tags(tags)
                    .register(registry));
        }
    }
}
