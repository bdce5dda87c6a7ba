package io.millrace.broker.listener.http;

import io.millrace.api.route.RouteApi;
import io.millrace.protocol.v1.RouteRequest;
import java.util.List;

/** The read-only endpoints about routes between topics. The changes are in {@link JsonActions}. */
final class RouteEndpoints {
    private RouteEndpoints() {}

    static List<HttpEndpoint> endpoints(RouteApi api) {
        return List.of(
                HttpEndpoint.asyncJson("/api/v1/routes", request -> api.listRoutes(request.caller())
                        .thenApply(ProtoJson::fields)),
                HttpEndpoint.asyncJson("/api/v1/routes/{route}", request -> api.describeRoute(
                                RouteRequest.newBuilder()
                                        .setName(request.parameter(0))
                                        .build(),
                                request.caller())
                        .thenApply(ProtoJson::fields)));
    }
}
