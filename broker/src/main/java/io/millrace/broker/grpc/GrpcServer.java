package io.millrace.broker.grpc;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.grpc.javadsl.ServerReflection;
import akka.grpc.javadsl.ServiceHandler;
import akka.http.javadsl.Http;
import akka.http.javadsl.ServerBinding;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.settings.ServerSettings;
import akka.japi.function.Function;
import io.millrace.broker.LeaderChanges;
import io.millrace.broker.ProducerIds;
import io.millrace.broker.TopicChanges;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.disk.DiskReport;
import io.millrace.broker.group.Groups;
import io.millrace.broker.health.Health;
import io.millrace.broker.link.ClientLinks;
import io.millrace.broker.membership.Removal;
import io.millrace.broker.routing.Inspection;
import io.millrace.broker.routing.LeaderView;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.protocol.v1.AdminService;
import io.millrace.protocol.v1.AdminServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.ClusterService;
import io.millrace.protocol.v1.ClusterServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.GetNativeEndpointResponse;
import io.millrace.protocol.v1.GroupService;
import io.millrace.protocol.v1.GroupServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.MessageServicePowerApiHandlerFactory;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The server that exposes all gRPC services on the client port. */
public final class GrpcServer {
    /** How long requests in flight may continue after the port is closed. */
    private static final Duration DRAIN = Duration.ofSeconds(3);

    /** The drain time of a removed broker, which is just enough to notify clients. */
    private static final Duration DRAIN_REMOVED = Duration.ofMillis(100);

    private GrpcServer() {}

    /**
     * The dependencies of the services.
     *
     * @param clusterId supplies the cluster id, which is empty until this broker has found its cluster
     * @param errors receives the reason of each error that is returned to a client
     */
    public record Backend(
            Supplier<Optional<String>> clusterId,
            TopicLookup topics,
            PartitionGateway gateway,
            LeaderView leaders,
            TopicChanges changes,
            LeaderChanges leaderChanges,
            ProducerIds producerIds,
            Groups groups,
            Inspection inspection,
            IntPredicate alive,
            Health health,
            DiskReport disk,
            AnswerMemory answers,
            LongSupplier wallClockMillis,
            Consumer<String> errors) {}

    /**
     * Opens the client port. A graceful shutdown closes it and drains the requests in flight.
     *
     * @param nativeServer the server for the native protocol, which is started and stopped together with the port
     */
    public static CompletionStage<ServerBinding> bind(
            ActorSystem<?> system, LiveSettings live, Backend backend, ClientLinks links) {
        BrokerSettings settings = live.get();
        return Http.get(system)
                .newServerAt(
                        settings.frontDoor().address().host(),
                        settings.frontDoor().address().port())
                // Enable HTTP/2 only for this port. Akka HTTP mishandles the upgrade of an HTTP/1.1 connection, which
                // clients such as Java's request, and then responds incorrectly or not at all.
                .withSettings(ServerSettings.create(Adapter.toClassic(system)).withHttp2Enabled(true))
                .bind(handler(system, live, backend, links))
                .thenApply(binding -> closing(binding, system));
    }

    private static ServerBinding closing(ServerBinding binding, ActorSystem<?> system) {
        CoordinatedShutdown shutdown = CoordinatedShutdown.get(system);
        shutdown.addTask(CoordinatedShutdown.PhaseServiceUnbind(), "close-port", binding::unbind);
        shutdown.addTask(
                CoordinatedShutdown.PhaseServiceRequestsDone(), "end-requests", () -> binding.terminate(drain(system))
                        .thenApply(terminated -> Done.getInstance()));
        return binding;
    }

    private static Duration drain(ActorSystem<?> system) {
        return Removal.stops(system) ? DRAIN_REMOVED : DRAIN;
    }

