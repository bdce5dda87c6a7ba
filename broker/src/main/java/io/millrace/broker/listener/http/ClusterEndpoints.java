package io.millrace.broker.listener.http;

import io.millrace.api.admin.ClusterAdminApi;
import io.millrace.api.inspection.InspectionApi;
import io.millrace.node.error.ApiError;
import java.util.List;

/** The read-only endpoints about the cluster. */
final class ClusterEndpoints {
    private ClusterEndpoints() {}

    static List<HttpEndpoint> endpoints(InspectionApi api, ClusterAdminApi admin) {
        return List.of(
                HttpEndpoint.json("/api/v1/brokers", request -> api.brokers(request.caller())),
                HttpEndpoint.asyncJson("/api/v1/status", request -> api.status(request.caller())),
                HttpEndpoint.json("/api/v1/disk", request -> api.disk(request.caller())),
                HttpEndpoint.asyncJson("/api/v1/controller", request -> api.controller(request.caller())),
                HttpEndpoint.asyncJson("/api/v1/features", request -> admin.describeFeatures(request.caller())
                        .thenApply(ProtoJson::fields)),
                HttpEndpoint.json("/api/v1/voters", request -> api.voters(request.caller())),
                HttpEndpoint.asyncJson("/api/v1/metadata", request -> api.metadataGroup(request.caller())),
                HttpEndpoint.asyncJson("/api/v1/groups", request -> api.groups(request.caller())),
                HttpEndpoint.asyncJson(
                        "/api/v1/groups/{group}", request -> api.group(request.parameter(0), request.caller())),
                HttpEndpoint.json("/api/v1/topics", request -> api.topics(request.caller())),
                HttpEndpoint.json(
                        "/api/v1/topics/{topic}", request -> api.topic(request.parameter(0), request.caller())),
                HttpEndpoint.asyncJson(
                        "/api/v1/topics/{topic}/disk", request -> api.diskOf(request.parameter(0), request.caller())),
                HttpEndpoint.asyncJson(
                        "/api/v1/topics/{topic}/partitions/{partition}",
                        request ->
                                api.partition(request.parameter(0), number(request.parameter(1)), request.caller())));
    }

    private static int number(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new ApiError.InvalidRequest("partition", "must be a number, not '" + text + "'").asException();
        }
    }
}
