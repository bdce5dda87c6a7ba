package io.millrace.coordinator.route;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.StoredRouteRecord.Definition;
import io.millrace.coordinator.route.state.RouteStateMachine;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** A client of the route coordinator, on any broker. Its stages fail with an {@code ApiException}. Thread-safe. */
public final class RouteCoordinatorClient {

    private final CoordinatorClient<RouteCommand, RouteReply> coordinator;
    private final PartitionGateway gateway;

    public RouteCoordinatorClient(
            Supplier<ClusterMetadata> metadata, PartitionGateway gateway, ControllerClient controller) {
        this.coordinator =
                new CoordinatorClient<>(TopicName.ROUTES, RouteReply.parser(), metadata, gateway, controller);
        this.gateway = gateway;
    }

    /** Returns the current time on the clock that deadlines use. */
    public long nowMillis() {
        return gateway.nowMillis();
    }

    /** Creates a route that starts at the log start offsets, or else at the last stable offsets, of its source. */
    public CompletionStage<RouteReply.Summary> create(
            String name, Definition route, int sourcePartitions, boolean fromBeginning, long deadlineMillis) {
        if (sourcePartitions > RouteStateMachine.SOURCE_PARTITIONS_MAX) {
            return CompletableFuture.failedFuture(
                    new RequestError.PolicyViolation(RouteStateMachine.tooManyPartitions(sourcePartitions))
                            .asException());
        }
        PartitionRequest lookup = new PartitionRequest.Offsets(OptionalLong.empty(), ReadMode.LEADER);
        var create = CompletableFuture.completedFuture(
                RouteCommand.Create.newBuilder().setDefinition(route));
        for (int partition = 0; partition < sourcePartitions; partition++) {
            PartitionTarget source = new PartitionTarget(route.getSource(), route.getSourceId(), partition);
            create = create.thenCombine(
                    gateway.send(source, lookup, deadlineMillis).response(), (command, reply) -> {
                        PartitionReply.Offsets offsets = (PartitionReply.Offsets) reply;
                        return command.addStartOffsets(
                                fromBeginning ? offsets.logStartOffset() : offsets.lastStableOffset());
                    });
        }
        return create.thenCompose(
                it -> change(RouteCommand.newBuilder().setName(name).setCreate(it), deadlineMillis));
    }

    /** Sends a change at most once. A creation that was repeated after a deletion would reuse its write numbers. */
    public CompletionStage<RouteReply.Summary> change(RouteCommand.Builder command, long deadlineMillis) {
        return send(command, CommandKind.WRITE, deadlineMillis).thenApply(RouteReply::getChanged);
    }

    /** Returns a route with its partitions, or empty if it does not exist. */
    public CompletionStage<Optional<RouteReply.Summary>> describe(String name, long deadlineMillis) {
        if (TopicName.validationError(name).isPresent()) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        var command = RouteCommand.newBuilder().setName(name).setDescribe(RouteCommand.Describe.getDefaultInstance());
        return query(command, deadlineMillis).thenApply(found -> found.stream().findFirst());
    }

    /** Returns all routes, ordered by name. */
    public CompletionStage<List<RouteReply.Summary>> list(long deadlineMillis) {
        return query(RouteCommand.newBuilder().setListAll(RouteCommand.ListAll.getDefaultInstance()), deadlineMillis);
    }

    /** Does not create the internal topic. Without it, there are no routes. */
    private CompletionStage<List<RouteReply.Summary>> query(RouteCommand.Builder command, long deadlineMillis) {
        if (coordinator.topic().isEmpty()) {
            return CompletableFuture.completedFuture(List.of());
        }
        return send(command, CommandKind.READ, deadlineMillis)
                .thenApply(reply -> reply.getFound().getRoutesList());
    }

    private CompletionStage<RouteReply> send(RouteCommand.Builder command, CommandKind kind, long deadlineMillis) {
        return coordinator
                .ensureTopic(1, Math.max(1, deadlineMillis - nowMillis()))
                .thenCompose(topic -> coordinator.send(topic, 0, command.build(), kind, 0, deadlineMillis))
                .thenApply(reply -> {
                    if (reply.hasRejected()) {
                        throw CommonMessages.decode(reply.getRejected()).asException();
                    }
                    return reply;
                });
    }
}
