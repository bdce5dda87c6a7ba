package io.millrace.coordinator.route.state;

import java.util.List;
import java.util.Map;

/** The outcome of a {@link RouteEffect.Step}. An end offset is the last stable offset of the source partition. */
public sealed interface StepResult {
    /** @param selected the offsets below {@code nextOffset} that match; they include the rejections */
    record Scanned(
            List<Long> selected,
            Map<Long, String> rejections,
            long nextOffset,
            long endOffset,
            int targetPartitions,
            RouteCounts counts)
            implements StepResult {}

    record Copied(RouteCounts counts) implements StepResult {}

    record Measured(long endOffset) implements StepResult {}

    /** The owner lacks a right, so the step has done nothing. */
    record Denied(String reason) implements StepResult {}

    /** The step may have been performed in part, and must be repeated. */
    record Failed(String problem) implements StepResult {}
}
