package io.millrace.broker.listener.grpc;

import akka.actor.typed.ActorSystem;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.japi.function.Function;
import akka.stream.SystemMaterializer;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import io.millrace.broker.listener.grpc.transport.FileResponses;
import io.millrace.broker.listener.grpc.transport.GrpcMethod;
import io.millrace.broker.listener.grpc.transport.GrpcTransport;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.ClientProtocol;
import io.millrace.broker.listener.rpc.RpcTable;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.memory.HeapBudget;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.config.LiveSettings;
import io.millrace.protocol.ClientIdHeader;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.requests.Apis;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelPipeline;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** All gRPC services of a broker, as a protocol of the client port. Thread-safe. */
public final class GrpcServer implements ClientProtocol {
    /**
     * The broker allows one call for this much heap. That limits the number of calls even if each takes little memory.
     */
    private static final int HEAP_BYTES_PER_CALL = 64 << 10;

    private final CallMemoryRegistry accounts;
    private final CallCharges charges;
    private final ClusterIdFilter clusterIdFilter;
    private final AccessControl access;
    private final Apis apis;
    private final RecordRpcs recordRpcs;
    private final GeneratedServices services;
    private final HealthGrpcService health;
    private final GrpcTransport transport;

    /**
     * Creates the services.
     *
     * @param ready whether the broker is ready to serve clients
     */
    public GrpcServer(
            ActorSystem<?> system, LiveSettings live, Apis apis, RequestBudget requests, BooleanSupplier ready) {

        var errors = GrpcErrors.handler(apis.errors());
        this.accounts = new CallMemoryRegistry(apis.responseMemory());
        this.charges = new CallCharges(requests, apis.responseMemory().connectionState());
        this.clusterIdFilter = new ClusterIdFilter(apis.clusterId());
        this.apis = apis;
        this.services = new GeneratedServices(errors, system);
        this.recordRpcs = new RecordRpcs(
                apis, accounts, requests, live.get().clientListener().inFlightRequestsMax());
        this.access = apis.access();
        this.health = new HealthGrpcService(ready, Set.copyOf(RpcTable.SERVICES));
        Map<String, Supplier<List<GrpcMethod>>> all = new HashMap<>();
        RpcTable.SERVICES.forEach(name -> all.put(name, () -> methodsOf(name)));
        all.put(HealthGrpcService.NAME, () -> health.methods(errors, system));
        ReflectionGrpcService.NAMES.forEach(
                name -> all.put(name, () -> ReflectionGrpcService.methods(descriptors(), errors, system)));
        this.transport = new GrpcTransport(all, transportOptions(system, live, apis));
    }

    private GeneratedServices.Service service(String name) {
        Stream<GrpcHandler> bound = RpcTable.of(name, apis).stream().map(GrpcHandler::of);
        return services.create(
                name, Stream.concat(bound, recordRpcs.of(name).stream()).toList());
    }

    private List<ServiceDescriptor> descriptors() {
        return Stream.concat(
                        RpcTable.SERVICES.stream().map(name -> service(name).descriptor()),
                        Stream.of(HealthGrpcService.descriptor()))
                .toList();
    }

    /** Refuses every call of a copier that has been replaced, also those that any client may make in a standby. */
    private RequestContext withRoleVersion(HttpRequest request, RequestContext caller) {
        String text = request.getHeader(ClusterRole.VERSION_HEADER)
                .map(header -> header.value())
                .orElse("");
        if (text.isEmpty()) {
            return caller;
        }
        long version = text.matches("[0-9]{1,18}") ? Long.parseLong(text) : -1;
        return caller.withRoleVersion(access.requireRoleVersion(caller, version).version());
    }

    private static RequestContext withClientId(HttpRequest request, RequestContext caller) {
        String id = request.getHeader(ClientIdHeader.NAME)
                .map(header -> header.value())
                .orElse("");
        if (!id.isEmpty() && !ClientIdHeader.isValid(id)) {
            throw new RequestError.InvalidRequest(ClientIdHeader.NAME, ClientIdHeader.RULE).asException();
        }
        return caller.withGrpcClientId(id);
    }

    private static GrpcTransport.Options transportOptions(ActorSystem<?> system, LiveSettings live, Apis apis) {
        return new GrpcTransport.Options(
                live.get().requestBytesMax(),
                (int) Math.min(Integer.MAX_VALUE, HeapBudget.heapBytes() / HEAP_BYTES_PER_CALL),
                apis.authenticator(),
                thrown -> GrpcErrors.trailersOf(thrown, apis.errors()),
                apis.responseMemory()::isScarce,
                ClientDispatchers.requests(system),
                SystemMaterializer.get(system).materializer());
    }

    private List<GrpcMethod> methodsOf(String name) {
        AliasingSerializer.installFor(name);
        GeneratedServices.Service service = service(name);
        Function<HttpRequest, CompletionStage<HttpResponse>> filtered = clusterIdFilter.around(service.server());
        List<String> withRecords =
                recordRpcs.of(name).stream().map(GrpcHandler::rpcName).toList();
        return service.descriptor().getMethods().stream()
                .map(method -> methodOf(method, withRecords.contains(method.getName()), filtered))
                .toList();
    }

    private GrpcMethod methodOf(
            MethodDescriptor method,
            boolean carriesRecords,
            Function<HttpRequest, CompletionStage<HttpResponse>> handler) {
        return GrpcMethod.of(method, carriesRecords, (request, caller, memory, callEnded) -> {
            HttpRequest identified =
                    CallContexts.attach(request, withClientId(request, withRoleVersion(request, caller)), callEnded);
            return charges.track(method, request, access.owner(caller), callEnded, () -> {
                if (!carriesRecords) {
                    return handler.apply(identified);
                }
                FileResponses files = new FileResponses();
                return handler.apply(accounts.open(identified, caller, memory, files, callEnded))
                        .thenApply(response -> response.addAttribute(FileResponses.KEY, files));
            });
        });
    }

    @Override
    public String name() {
        return transport.name();
    }

    @Override
    public int connectionBytes() {
        return transport.connectionBytes();
    }

    @Override
    public boolean reportsRefusals() {
        return transport.reportsRefusals();
    }

    @Override
    public boolean matches(ByteBuf firstFourBytes) {
        return transport.matches(firstFourBytes);
    }

    @Override
    public void install(ChannelPipeline pipeline, ClientConnection connection) {
        transport.install(pipeline, connection);
    }

    /** Sends GOAWAY before it ends the streams, so that clients do not reopen them on the same connection. */
    @Override
    public CompletionStage<Void> drain() {
        CompletionStage<Void> drained = transport.drain();
        var _ = apis.queues().streams().stop();
        recordRpcs.stop();
        health.stop();
        return drained.runAfterBoth(apis.consume().stop(), () -> {});
    }

    public CapacityUsage usage() {
        return transport.usage();
    }

    public CapacityUsage queueUsage() {
        return transport.queueUsage();
    }
}
