package io.millrace.coordinator.route.state;

import io.millrace.node.capacity.Owner;
import io.millrace.node.security.RunAs;

/**
 * What a route copies.
 *
 * @param id a random value that distinguishes the route from a deleted one with the same name
 * @param runAs the principal that created the route, or that last took it over
 */
public record RouteDefinition(
        String name,
        String id,
        String source,
        long sourceId,
        String target,
        long targetId,
        String filter,
        RunAs runAs) {
    public Owner owner() {
        return runAs.owner();
    }

    RouteDefinition withRunAs(RunAs other) {
        return new RouteDefinition(name, id, source, sourceId, target, targetId, filter, other);
    }

    boolean copiesSameRecordsAs(RouteDefinition other) {
        return sourceId == other.sourceId && targetId == other.targetId && filter.equals(other.filter);
    }
}
