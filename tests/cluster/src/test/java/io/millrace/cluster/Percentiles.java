package io.millrace.cluster;

import java.util.Collection;

/** Percentiles by the nearest-rank method. */
public final class Percentiles {
    private Percentiles() {}

    /**
     * Returns a percentile of at least one value.
     *
     * @param share above 0, and at most 1
     */
    public static double of(Collection<Double> values, double share) {
        double[] sorted =
                values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
        return sorted[(int) Math.ceil(share * sorted.length) - 1];
    }
}
