package io.millrace.broker.coordinator.route.state;

import io.millrace.broker.coordinator.runtime.Effect;
import io.millrace.broker.coordinator.transfer.model.WriteId;

/** The work that the route state machine requests. */
public sealed interface RouteEffect extends Effect {
    /** Work on one source partition, which ends with a {@link RouteCommand.StepEnded}. */
    record Step(Kind kind, RouteDefinition route, RouteRecord.Progress progress) implements RouteEffect {
        public enum Kind {
            /** Reads from the next offset, and selects the records to copy. */
            SCAN,
            /** Writes the pending records. */
            COPY,
            /** Looks up the end offset, so that a paused or failing route reports its lag. */
            MEASURE
        }

        public WriteId writeId() {
            return new WriteId("route/" + route.id() + "/" + progress.partition(), progress.writeNumber());
        }

        /** Differs from {@link #writeId}, because the target can be the dead-letter topic. */
        public WriteId deadLetterWriteId() {
            return new WriteId(writeId().writer() + "/dlq", progress.writeNumber());
        }

        public RouteCommand ended(StepResult result) {
            return new RouteCommand.StepEnded(route, progress.partition(), result);
        }
    }

    /** Adds committed outcomes to the metrics. */
    record Count(RouteCounts counts) implements RouteEffect {}
}
