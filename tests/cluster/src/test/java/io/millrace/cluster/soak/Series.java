package io.millrace.cluster.soak;

import io.millrace.cluster.Percentiles;
import java.util.ArrayList;
import java.util.List;

/**
 * The samples of one quantity during a run, and the rule that decides whether it keeps growing. Not thread-safe.
 *
 * <p>The run has four quarters, of which the first is the warm-up. A quarter has <em>risen</em> if 75% of its
 * samples exceed the median of the quarter before it by more than the tolerance. A quantity keeps growing if both of
 * the last two quarters have risen. A single step, a spike and a sawtooth therefore pass.
 */
final class Series {
    static final int QUARTERS = 4;

    /** The part of the tolerance that is proportional to the level. */
    private static final double RELATIVE_TOLERANCE = 0.02;

    /** @param progress the elapsed part of the run, from 0 to 1 */
    record Sample(double progress, double value) {}

    private final List<Sample> samples = new ArrayList<>();

    static int quarterOf(double progress) {
        return Math.min(QUARTERS, 1 + (int) (progress * QUARTERS));
    }

    void add(double progress, double value) {
        samples.add(new Sample(progress, value));
    }

    List<Sample> samples() {
        return List.copyOf(samples);
    }

    /** Returns the median of a quarter from 1 to 4, or 0 if it has no samples. */
    double median(int quarter) {
        return percentile(quarter, 0.5);
    }

    /** @param tolerance the rise per quarter that counts as noise, in addition to 2% of the level */
    boolean keepsGrowing(double tolerance) {
        return hasRisen(3, tolerance) && hasRisen(4, tolerance);
    }

    private boolean hasRisen(int quarter, double tolerance) {
        return percentile(quarter, 0.25) > median(quarter - 1) * (1 + RELATIVE_TOLERANCE) + tolerance;
    }

    private double percentile(int quarter, double share) {
        List<Double> values = samples.stream()
                .filter(sample -> quarterOf(sample.progress()) == quarter)
                .map(Sample::value)
                .toList();
        return values.isEmpty() ? 0 : Percentiles.of(values, share);
    }
}
