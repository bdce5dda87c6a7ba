package io.millrace.broker.listener.http;

import static io.millrace.broker.listener.http.HttpEndpoint.asyncJson;
import static io.millrace.broker.listener.http.HttpEndpoint.json;

import io.millrace.node.error.RequestError;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.inspection.Views;
import java.util.List;

/** The read-only endpoints about the cluster that have no RPC. */
final class ClusterEndpoints {
    private ClusterEndpoints() {}

    static List<HttpEndpoint> endpoints(InspectionApi api) {
        return List.of(
                asyncJson(
                        "/cluster/shards",
                        Views.Shards.class,
                        request -> api.shards(entityType -> true, request.caller())),
                asyncJson("/cluster/shards/{entityType}", Views.ShardRegion.class, request -> api.shards(
                                request.parameter(0)::equals, request.caller())
                        .thenApply(ClusterEndpoints::onlyRegion)),
                json("/api/v1/brokers", Views.Brokers.class, request -> api.brokers(request.caller())),
                asyncJson("/api/v1/status", Views.ClusterStatus.class, request -> api.status(request.caller())),
                json("/api/v1/history", Views.History.class, request -> api.history(request.caller())),
                json("/api/v1/disk", Views.Disk.class, request -> api.disk(request.caller())),
                asyncJson(
                        "/api/v1/controller", Views.ControllerPage.class, request -> api.controller(request.caller())),
                json("/api/v1/voters", Views.Voters.class, request -> api.voters(request.caller())),
                asyncJson("/api/v1/metadata", Views.MetadataPage.class, request -> api.metadataGroup(request.caller())),
                asyncJson("/api/v1/groups", Views.GroupList.class, request -> api.groups(request.caller())),
                asyncJson(
                        "/api/v1/groups/{group}",
                        Views.GroupPage.class,
                        request -> api.group(request.parameter(0), request.caller())),
                json("/api/v1/topics", Views.Topics.class, request -> api.topics(request.caller())),
                json(
                        "/api/v1/topics/{topic}",
                        Views.Topic.class,
                        request -> api.topic(request.parameter(0), request.caller())),
                asyncJson(
                        "/api/v1/topics/{topic}/disk",
                        Views.TopicDisk.class,
                        request -> api.diskOf(request.parameter(0), request.caller())),
                asyncJson(
                        "/api/v1/topics/{topic}/partitions/{partition}",
                        Views.PartitionPage.class,
                        request ->
                                api.partition(request.parameter(0), number(request.parameter(1)), request.caller())));
    }

    private static Views.ShardRegion onlyRegion(Views.Shards shards) {
        return shards.regions().stream()
                .findFirst()
                .orElseThrow(() -> new ErrorResponses.HttpException(
                        404, "NOT_FOUND", "no broker has this entity type; /cluster/shards lists them"));
    }

    private static int number(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new RequestError.InvalidRequest("partition", "must be a number, not '" + text + "'").asException();
        }
    }
}
