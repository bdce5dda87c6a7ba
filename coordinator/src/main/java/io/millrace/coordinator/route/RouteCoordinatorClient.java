package io.millrace.coordinator.route;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.route.state.RouteCommand;
import io.millrace.coordinator.route.state.RouteDefinition;
import io.millrace.coordinator.route.state.RouteReply;
import io.millrace.coordinator.route.state.RouteStateMachine;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorJson;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.error.ApiError;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** A client of the route coordinator, on any broker. Its stages fail with an {@code ApiException}. Thread-safe. */
public final class RouteCoordinatorClient {
    static final CoordinatorJson<RouteCommand, RouteReply> MESSAGES =
            new CoordinatorJson<>(RouteCommand.class, RouteReply.class);

    private final CoordinatorClient<RouteCommand, RouteReply> coordinator;
    private final PartitionGateway gateway;

    public RouteCoordinatorClient(
            Supplier<ClusterMetadata> metadata, PartitionGateway gateway, ControllerClient controller) {
        this.coordinator = new CoordinatorClient<>(TopicName.ROUTES, MESSAGES, metadata, gateway, controller);
        this.gateway = gateway;
    }

    /** Returns the current time on the clock that deadlines use. */
    public long nowMillis() {
        return gateway.nowMillis();
    }

    /** Creates a route that starts at the log start offsets, or else at the last stable offsets, of its source. */
    public CompletionStage<RouteReply.Summary> create(
            RouteDefinition route, int sourcePartitions, boolean fromBeginning, long deadlineMillis) {
        if (sourcePartitions > RouteStateMachine.SOURCE_PARTITIONS_MAX) {
            return CompletableFuture.failedFuture(
                    new ApiError.PolicyViolation(RouteStateMachine.tooManyPartitions(sourcePartitions)).asException());
        }
        PartitionRequest lookup = new PartitionRequest.Offsets(OptionalLong.empty(), ReadMode.LEADER);
        CompletionStage<List<Long>> starts = CompletableFuture.completedFuture(new ArrayList<>());
        for (int partition = 0; partition < sourcePartitions; partition++) {
            PartitionTarget source = new PartitionTarget(route.source(), route.sourceId(), partition);
            starts = starts.thenCombine(
                    gateway.send(source, lookup, deadlineMillis).response(), (list, reply) -> {
                        PartitionReply.Offsets offsets = (PartitionReply.Offsets) reply;
                        list.add(fromBeginning ? offsets.logStartOffset() : offsets.lastStableOffset());
                        return list;
                    });
        }
        return starts.thenCompose(offsets -> change(new RouteCommand.Create(route, offsets), deadlineMillis));
    }

    /** Sends a change at most once. A creation that was repeated after a deletion would reuse its write numbers. */
    public CompletionStage<RouteReply.Summary> change(RouteCommand command, long deadlineMillis) {
        return send(command, CoordinatorClient.CommandKind.WRITE, deadlineMillis)
                .thenApply(reply -> {
                    throwIfRejected(reply);
                    return (RouteReply.Summary) reply;
                });
    }

    /** Returns a route with its partitions, or empty if it does not exist. */
    public CompletionStage<Optional<RouteReply.Summary>> describe(String name, long deadlineMillis) {
        if (coordinator.topic().isEmpty() || TopicName.validationError(name).isPresent()) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return send(new RouteCommand.Describe(name), CoordinatorClient.CommandKind.READ, deadlineMillis)
                .thenApply(reply -> {
                    if (reply instanceof RouteReply.Rejected rejected
                            && rejected.error() instanceof ApiError.UnknownRoute) {
                        return Optional.empty();
                    }
                    throwIfRejected(reply);
                    return Optional.of((RouteReply.Summary) reply);
                });
    }

    /** Returns all routes, ordered by name. */
    public CompletionStage<List<RouteReply.Summary>> list(long deadlineMillis) {
        if (coordinator.topic().isEmpty()) {
            return CompletableFuture.completedFuture(List.of());
        }
        return send(new RouteCommand.ListAll(), CoordinatorClient.CommandKind.READ, deadlineMillis)
                .thenApply(reply -> {
                    throwIfRejected(reply);
                    return ((RouteReply.Listed) reply).routes();
                });
    }

    private CompletionStage<RouteReply> send(
            RouteCommand command, CoordinatorClient.CommandKind kind, long deadlineMillis) {
        return coordinator
                .ensureTopic(1, Math.max(1, deadlineMillis - nowMillis()))
                .thenCompose(topic -> coordinator.send(topic, 0, command, kind, 0, deadlineMillis));
    }

    private static void throwIfRejected(RouteReply reply) {
        if (reply instanceof RouteReply.Rejected rejected) {
            throw rejected.error().asException();
        }
    }
}
