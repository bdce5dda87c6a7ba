package io.millrace.broker.coordinator.route.state;

/**
 * What a route copies.
 *
 * @param id a random value that distinguishes the route from a deleted one with the same name
 */
public record RouteDefinition(
        String name, String id, String source, long sourceId, String target, long targetId, String filter) {
    boolean copiesSameRecordsAs(RouteDefinition other) {
        return sourceId == other.sourceId && targetId == other.targetId && filter.equals(other.filter);
    }
}
