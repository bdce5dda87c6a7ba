package io.millrace.broker.api.request;

import io.millrace.broker.error.ApiError;
import io.millrace.broker.security.Authorizer;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The operations' access to the {@link Authorizer}. An operation checks access before it looks anything up, so that a
 * denial does not reveal whether a resource exists. Thread-safe.
 */
public final class AccessControl {
    private final Authorizer authorizer;

    public AccessControl(Authorizer authorizer) {
        this.authorizer = authorizer;
    }

    /** Returns whether the caller may perform the operation. Listings use this to omit entries. */
    public boolean allows(RequestContext caller, Operation operation, Resource resource) {
        return authorizer.allows(caller.principal(), caller.connection().remoteAddress(), operation, resource);
    }

    /**
     * Checks that the caller may perform the operation.
     *
     * @throws ApiException NOT_AUTHORIZED if it may not
     */
    public void require(RequestContext caller, Operation operation, Resource resource) {
        if (!allows(caller, operation, resource)) {
            throw denial(operation, resource).asException();
        }
    }

    /** Returns the denial for each of these topics that has one. Each distinct name is checked once. */
    public Map<String, ApiError> deniedTopics(RequestContext caller, Operation operation, Stream<String> topics) {
        Map<String, ApiError> denied = new LinkedHashMap<>();
        topics.distinct().forEach(topic -> {
            Resource resource = Resource.topic(topic);
            if (!allows(caller, operation, resource)) {
                denied.put(topic, denial(operation, resource));
            }
        });
        return denied;
    }

    /**
     * Checks that the caller may perform the operation on all of these topics.
     *
     * @throws ApiException NOT_AUTHORIZED if it may not
     */
    public void requireTopics(RequestContext caller, Operation operation, Stream<String> topics) {
        topics.distinct().forEach(topic -> require(caller, operation, Resource.topic(topic)));
    }

    /** Returns the error for a denied operation. */
    public static ApiError denial(Operation operation, Resource resource) {
        return new ApiError.NotAuthorized(operation.name(), resource.type().name(), resource.name());
    }
}
