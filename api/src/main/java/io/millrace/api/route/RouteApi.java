package io.millrace.api.route;

import io.millrace.api.metadata.TopicLookup;
import io.millrace.api.request.AccessControl;
import io.millrace.api.request.RequestContext;
import io.millrace.api.request.RequestTimeouts;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.route.RouteCoordinatorClient;
import io.millrace.coordinator.route.state.RouteCommand;
import io.millrace.coordinator.route.state.RouteDefinition;
import io.millrace.coordinator.route.state.RouteReply;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.security.RunAs;
import io.millrace.partition.net.ClientText;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CreateRouteRequest;
import io.millrace.protocol.v1.ImportStateResponse;
import io.millrace.protocol.v1.ListRoutesResponse;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.RoutePartition;
import io.millrace.protocol.v1.RouteRequest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The operations of {@code routes.proto}, which lists their errors. Thread-safe.
 *
 * <p>A route has no ACLs of its own. A change needs the rights to copy the records by hand: READ on the source and
 * WRITE on the target. Its owner can always see, pause, resume and delete it, because its steps check these rights too.
 */
public final class RouteApi {
    private final AccessControl access;
    private final TopicLookup topics;
    private final RouteCoordinatorClient coordinator;
    private final RequestTimeouts timeouts;
    private final Executor executor;

    /** @param executor compiles filters */
    public RouteApi(
            AccessControl access,
            TopicLookup topics,
            RouteCoordinatorClient coordinator,
            RequestTimeouts timeouts,
            Executor executor) {
        this.access = access;
        this.topics = topics;
        this.coordinator = coordinator;
        this.timeouts = timeouts;
        this.executor = executor;
    }

    public CompletionStage<Route> createRoute(CreateRouteRequest request, RequestContext caller) {
        Resource target = Resource.topic(request.getTargetTopic());
        access.require(caller, Operation.READ, Resource.topic(request.getSourceTopic()));
        access.require(caller, Operation.WRITE, target);
        return access.audited(
                        caller,
                        target,
                        "create-route",
                        Map.of("route", request.getName(), "source", request.getSourceTopic()),
                        () -> create(request, access.runAs(caller), deadline(caller)))
                .thenApply(RouteApi::toProto);
    }

    /** Implements {@code BackupService.ImportRoute}. */
    public CompletionStage<ImportStateResponse> importRoute(Route route, RequestContext caller) {
        return access.asSuperUser(caller, "import-route", Map.of("route", route.getName()), () -> {
            TopicMetadata source = userTopic("source_topic", route.getSourceTopic());
            List<Long> offsets = new ArrayList<>(Collections.nCopies(source.partitionCount(), 0L));
            for (RoutePartition start : route.getPartitionsList()) {
                offsets.set(topics.partition(source, start.getPartition()).partition(), Math.max(0, start.getOffset()));
            }
            CreateRouteRequest request = CreateRouteRequest.newBuilder()
                    .setName(route.getName())
                    .setSourceTopic(route.getSourceTopic())
                    .setTargetTopic(route.getTargetTopic())
                    .setFilter(route.getFilter())
                    .build();
            boolean paused = route.getState() == Route.State.PAUSED && !route.getAccessDenied();
            return define(request, ownerOf(route))
                    .thenCompose(it ->
                            coordinator.change(new RouteCommand.Create(it, offsets, paused, true), deadline(caller)))
                    .thenApply(created -> ImportStateResponse.getDefaultInstance());
        });
    }

    private CompletionStage<RouteReply.Summary> create(CreateRouteRequest request, RunAs runAs, long deadline) {
        int lengthMax = TopicName.LENGTH_MAX - TopicName.DEAD_LETTER_SUFFIX.length();
        if (request.getSourceTopic().length() > lengthMax) {
            String problem = "must have at most " + lengthMax + " characters, so that it can have a dead-letter topic";
            throw new ApiError.InvalidRequest("source_topic", problem).asException();
        }
        return define(request, runAs)
                .thenCompose(route -> coordinator.create(
                        route, topics.topic(route.source()).partitionCount(), request.getFromBeginning(), deadline));
    }

    private CompletionStage<RouteDefinition> define(CreateRouteRequest request, RunAs runAs) {
        Optional<String> problem = TopicName.validationError(request.getName());
        if (problem.isPresent()) {
            throw new ApiError.InvalidRequest("name", problem.get()).asException();
        }
        TopicMetadata source = userTopic("source_topic", request.getSourceTopic());
        TopicMetadata target = userTopic("target_topic", request.getTargetTopic());
        RouteDefinition route = new RouteDefinition(
                request.getName(),
                UUID.randomUUID().toString(),
                source.name(),
                source.id(),
                target.name(),
                target.id(),
                request.getFilter(),
                runAs);
        return CompletableFuture.supplyAsync(() -> RecordFilter.compile(route.filter()), executor)
                .thenApply(valid -> route);
    }

    private RunAs ownerOf(Route saved) {
        if (saved.getOwner().isEmpty()) {
            return RunAs.NONE;
        } else if (!saved.getOwner().startsWith(Principal.USER + ":")) {
            throw new ApiError.InvalidRequest("owner", "must have the form User:NAME").asException();
        }
        Principal owner = Principal.user(saved.getOwner().substring(Principal.USER.length() + 1));
        return new RunAs(
                Owner.of(owner, access.authorizer().isSuperUser(owner)),
                saved.getOwnerHost(),
                saved.getOwnerMechanism());
    }

