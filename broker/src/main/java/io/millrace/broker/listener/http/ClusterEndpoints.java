package io.millrace.broker.listener.http;

import static io.millrace.broker.listener.http.HttpEndpoint.asyncJson;
import static io.millrace.broker.listener.http.HttpEndpoint.json;

import io.millrace.node.error.RequestError;
import io.millrace.requests.Apis;
import io.millrace.requests.admin.TopicSettingValue;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.inspection.Views;
import io.millrace.requests.request.RequestContext;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/** The read-only endpoints about the cluster that have no RPC. */
final class ClusterEndpoints {
    private ClusterEndpoints() {}

    static List<HttpEndpoint> endpoints(Apis apis) {
        InspectionApi api = apis.inspection();
        return List.of(
                asyncJson(
                        "/cluster/shards",
                        Views.Shards.class,
                        request -> api.shards(entityType -> true, request.caller())),
                asyncJson("/cluster/shards/{entityType}", Views.ShardRegion.class, request -> api.shards(
                                request.parameter(0)::equals, request.caller())
                        .thenApply(ClusterEndpoints::onlyRegion)),
                json("/api/v1/brokers", Views.Brokers.class, request -> api.brokers(request.caller())),
                asyncJson(
                        "/api/v1/brokers/{broker}/disk",
                        Views.BrokerDisk.class,
                        request -> fromBroker(request, api::brokerDisk)),
                asyncJson(
                        "/api/v1/brokers/{broker}/topics",
                        Views.BrokerTopics.class,
                        request -> api.brokerTopics(number("broker", request.parameter(0)), request.caller())),
                asyncJson(
                        "/api/v1/brokers/{broker}/configuration",
                        Views.Configuration.class,
                        request -> fromBroker(request, api::brokerConfiguration)),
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
                json(
                        "/api/v1/topics/{topic}/settings",
                        Views.EffectiveSettings.class,
                        request -> toView(apis.admin().describeTopicSettings(request.parameter(0), request.caller()))),
                asyncJson(
                        "/api/v1/topics/{topic}/disk",
                        Views.TopicDisk.class,
                        request -> api.diskOf(request.parameter(0), request.caller())),
                asyncJson(
                        "/api/v1/topics/{topic}/partitions/{partition}",
                        Views.PartitionPage.class,
                        request -> api.partition(
                                request.parameter(0), number("partition", request.parameter(1)), request.caller())));
    }

    private static <T> CompletionStage<T> fromBroker(
            HttpEndpoint.Request request, BiFunction<Integer, RequestContext, CompletionStage<Optional<T>>> query) {
        int broker = number("broker", request.parameter(0));
        String problem = "broker " + broker + " did not respond; check that it is running, with release 3.0.0 or later";
        return query.apply(broker, request.caller())
                .thenApply(response -> response.orElseThrow(
                        () -> new ErrorResponses.HttpException(503, "BROKER_UNREACHABLE", problem)));
    }

    private static Views.EffectiveSettings toView(List<TopicSettingValue> settings) {
        return new Views.EffectiveSettings(settings.stream()
                .sorted(Comparator.comparing(TopicSettingValue::name))
                .map(one -> new Views.EffectiveSetting(
                        one.name(),
                        one.value(),
                        Optional.ofNullable(one.defaultValue()),
                        one.isOverridden(),
                        one.definition().description()))
                .toList());
    }

    private static Views.ShardRegion onlyRegion(Views.Shards shards) {
        return shards.regions().stream()
                .findFirst()
                .orElseThrow(() -> new ErrorResponses.HttpException(
                        404, "NOT_FOUND", "no broker has this entity type; /cluster/shards lists them"));
    }

    private static int number(String name, String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new RequestError.InvalidRequest(name, "must be a number, not '" + text + "'").asException();
        }
    }
}
