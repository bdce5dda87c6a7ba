package io.millrace.requests.standby;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.requests.route.RouteApi;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The copy of routes. */
record RouteTransfer(RouteApi routes) implements ItemTransfer {

    @Override
    public StateItem.Kind kind() {
        return StateItem.Kind.ROUTE;
    }

    @Override
    public CompletionStage<StateItem> read(FencedCalls calls, StateItem request) {
        return find(calls, request)
                .thenApply(found -> found.map(RouteTransfer::itemOf).orElse(StateItem.getDefaultInstance()));
    }

    @Override
    public CompletionStage<?> write(FencedCalls calls, StateItem request) {
        StateEntry entry = ItemTransfer.entryOf(request);
        if (entry.hasRoute()) {
            return routes.creationOf(entry.getRoute().toBuilder()
                            .setName(request.getName())
                            .build())
                    .thenCompose(
                            it -> send(calls, request, RouteCommand.newBuilder().setCreate(it.setReplaces(true))));
        }
        var deletion = RouteCommand.newBuilder().setDelete(RouteCommand.Delete.getDefaultInstance());
        return find(calls, request)
                .thenCompose(found -> found.isEmpty()
                        ? completedFuture(RouteReply.getDefaultInstance())
                        : send(
                                calls,
                                request,
                                deletion.setId(found.get().getDefinition().getId())));
    }

    private static CompletionStage<Optional<RouteReply.Summary>> find(FencedCalls calls, StateItem request) {
        return send(calls, request, RouteCommand.newBuilder().setDescribe(RouteCommand.Describe.getDefaultInstance()))
                .thenApply(reply -> reply.getFound().getRoutesList().stream().findFirst());
    }

    /** Keeps only what an import stores, so that a route equals its copy. */
    private static StateItem itemOf(RouteReply.Summary summary) {
        Route status = summary.getStatus();
        Route.Builder route = RouteApi.toProto(summary.toBuilder().clearStatus().build()).toBuilder();
        route.setName(status.getName()).setState(status.getAccessDenied() ? Route.State.RUNNING : status.getState());
        status.getPartitionsList()
                .forEach(it -> route.addPartitions(it.toBuilder().clearLag()));
        return ItemTransfer.itemOf(StateEntry.newBuilder().setRoute(route));
    }

    private static CompletionStage<RouteReply> send(
            FencedCalls calls, StateItem request, RouteCommand.Builder command) {
        return calls.send(
                request.getName(), command.setName(request.getName()), RouteReply.parser(), RouteReply::getRejected);
    }
}
