package io.millrace.coordinator.route.state;

import io.millrace.node.security.RunAs;
import java.util.List;

/** A command for the route coordinator. A command with the id of a deleted route does not affect its successor. */
public sealed interface RouteCommand {
    /**
     * @param startOffsets the first offset to read, by source partition
     * @param imported whether a super user restores the route, which may exceed its owner's fair share
     */
    record Create(RouteDefinition route, List<Long> startOffsets, boolean paused, boolean imported)
            implements RouteCommand {
        public Create(RouteDefinition route, List<Long> startOffsets) {
            this(route, startOffsets, false, false);
        }
    }

    record Describe(String name) implements RouteCommand {}

    record ListAll() implements RouteCommand {}

    record SetPaused(String name, String id, boolean paused) implements RouteCommand {}

    /** Resumes a route with a new owner. */
    record TakeOver(String name, String id, RunAs runAs) implements RouteCommand {}

    record Delete(String name, String id) implements RouteCommand {}

    /** The result of a {@link RouteEffect.Step}. It never leaves the coordinator's broker. */
    record StepEnded(RouteDefinition route, int partition, StepResult result) implements RouteCommand {}
}
