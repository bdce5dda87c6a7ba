package io.millrace.broker.coordinator.route.state;

import java.util.List;

/** A command for the route coordinator. A command with the id of a deleted route does not affect its successor. */
public sealed interface RouteCommand {
    /** @param startOffsets the first offset to read, by source partition */
    record Create(RouteDefinition route, List<Long> startOffsets, boolean paused) implements RouteCommand {
        public Create(RouteDefinition route, List<Long> startOffsets) {
            this(route, startOffsets, false);
        }
    }

    record Describe(String name) implements RouteCommand {}

    record ListAll() implements RouteCommand {}

    record SetPaused(String name, String id, boolean paused) implements RouteCommand {}

    record Delete(String name, String id) implements RouteCommand {}

    /** The result of a {@link RouteEffect.Step}. It never leaves the coordinator's broker. */
    record StepEnded(RouteDefinition route, int partition, StepResult result) implements RouteCommand {}
}
