package io.millrace.benchmarks.cluster;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A driver's response, sent as one line of JSON on its standard output.
 *
 * @param problem why the task failed, or null if it succeeded
 * @param metrics the measured values
 */
record TaskResult(@Nullable String problem, Map<Metric, Double> metrics) {
    TaskResult {
        metrics = Map.copyOf(metrics);
    }

    static TaskResult failed(String problem) {
        return new TaskResult(problem, Map.of());
    }
}
