package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.Configured;
import io.millrace.cluster.combined.model.Event.Described;
import io.millrace.cluster.combined.model.Event.Write;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The settings of each topic over time. A topic's own setting overrides the cluster's default. */
final class ExpectedSettings {
    /** How long a broker that was cut off may still apply a setting that has been changed. */
    private static final long STALE_MICROS = 15_000_000;

    /** A period in which a topic may have had these effective settings. */
    private record Period(long from, long until, Map<String, String> settings) {}

    private final View view;
    private final List<Timed<Configured>> changes;
    private final Map<String, List<Period>> periods = new HashMap<>();

    ExpectedSettings(View view) {
        this.view = view;
        this.changes = view.all(Configured.class);
    }

    private List<Period> periodsOf(String topic) {
        return periods.computeIfAbsent(topic, absent -> {
            List<Period> result = new ArrayList<>();
            for (int i = 0; i < changes.size(); i++) {
                Map<String, String> effective = new HashMap<>();
                for (String source : List.of(Event.DEFAULTS, topic)) {
                    lastChange(source, changes.get(i).at()).ifPresent(change -> effective.putAll(change.settings()));
                }
                long until = i + 1 < changes.size() ? changes.get(i + 1).at() + STALE_MICROS : Long.MAX_VALUE;
                if (lastChange(topic, changes.get(i).at()).isPresent()) {
                    result.add(new Period(changes.get(i).event().since(), until, effective));
                }
            }
            // Wrong settings are reported once, and not again for each record that they remove.
            view.all(Described.class).stream()
                    .filter(timed -> timed.event().topic().equals(topic)
                            && mismatchOf(timed).isPresent())
                    .forEach(timed -> result.add(
                            new Period(0, Long.MAX_VALUE, timed.event().settings())));
            return result;
        });
    }

    private Optional<Configured> lastChange(String topic, long at) {
        return changes.stream()
                .filter(change -> change.at() <= at && change.event().topic().equals(topic))
                .map(Timed::event)
                .reduce((earlier, later) -> later);
    }

    /** Returns the value that a setting has after the last change, if the topic or the cluster sets it. */
    Optional<String> current(String topic, String setting) {
        return Stream.of(topic, Event.DEFAULTS)
                .flatMap(source -> lastChange(source, Long.MAX_VALUE).stream())
                .flatMap(change -> Stream.ofNullable(change.settings().get(setting)))
                .findFirst();
    }

    boolean hasEverHad(String topic, String setting, String value) {
        return periodsOf(topic).stream()
                .anyMatch(period -> period.settings().getOrDefault(setting, "").contains(value));
    }

    /** Returns whether a record has been older than the limit in a setting, at some moment up to a time. */
    boolean hasOutlived(Write write, String topic, String setting, long at) {
        for (Period period : periodsOf(topic)) {
            String limitMillis = period.settings().get(setting);
            if (limitMillis != null
                    && period.from() <= at
                    && Math.min(at, period.until()) / 1_000 - write.timestampMillis() >= Long.parseLong(limitMillis)) {
                return true;
            }
        }
        return false;
    }

    private Map<String, String> inheritedBy(Configured topic, long at) {
        Map<String, String> inherited = new TreeMap<>(
                lastChange(Event.DEFAULTS, at).map(Configured::settings).orElse(Map.of()));
        inherited.keySet().removeAll(topic.settings().keySet());
        return inherited;
    }

    private Optional<String> mismatchOf(Timed<Described> timed) {
        return lastChange(timed.event().topic(), timed.at())
                .map(change -> new Described(
                        change.topic(), change.settings(), inheritedBy(change, timed.at()), change.partitions()))
                .filter(expected -> !expected.equals(timed.event()))
                .map(expected -> "expected " + expected + ", but got " + timed.event());
    }

    /** Returns the effective values of the settings that the operator has used for a topic. */
    private Map<String, String> valuesOf(Described topic) {
        Map<String, String> values = new HashMap<>(topic.inherited());
        values.putAll(topic.settings());
        values.keySet()
                .removeIf(name -> periodsOf(topic.topic()).stream()
                        .noneMatch(
                                period -> period.from() > 0 && period.settings().containsKey(name)));
        return values;
    }

    /**
     * Compares the descriptions around the last switch, and each topic's last description with the change before it.
     */
    void check() {
        Map<String, Timed<Described>> previous = new HashMap<>();
        for (Timed<Described> timed : view.all(Described.class)) {
            Timed<Described> before = previous.put(timed.event().topic(), timed);
            if (before != null
                    && before.at() < view.startedAt
                    && timed.at() > view.startedAt
                    && !view.isRecreatedAfter(timed.event().topic(), before.at())
                    && !valuesOf(timed.event())
                            .entrySet()
                            .containsAll(valuesOf(before.event()).entrySet())) {
                view.broken(Rule.SETTINGS_KEPT, before.event() + " has become " + timed.event());
            }
        }
        Map<String, Timed<Described>> last = new TreeMap<>();
        view.current(Described.class).forEach(timed -> last.put(timed.event().topic(), timed));
        last.values().forEach(timed -> mismatchOf(timed).ifPresent(text -> view.broken(Rule.SETTINGS, text)));
    }
}
