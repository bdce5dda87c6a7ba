package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import java.util.List;

/**
 * A client that manages routes. A route copies the committed records that match a filter from one topic to another,
 * exactly once and in the order of each key. Thread-safe. The methods block, and throw a {@link MillraceException} on
 * failure, with UNKNOWN_ROUTE if the named route does not exist.
 */
public interface RouteAdmin {
    /**
     * Creates a route that starts at the current end of its source.
     *
     * @param name the route's name, which follows the rules for topic names
     * @param sourceTopic the topic to read
     * @param targetTopic the topic to write to, which must exist
     * @param filter a CEL expression, or an empty string for all records
     * @return the route
     * @throws MillraceException see {@link #create(String, String, String, String, boolean)}
     */
    default RouteDescription create(String name, String sourceTopic, String targetTopic, String filter) {
        return create(name, sourceTopic, targetTopic, filter, false);
    }

    /**
     * Creates a route. Nothing changes if a route has the same name, topics and filter.
     *
     * @param name the route's name, which follows the rules for topic names
     * @param sourceTopic the topic to read
     * @param targetTopic the topic to write to, which must exist
     * @param filter a CEL expression, or an empty string for all records
     * @param fromBeginning whether to copy the existing records too
     * @return the route
     * @throws MillraceException if the filter does not compile; UNKNOWN_TOPIC; ROUTE_ALREADY_EXISTS; POLICY_VIOLATION
     *     for a cycle or too many routes
     */
    RouteDescription create(String name, String sourceTopic, String targetTopic, String filter, boolean fromBeginning);

    /**
     * Lists the routes that the caller owns or whose topics it may describe.
     *
     * @return the routes ordered by name, without their partitions
     */
    List<RouteDescription> list();

    /**
     * Describes a route.
     *
     * @param name the route's name
     * @return the route with its partitions
     */
    RouteDescription describe(String name);

    /**
     * Pauses a route. Writes in flight still complete.
     *
     * @param name the route's name
     * @return the route
     */
    RouteDescription pause(String name);

    /**
     * Resumes a route at the offsets where it was paused.
     *
     * @param name the route's name
     * @return the route
     */
    RouteDescription resume(String name);

    /**
     * Resumes a route with the caller as its owner, so that the caller's rights and quotas apply to it.
     *
     * @param name the route's name
     * @return the route
     */
    RouteDescription takeOver(String name);

    /**
     * Deletes a route. Writes in flight may still complete.
     *
     * @param name the route's name
     */
    void delete(String name);
}
