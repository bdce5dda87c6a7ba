package io.millrace.coordinator.route.state;

import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.Stream;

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

        @Override
        public String tenant() {
            return route.owner().principalOr(route.source());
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

        @Override
        public Object retryKey() {
            return List.of(kind, writeId());
        }

        @Override
        public int recordCount() {
            return writesMessages() ? progress.pending().size() : 0;
        }

        @Override
        public boolean writesMessages() {
            return kind == Kind.COPY;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            long offset = offsets().get(index);
            String source = route.source() + "-" + progress.partition() + "@" + offset;
            String target = progress.rejections().containsKey(offset)
                    ? route.source() + TopicName.DEAD_LETTER_SUFFIX
                    : route.target();
            return new Description("route", route.name(), route.source(), source, target);
        }

        /** Returns the offsets by record index. Dead letters come first, because they can fail on their own. */
        public List<Long> offsets() {
            return Stream.concat(progress.rejections().keySet().stream(), progress.pending().stream())
                    .distinct()
                    .toList();
        }
    }

    /** Adds committed outcomes to the metrics. */
    record Count(RouteCounts counts) implements RouteEffect {}
}
