package io.millrace.broker.listener.http;

import java.util.List;

/**
 * The endpoints that change the cluster. Each is an administrative operation, under its name in {@link JsonActions}.
 */
final class ActionEndpoints {
    private ActionEndpoints() {}

    static List<HttpEndpoint> endpoints(ManagementBackend.Components components) {
        JsonActions actions = JsonActions.create(components.apis());
        return actions.names().stream()
                .map(name -> HttpEndpoint.post(
                        "/api/v1/actions/" + name, request -> actions.perform(name, request.body(), request.caller())
                                .thenApply(Json::ok)))
                .toList();
    }
}
