package io.millrace.benchmarks.report;

import java.util.List;
import java.util.Optional;

/** The median and range of some values. */
record Spread(double median, double min, double max, int count) {
    /** Returns the summary of the values, or empty if there are none. */
    static Optional<Spread> of(List<Double> values) {
        if (values.isEmpty()) {
            return Optional.empty();
        }
        List<Double> sorted = values.stream().sorted().toList();
        int last = sorted.size() - 1;
        double median = (sorted.get(last / 2) + sorted.get((last + 1) / 2)) / 2;
        return Optional.of(new Spread(median, sorted.get(0), sorted.get(last), sorted.size()));
    }
}
