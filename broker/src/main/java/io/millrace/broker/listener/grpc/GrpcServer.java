package io.millrace.broker.listener.grpc;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.grpc.javadsl.ServerReflection;
import akka.grpc.javadsl.ServiceHandler;
import akka.http.javadsl.Http;
import akka.http.javadsl.ServerBinding;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.settings.ServerSettings;
import akka.japi.function.Function;
import io.millrace.broker.api.Apis;
import io.millrace.broker.api.memory.RequestMemoryPool;
import io.millrace.broker.api.request.ConnectionId;
import io.millrace.broker.api.request.ExceptionMapper;
import io.millrace.broker.cluster.ClusterRemoval;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.listener.stream.NativeApiHandler;
import io.millrace.broker.listener.stream.NativeProtocolServer;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** The server that exposes all gRPC services on the client port. */
public final class GrpcServer {
    /** How long requests in flight may continue after the port is closed. */
    private static final Duration DRAIN = Duration.ofSeconds(3);

    /** The drain time of a removed broker, which is just enough to notify clients. */
    private static final Duration DRAIN_REMOVED = Duration.ofMillis(100);

    private GrpcServer() {}

    /**
     * Opens the client port. A graceful shutdown closes it and drains the requests in flight.
     *
     * @param nativeServer the server for the native protocol, which is started and stopped together with the port
     */
    public static CompletionStage<ServerBinding> bind(
            ActorSystem<?> system, LiveSettings live, Apis apis, NativeProtocolServer nativeServer) {
        BrokerSettings settings = live.get();
        return Http.get(system)
                .newServerAt(
                        settings.clientListener().address().host(),
                        settings.clientListener().address().port())
                // Enable HTTP/2 only for this port. Akka HTTP mishandles the upgrade of an HTTP/1.1 connection, which
                // clients such as Java's request, and then responds incorrectly or not at all.
                .withSettings(ServerSettings.create(Adapter.toClassic(system)).withHttp2Enabled(true))
                .bind(handler(system, live, apis, nativeServer))
                .thenApply(binding -> registerShutdownTasks(binding, system));
    }

    private static ServerBinding registerShutdownTasks(ServerBinding binding, ActorSystem<?> system) {
        CoordinatedShutdown shutdown = CoordinatedShutdown.get(system);
        shutdown.addTask(CoordinatedShutdown.PhaseServiceUnbind(), "close-port", binding::unbind);
        shutdown.addTask(CoordinatedShutdown.PhaseServiceRequestsDone(), "end-requests", () -> binding.terminate(
                        drainTimeout(system))
                .thenApply(terminated -> Done.getInstance()));
        return binding;
    }

    private static Duration drainTimeout(ActorSystem<?> system) {
        return ClusterRemoval.isShutdownReason(system) ? DRAIN_REMOVED : DRAIN;
    }

    private static Function<HttpRequest, CompletionStage<HttpResponse>> handler(
            ActorSystem<?> system, LiveSettings live, Apis apis, NativeProtocolServer nativeServer) {
        BrokerSettings settings = live.get();
        ExceptionMapper exceptionMapper = apis.errors();
        CallMemoryRegistry accounts = new CallMemoryRegistry(apis.responseMemory());
        MessageGrpcService messages = new MessageGrpcService(
                apis,
                accounts,
                settings.clientListener().inFlightRequestsMax(),
                GetNativeEndpointResponse.newBuilder()
                        .setPort(settings.clientListener().nativePortForClients(nativeServer.port()))
                        .setIdentity(nativeServer.identity())
                        .build());
        CoordinatedShutdown.get(system).addTask(CoordinatedShutdown.PhaseServiceUnbind(), "end-streams", () -> {
            messages.stop();
            return CompletableFuture.completedFuture(Done.getInstance());
        });
        AliasingSerializer.install();
        ClusterGrpcService cluster = new ClusterGrpcService(apis.cluster());
        AdminGrpcService admin = new AdminGrpcService(apis.admin());
        GroupGrpcService groups = new GroupGrpcService(apis.groups());
        Function<HttpRequest, CompletionStage<HttpResponse>> services = concat(
                MessageServicePowerApiHandlerFactory.create(messages, GrpcErrors.handler(exceptionMapper), system),
                ClusterServicePowerApiHandlerFactory.create(cluster, GrpcErrors.handler(exceptionMapper), system),
                AdminServicePowerApiHandlerFactory.create(admin, GrpcErrors.handler(exceptionMapper), system),
                GroupServicePowerApiHandlerFactory.create(groups, GrpcErrors.handler(exceptionMapper), system),
                ServerReflection.create(
                        List.of(
                                MessageService.description,
                                ClusterService.description,
                                AdminService.description,
                                GroupService.description),
                        system));
        FrameSizeLimiter limit = new FrameSizeLimiter(settings.requestBytesMax());
        RequestMemoryPool memory = new RequestMemoryPool(
                () -> live.get().clientListener().connectionBytesMax(),
                () -> live.get().clientListener().pendingBytesMax());
        serveNativeProtocol(
                nativeServer, new NativeApiHandler(apis, memory, settings.requestBytesMax()), system, settings);
        RequestMemoryPool unbounded = new RequestMemoryPool(() -> Long.MAX_VALUE, () -> Long.MAX_VALUE);
        return new ClusterIdFilter(apis.clusterId(), exceptionMapper, system).around(request -> {
            ConnectionId connectionId = CallContexts.connectionOf(request);
            String connection = connectionId.key();
            // Other requests are small, and must still get through when producers have filled the memory.
            RequestMemoryPool.Lease lease = (isCallTo(request, "Produce") ? memory : unbounded).open(connection);
            HttpRequest limited = limit.applyTo(CallContexts.attach(request, connectionId), lease);
            boolean carriesRecords =
                    isCallTo(request, "Produce") || isCallTo(request, "Fetch") || isCallTo(request, "Subscribe");
            return (carriesRecords ? accounts.serve(limited, connection, services) : services.apply(limited))
                    .whenComplete((response, thrown) -> lease.onResponse());
        });
    }

    private static void serveNativeProtocol(
            NativeProtocolServer nativeServer,
            NativeApiHandler nativeApi,
            ActorSystem<?> system,
            BrokerSettings settings) {
        nativeServer.serve(
                nativeApi, system.executionContext(), settings.clientListener().inFlightRequestsMax());
        CoordinatedShutdown shutdown = CoordinatedShutdown.get(system);
        shutdown.addTask(CoordinatedShutdown.PhaseServiceUnbind(), "end-links", () -> {
            var unused = nativeServer.stop();
            return CompletableFuture.completedFuture(Done.getInstance());
        });
        shutdown.addTask(CoordinatedShutdown.PhaseServiceRequestsDone(), "close-links", () -> nativeServer
                .stop()
                .completeOnTimeout(null, drainTimeout(system).toMillis(), TimeUnit.MILLISECONDS)
                .thenApply(ended -> {
                    nativeServer.close();
                    return Done.getInstance();
                }));
    }

    private static boolean isCallTo(HttpRequest request, String methods) {
        return request.getUri().path().startsWith("/" + MessageService.name + "/" + methods);
    }

    @SafeVarargs
    @SuppressWarnings("varargs") // The callee only reads the array.
    private static Function<HttpRequest, CompletionStage<HttpResponse>> concat(
            Function<HttpRequest, CompletionStage<HttpResponse>>... handlers) {
        return ServiceHandler.concatOrNotFound(handlers);
    }
}
