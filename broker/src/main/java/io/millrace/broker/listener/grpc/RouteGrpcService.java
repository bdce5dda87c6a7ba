package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.CreateRouteRequest;
import io.millrace.protocol.v1.ListRoutesRequest;
import io.millrace.protocol.v1.ListRoutesResponse;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.RouteServicePowerApi;
import io.millrace.requests.route.RouteApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link RouteApi}. */
final class RouteGrpcService implements RouteServicePowerApi {
    private final RouteApi api;

    RouteGrpcService(RouteApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<Route> createRoute(CreateRouteRequest request, Metadata metadata) {
        return api.createRoute(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListRoutesResponse> listRoutes(ListRoutesRequest request, Metadata metadata) {
        return api.listRoutes(CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<Route> describeRoute(RouteRequest request, Metadata metadata) {
        return api.describeRoute(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<Route> pauseRoute(RouteRequest request, Metadata metadata) {
        return api.pauseRoute(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<Route> resumeRoute(RouteRequest request, Metadata metadata) {
        return api.resumeRoute(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<Route> deleteRoute(RouteRequest request, Metadata metadata) {
        return api.deleteRoute(request, CallContexts.of(metadata));
    }
}
