package io.millrace.broker.management;

import io.millrace.broker.grpc.JsonActions;
import java.util.List;

/**
 * The endpoints that change the cluster. Each is an administrative gRPC call, under its name in {@link JsonActions}.
 */
final class Changes {
    private Changes() {}

    static List<Endpoint> endpoints(ManagementBackend.Parts parts) {
        JsonActions actions = parts.actions();
        return actions.names().stream()
                .map(name -> Endpoint.post("/api/v1/actions/" + name, asked -> actions.perform(name, asked.body())
                        .thenApply(Json::ok)))
                .toList();
    }
}