    private static Function<HttpRequest, CompletionStage<HttpResponse>> handler(
            ActorSystem<?> system, LiveSettings live, Backend backend, ClientLinks links) {
        BrokerSettings settings = live.get();
        Faults faults = new Faults(backend.errors());
        Deadlines deadlines = new Deadlines(settings.frontDoor());
        CallAccounts accounts = new CallAccounts(backend.answers());
        LeaderHints leaders = new LeaderHints(backend.leaders(), settings.brokerId());
        RecordReads reads = new RecordReads(
                backend.topics(),
                backend.gateway(),
                leaders,
                deadlines,
                faults,
                settings.partition().fetchBytesMax(),
                accounts,
                system.executionContext());
        MessageFrontDoor messages = new MessageFrontDoor(
                new ProduceIntake(
                        backend.topics(),
                        () -> live.get().messageBytesMax(),
                        settings.requestBytesMax(),
                        settings.decompressedBytesMax(),
                        backend.wallClockMillis()),
                reads,
                backend.topics(),
                backend.gateway(),
                // The gateway enforces the limit across all connections.
                new RequestMemory(() -> live.get().frontDoor().connectionBytesMax(), () -> Long.MAX_VALUE),
                accounts,
                leaders,
                backend.producerIds(),
                deadlines,
                faults,
                settings.frontDoor().streamParallelism(),
                GetNativeEndpointResponse.newBuilder()
                        .setPort(settings.frontDoor().linkPortForClients(links.port()))
                        .setIdentity(links.identity())
                        .build());
        CoordinatedShutdown.get(system).addTask(CoordinatedShutdown.PhaseServiceUnbind(), "end-streams", () -> {
            messages.stop();
            return CompletableFuture.completedFuture(Done.getInstance());
        });
        AliasingSerializer.install();
        ClusterFrontDoor cluster = new ClusterFrontDoor(
                backend.topics(),
                backend.leaders(),
                backend.alive(),
                backend.health(),
                settings.diskReserve(),
                backend.disk());
        AdminFrontDoor admin = admin(live, backend, deadlines);
        GroupFrontDoor groups = groups(backend, deadlines);
        Function<HttpRequest, CompletionStage<HttpResponse>> services = concat(
                MessageServicePowerApiHandlerFactory.create(messages, faults.handler(), system),
                ClusterServicePowerApiHandlerFactory.create(cluster, faults.handler(), system),
                AdminServicePowerApiHandlerFactory.create(admin, faults.handler(), system),
                GroupServicePowerApiHandlerFactory.create(groups, faults.handler(), system),
                ServerReflection.create(
                        List.of(
                                MessageService.description,
                                ClusterService.description,
                                AdminService.description,
                                GroupService.description),
                        system));
        FrameLimit limit = new FrameLimit(settings.requestBytesMax());
        RequestMemory memory = new RequestMemory(
                () -> live.get().frontDoor().connectionBytesMax(),
                () -> live.get().frontDoor().pendingBytesMax());
        serveLinks(links, new LinkCalls(messages, reads, memory, faults, settings.requestBytesMax()), system, settings);
        RequestMemory unbounded = new RequestMemory(() -> Long.MAX_VALUE, () -> Long.MAX_VALUE);
        return new ClusterIdFilter(backend.clusterId(), faults, system).around(request -> {
            String connection = connectionOf(request);
            // Other requests are small, and must still get through when producers have filled the memory.
            RequestMemory.Hold hold = (calls(request, "Produce") ? memory : unbounded).open(connection);
            HttpRequest limited = limit.applyTo(request, hold);
            boolean isOfRecords = calls(request, "Produce") || calls(request, "Fetch") || calls(request, "Subscribe");
            return (isOfRecords ? accounts.serve(limited, connection, services) : services.apply(limited))
                    .whenComplete((response, thrown) -> hold.answered());
        });
    }

    private static void serveLinks(ClientLinks links, LinkCalls calls, ActorSystem<?> system, BrokerSettings settings) {
        links.serve(calls, system.executionContext(), settings.frontDoor().streamParallelism());
        CoordinatedShutdown shutdown = CoordinatedShutdown.get(system);
        shutdown.addTask(CoordinatedShutdown.PhaseServiceUnbind(), "end-links", () -> {
            var unused = links.stop();
            return CompletableFuture.completedFuture(Done.getInstance());
        });
        shutdown.addTask(CoordinatedShutdown.PhaseServiceRequestsDone(), "close-links", () -> links.stop()
                .completeOnTimeout(null, drain(system).toMillis(), TimeUnit.MILLISECONDS)
                .thenApply(ended -> {
                    links.close();
                    return Done.getInstance();
                }));
    }

    static AdminFrontDoor admin(LiveSettings live, Backend backend, Deadlines deadlines) {
        return new AdminFrontDoor(
                backend.topics(),
                backend.changes(),
                backend.leaderChanges(),
                backend.leaders(),
                backend.inspection(),
                deadlines,
                backend.alive(),
                live);
    }

    static GroupFrontDoor groups(Backend backend, Deadlines deadlines) {
        return new GroupFrontDoor(backend.topics(), backend.groups(), new LogEnds(backend.gateway()), deadlines);
    }

    private static String connectionOf(HttpRequest request) {
        return request.getAttribute(AttributeKeys.remoteAddress)
                .flatMap(address -> address.getAddress().map(host -> host + " " + address.getPort()))
                .orElse("");
    }

    private static boolean calls(HttpRequest request, String methods) {
        return request.getUri().path().startsWith("/" + MessageService.name + "/" + methods);
    }

    @SafeVarargs
    @SuppressWarnings("varargs") // The callee only reads the array.
    private static Function<HttpRequest, CompletionStage<HttpResponse>> concat(
            Function<HttpRequest, CompletionStage<HttpResponse>>... handlers) {
        return ServiceHandler.concatOrNotFound(handlers);
    }
}
