package io.millrace.benchmarks.cluster;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** All measurements, and the statistics derived from them. */
final class Results {
    private final List<Measurement> measurements = new ArrayList<>();

    void add(Measurement measurement) {
        measurements.add(measurement);
    }

    List<Measurement> all() {
        return List.copyOf(measurements);
    }

    Optional<Spread> spread(Scenario scenario, Metric metric, SystemUnderTest system) {
        return Spread.of(List.copyOf(byRepetition(scenario, metric, system).values()));
    }

    /**
     * Returns the ratio of one system to another. It is computed per repetition, so that slow drift of the machine
     * cancels out.
     */
    Optional<Spread> ratio(Scenario scenario, Metric metric, SystemUnderTest system, SystemUnderTest baseline) {
        Map<Integer, Double> divisors = byRepetition(scenario, metric, baseline);
        List<Double> ratios = new ArrayList<>();
        byRepetition(scenario, metric, system).forEach((repetition, value) -> {
            Double divisor = divisors.get(repetition);
            if (divisor != null && divisor != 0) {
                ratios.add(value / divisor);
            }
        });
        return Spread.of(ratios);
    }

    private SortedMap<Integer, Double> byRepetition(Scenario scenario, Metric metric, SystemUnderTest system) {
        SortedMap<Integer, Double> values = new TreeMap<>();
        for (Measurement measurement : measurements) {
            Double value = measurement.result().metrics().get(metric);
            if (measurement.scenario() == scenario && measurement.system() == system && value != null) {
                values.put(measurement.repetition(), value);
            }
        }
        return values;
    }
}
