package io.millrace.broker.listener.http;

import akka.http.javadsl.model.HttpMethods;
import java.util.List;
import java.util.Set;

/**
 * The endpoints of the administrative operations, each under its name in {@link JsonActions}.
 */
final class ActionEndpoints {
    /** The actions that change nothing. */
    private static final Set<String> QUERIES = Set.of(
            "check-acl", "describe-topic", "get-dead-letter", "list-dead-letters", "list-offsets", "trace-message");

    private ActionEndpoints() {}

    static List<HttpEndpoint> endpoints(ManagementBackend.Components components) {
        JsonActions actions = JsonActions.create(components.apis());
        return actions.names().stream()
                .map(name -> new HttpEndpoint(
                        HttpMethods.POST,
                        "/api/v1/actions/" + name,
                        !QUERIES.contains(name),
                        request -> actions.perform(name, request.body(), request.caller())
                                .thenApply(Json::ok)))
                .toList();
    }
}
