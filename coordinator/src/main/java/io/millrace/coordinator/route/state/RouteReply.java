package io.millrace.coordinator.route.state;

import io.millrace.node.error.ApiError;
import java.util.List;

/** A reply of the route coordinator. */
public sealed interface RouteReply {
    /** @param partitions empty except in the reply to {@link RouteCommand.Describe} */
    record Summary(
            RouteDefinition route,
            boolean paused,
            boolean denied,
            boolean failed,
            String error,
            long lag,
            RouteCounts counts,
            List<PartitionLag> partitions)
            implements RouteReply {}

    record PartitionLag(int partition, long offset, long lag) {}

    record Listed(List<Summary> routes) implements RouteReply {}

    record Rejected(ApiError error) implements RouteReply {}
}
