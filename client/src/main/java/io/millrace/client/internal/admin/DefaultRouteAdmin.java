package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.RouteAdmin;
import io.millrace.client.admin.RouteDescription;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.v1.CreateRouteRequest;
import io.millrace.protocol.v1.ListRoutesRequest;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.RouteServiceGrpc;
import java.util.List;

/** The implementation of {@link RouteAdmin}. Idempotent requests are retried like reads. Thread-safe. */
public final class DefaultRouteAdmin implements RouteAdmin {
    private final RetryingCaller caller;

    public DefaultRouteAdmin(RetryingCaller caller) {
        this.caller = caller;
    }

    @Override
    public RouteDescription create(
            String name, String sourceTopic, String targetTopic, String filter, boolean fromBeginning) {
        CreateRouteRequest request = CreateRouteRequest.newBuilder()
                .setName(name)
                .setSourceTopic(sourceTopic)
                .setTargetTopic(targetTopic)
                .setFilter(filter)
                .setFromBeginning(fromBeginning)
                .build();
        return call(RouteServiceGrpc.getCreateRouteMethod(), request);
    }

    @Override
    public List<RouteDescription> list() {
        var response = caller.read(RouteServiceGrpc.getListRoutesMethod(), ListRoutesRequest.getDefaultInstance());
        return Futures.await(response).getRoutesList().stream()
                .map(DefaultRouteAdmin::description)
                .toList();
    }

    @Override
    public RouteDescription describe(String name) {
        return call(RouteServiceGrpc.getDescribeRouteMethod(), named(name));
    }

    @Override
    public RouteDescription pause(String name) {
        return call(RouteServiceGrpc.getPauseRouteMethod(), named(name));
    }

    @Override
    public RouteDescription resume(String name) {
        return call(RouteServiceGrpc.getResumeRouteMethod(), named(name));
    }

    @Override
    public RouteDescription takeOver(String name) {
        return call(
                RouteServiceGrpc.getResumeRouteMethod(),
                named(name).toBuilder().setTakeOwnership(true).build());
    }

    /** Not repeated after an unknown outcome, because it could delete a new route with the same name. */
    @Override
    public void delete(String name) {
        Futures.await(caller.change(RouteServiceGrpc.getDeleteRouteMethod(), named(name), false));
    }

    private <ReqT> RouteDescription call(MethodDescriptor<ReqT, Route> method, ReqT request) {
        return description(Futures.await(caller.read(method, request)));
    }

    private static RouteRequest named(String name) {
        return RouteRequest.newBuilder().setName(name).build();
    }

    private static RouteDescription description(Route route) {
        return new RouteDescription(
                route.getName(),
                route.getSourceTopic(),
                route.getTargetTopic(),
                route.getFilter(),
                route.getOwner(),
                switch (route.getState()) {
                    case RUNNING -> RouteDescription.State.RUNNING;
                    case PAUSED -> RouteDescription.State.PAUSED;
                    case FAILED -> RouteDescription.State.FAILED;
                    case STATE_UNSPECIFIED, UNRECOGNIZED -> RouteDescription.State.UNKNOWN;
                },
                route.getAccessDenied(),
                route.getLag(),
                route.getRoutedRecords(),
                route.getFilterFailures(),
                route.getRejectedRecords(),
                route.getExpiredRecords(),
                route.getError(),
                route.getPartitionsList().stream()
                        .map(source -> new RouteDescription.SourcePartition(
                                source.getPartition(), source.getOffset(), source.getLag()))
                        .toList());
    }
}
