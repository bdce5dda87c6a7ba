package io.millrace.coordinator.route.state;

import io.millrace.coordinator.format.StoredRouteRecord.Definition;
import io.millrace.coordinator.format.StoredRouteRecord.Progress;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/** The work that the route state machine requests. */
public sealed interface RouteEffect extends Effect {
    /** Work on one source partition, which ends with a {@link StepEnded}. */
    record Step(Kind kind, String name, Definition route, Progress progress, OffsetGaps gaps) implements RouteEffect {
        public enum Kind {
            /** Reads from the next offset, and selects the records to copy. */
            SCAN,
            /** Writes the pending records. */
            COPY,
            /** Looks up the end offset, so that a paused or failing route reports its lag. */
            MEASURE
        }

        @Override
        public String tenant() {
            return runAs().owner().principalOr(route.getSource());
        }

        /** Uses the id and not the name, because a route that is created again starts at the first number again. */
        public WriteId writeId() {
            return new WriteId("route/" + route.getId() + "/" + progress.getPartition(), progress.getWriteNumber());
        }

        /** Differs from {@link #writeId}, because the target can be the dead-letter topic. */
        public WriteId deadLetterWriteId() {
            return new WriteId(writeId().writer() + "/dlq", progress.getWriteNumber());
        }

        public RunAs runAs() {
            return RouteRecords.runAs(route);
        }

        @Override
        public Object retryKey() {
            return List.of(kind, writeId());
        }

        @Override
        public int recordCount() {
            return writesMessages() ? progress.getPendingDeltasCount() : 0;
        }

        @Override
        public boolean writesMessages() {
            return kind == Kind.COPY;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            long offset = offsets().get(index);
            String source = route.getSource() + "-" + progress.getPartition() + "@" + offset;
            String target = progress.getRejectionsMap().containsKey(offset)
                    ? route.getSource() + TopicName.DEAD_LETTER_SUFFIX
                    : route.getTarget();
            return new Description("route", name, route.getSource(), source, target);
        }

        /** Names the step in the log, where the text of the messages would take many lines. */
        @Override
        public String toString() {
            return kind + " of route " + name + ", partition " + progress.getPartition();
        }

        /** Returns the offsets by record index. Dead letters come first, because they can fail on their own. */
        public List<Long> offsets() {
            return Stream.concat(
                            progress.getRejectionsMap().keySet().stream().sorted(),
                            RouteRecords.pending(progress).stream())
                    .distinct()
                    .toList();
        }
    }

    /** The result of a step. Its route may have been paused, deleted or replaced while the step was in flight. */
    record StepEnded(Step step, StepResult result) implements Effect.Result {}

    /** Adds committed outcomes to the metrics. */
    record Count(RouteCounts counts) implements RouteEffect {}
}