    private static boolean owns(RequestContext caller, RouteDefinition route) {
        caller.session().checkValid();
        return route.owner().principal().equals(caller.principal().toString());
    }

    private TopicMetadata userTopic(String field, String name) {
        if (TopicName.isInternal(name)) {
            throw new ApiError.InvalidRequest(field, "a route cannot use an internal topic").asException();
        }
        return topics.topic(name);
    }

    public CompletionStage<ListRoutesResponse> listRoutes(RequestContext caller) {
        return coordinator.list(deadline(caller)).thenApply(routes -> ListRoutesResponse.newBuilder()
                .addAllRoutes(routes.stream()
                        .filter(it -> owns(caller, it.route())
                                || Stream.of(it.route().source(), it.route().target())
                                        .allMatch(access.visibleTopics(caller)))
                        .map(RouteApi::toProto)
                        .toList())
                .build());
    }

    public CompletionStage<Route> describeRoute(RouteRequest request, RequestContext caller) {
        return find(request.getName(), caller, Operation.DESCRIBE, Operation.DESCRIBE, deadline(caller))
                .thenApply(RouteApi::toProto);
    }

    public CompletionStage<Route> pauseRoute(RouteRequest request, RequestContext caller) {
        return change(request, caller, "pause-route", it -> new RouteCommand.SetPaused(it.name(), it.id(), true));
    }

    public CompletionStage<Route> resumeRoute(RouteRequest request, RequestContext caller) {
        if (request.getTakeOwnership()) {
            RunAs runAs = access.runAs(caller);
            return change(
                    request, caller, "take-over-route", it -> new RouteCommand.TakeOver(it.name(), it.id(), runAs));
        }
        return change(request, caller, "resume-route", it -> new RouteCommand.SetPaused(it.name(), it.id(), false));
    }

    public CompletionStage<Route> deleteRoute(RouteRequest request, RequestContext caller) {
        return change(request, caller, "delete-route", it -> new RouteCommand.Delete(it.name(), it.id()));
    }

    /** The command names the id of the authorized route, so it cannot affect one that has replaced it since. */
    private CompletionStage<Route> change(
            RouteRequest request,
            RequestContext caller,
            String action,
            Function<RouteDefinition, RouteCommand> command) {
        long deadline = deadline(caller);
        return find(request.getName(), caller, Operation.READ, Operation.WRITE, deadline)
                .thenApply(RouteReply.Summary::route)
                .thenCompose(route -> access.audited(
                        caller,
                        Resource.topic(route.target()),
                        action,
                        Map.of("route", route.name(), "source", route.source()),
                        () -> coordinator.change(command.apply(route), deadline)))
                .thenApply(RouteApi::toProto);
    }

    private CompletionStage<RouteReply.Summary> find(
            String name, RequestContext caller, Operation onSource, Operation onTarget, long deadline) {
        return coordinator.describe(name, deadline).thenApply(found -> {
            if (found.isEmpty()) {
                throw access.allows(caller, Operation.DESCRIBE, Resource.CLUSTER)
                        ? new ApiError.UnknownRoute(ClientText.escape(name, TopicName.LENGTH_MAX)).asException()
                        : denial(onSource);
            }
            if (!owns(caller, found.get().route())) {
                requireTopic(caller, onSource, found.get().route().source());
                requireTopic(caller, onTarget, found.get().route().target());
            }
            return found.get();
        });
    }

    private void requireTopic(RequestContext caller, Operation operation, String topic) {
        if (!access.allows(caller, operation, Resource.topic(topic))) {
            ApiError named = access.deny(caller, operation, Resource.topic(topic));
            throw access.visibleTopics(caller).test(topic) ? named.asException() : denial(operation);
        }
    }

    /** Reveals neither the route's topics nor whether it exists. */
    private static ApiException denial(Operation operation) {
        return new ApiError.NotAuthorized(operation.name(), "TOPIC", "").asException();
    }

    private long deadline(RequestContext caller) {
        return coordinator.nowMillis() + timeouts.timeoutMillis(caller);
    }

    private static Route toProto(RouteReply.Summary summary) {
        Route.State unlessFailed = summary.paused() || summary.denied() ? Route.State.PAUSED : Route.State.RUNNING;
        Route.Builder route = Route.newBuilder()
                .setName(summary.route().name())
                .setSourceTopic(summary.route().source())
                .setTargetTopic(summary.route().target())
                .setFilter(summary.route().filter())
                .setState(summary.failed() ? Route.State.FAILED : unlessFailed)
                .setAccessDenied(summary.denied())
                .setOwner(summary.route().owner().principal())
                .setOwnerHost(summary.route().runAs().host())
                .setOwnerMechanism(summary.route().runAs().mechanism())
                .setLag(summary.lag())
                .setRoutedRecords(summary.counts().routed())
                .setFilterFailures(summary.counts().filterFailures())
                .setRejectedRecords(summary.counts().rejected())
                .setExpiredRecords(summary.counts().expired())
                .setError(summary.error());
        for (RouteReply.PartitionLag it : summary.partitions()) {
            route.addPartitionsBuilder()
                    .setPartition(it.partition())
                    .setOffset(it.offset())
                    .setLag(it.lag());
        }
        return route.build();
    }
}
