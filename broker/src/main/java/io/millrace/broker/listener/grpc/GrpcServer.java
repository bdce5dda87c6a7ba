package io.millrace.broker.listener.grpc;

import akka.actor.typed.ActorSystem;
import akka.grpc.ServiceDescription;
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
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.memory.HeapBudget;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.error.RequestError;
import io.millrace.protocol.ClientIdHeader;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.AdminService;
import io.millrace.protocol.v1.AdminServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.BackupService;
import io.millrace.protocol.v1.BackupServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.ClusterService;
import io.millrace.protocol.v1.ClusterServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.GroupService;
import io.millrace.protocol.v1.GroupServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.MessageServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.QueueService;
import io.millrace.protocol.v1.QueueServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.RouteService;
import io.millrace.protocol.v1.RouteServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.SchedulerService;
import io.millrace.protocol.v1.SchedulerServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.SchemaService;
import io.millrace.protocol.v1.SchemaServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.SecurityService;
import io.millrace.protocol.v1.SecurityServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.StandbyService;
import io.millrace.protocol.v1.StandbyServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.TraceService;
import io.millrace.protocol.v1.TraceServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.TransactionService;
import io.millrace.protocol.v1.TransactionServicePowerApiHandlerFactory;
import io.millrace.requests.Apis;
import io.millrace.requests.consume.ConsumeApi;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.ReceiveApi;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelPipeline;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** All gRPC services of a broker, as a protocol of the client port. Thread-safe. */
public final class GrpcServer implements ClientProtocol {
    /** The methods whose responses are reserved in the response memory. */
    private static final Set<String> RECORD_METHODS = Set.of(
            "Produce",
            "ProduceStream",
            "ScheduleMessages",
            "PrepareMessage",
            "DescribeScheduledMessage",
            "PollMessageChecks",
            "Fetch",
            "FetchStream",
            "Subscribe",
            "Consume",
            "Receive");

    /**
     * The broker allows one call for this much heap. That limits the number of calls even if each takes little memory.
     */
    private static final int HEAP_BYTES_PER_CALL = 64 << 10;

    private record Service(
            ServiceDescription description, Function<HttpRequest, CompletionStage<HttpResponse>> handler) {}

    private final CallMemoryRegistry accounts;
    private final CallCharges charges;
    private final ClusterIdFilter clusterIdFilter;
    private final AccessControl access;
    private final MessageGrpcService messages;
    private final ReceiveApi receive;
    private final ConsumeApi consume;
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
        this.messages = new MessageGrpcService(
                apis, accounts, requests, live.get().clientListener().inFlightRequestsMax());
        this.receive = apis.queues().streams();
        this.access = apis.access();
        this.consume = apis.consume();
        Map<String, Supplier<Service>> own = servicesOf(apis, system);
        this.health = new HealthGrpcService(ready, own.keySet());
        Map<String, Supplier<List<GrpcMethod>>> all = new HashMap<>();
        own.forEach((name, service) -> all.put(name, () -> methodsOf(service.get())));
        all.put(HealthGrpcService.NAME, () -> health.methods(errors, system));
        ReflectionGrpcService.NAMES.forEach(
                name -> all.put(name, () -> ReflectionGrpcService.methods(descriptorsOf(own), errors, system)));
        this.transport = new GrpcTransport(all, transportOptions(system, live, apis));
    }

    private Map<String, Supplier<Service>> servicesOf(Apis apis, ActorSystem<?> system) {
        var errors = GrpcErrors.handler(apis.errors());
        Map<String, Supplier<Service>> services = new LinkedHashMap<>();
        services.put(
                MessageService.name,
                () -> new Service(
                        MessageService.description,
                        MessageServicePowerApiHandlerFactory.create(messages, errors, system)));
        services.put(
                ClusterService.name,
                () -> new Service(
                        ClusterService.description,
                        ClusterServicePowerApiHandlerFactory.create(
                                new ClusterGrpcService(apis.cluster()), errors, system)));
        services.put(
                AdminService.name,
                () -> new Service(
                        AdminService.description,
                        AdminServicePowerApiHandlerFactory.create(
                                new AdminGrpcService(
                                        apis.admin(),
                                        apis.clusterAdmin(),
                                        apis.stopCheck(),
                                        apis.recovery(),
                                        apis.stalledWrites()),
                                errors,
                                system)));
        services.put(
                SchedulerService.name,
                () -> new Service(
                        SchedulerService.description,
                        SchedulerServicePowerApiHandlerFactory.create(
                                new SchedulerGrpcService(apis.scheduler(), accounts), errors, system)));
        services.put(
                RouteService.name,
                () -> new Service(
                        RouteService.description,
                        RouteServicePowerApiHandlerFactory.create(
                                new RouteGrpcService(apis.routes()), errors, system)));
        services.put(
                SchemaService.name,
                () -> new Service(
                        SchemaService.description,
                        SchemaServicePowerApiHandlerFactory.create(
                                new SchemaGrpcService(apis.schemas()), errors, system)));
        services.put(
                BackupService.name,
                () -> new Service(
                        BackupService.description,
                        BackupServicePowerApiHandlerFactory.create(new BackupGrpcService(apis), errors, system)));
        services.put(
                StandbyService.name,
                () -> new Service(
                        StandbyService.description,
                        StandbyServicePowerApiHandlerFactory.create(
                                new StandbyGrpcService(apis.standby()), errors, system)));
        services.put(
                QueueService.name,
                () -> new Service(
                        QueueService.description,
                        QueueServicePowerApiHandlerFactory.create(
                                new QueueGrpcService(apis.queues(), accounts), errors, system)));
        services.put(
                TraceService.name,
                () -> new Service(
                        TraceService.description,
                        TraceServicePowerApiHandlerFactory.create(
                                new TraceGrpcService(apis.traces()), errors, system)));
        services.put(
                GroupService.name,
                () -> new Service(
                        GroupService.description,
                        GroupServicePowerApiHandlerFactory.create(
                                new GroupGrpcService(apis.groups(), consume, accounts), errors, system)));
        services.put(
                TransactionService.name,
                () -> new Service(
                        TransactionService.description,
                        TransactionServicePowerApiHandlerFactory.create(
                                new TransactionGrpcService(apis.transactions()), errors, system)));
        services.put(
                SecurityService.name,
                () -> new Service(
                        SecurityService.description,
                        SecurityServicePowerApiHandlerFactory.create(
                                new SecurityGrpcService(apis.security(), apis.usage()), errors, system)));
        return services;
    }

    private static List<ServiceDescriptor> descriptorsOf(Map<String, Supplier<Service>> services) {
        return Stream.concat(
                        services.values().stream()
                                .map(service -> descriptorOf(service.get().description())),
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

    private List<GrpcMethod> methodsOf(Service service) {
        AliasingSerializer.installFor(service.description().name());
        Function<HttpRequest, CompletionStage<HttpResponse>> filtered = clusterIdFilter.around(service.handler());
        return descriptorOf(service.description()).getMethods().stream()
                .map(method -> methodOf(method, filtered))
                .toList();
    }

    private GrpcMethod methodOf(MethodDescriptor method, Function<HttpRequest, CompletionStage<HttpResponse>> handler) {
        boolean carriesRecords = RECORD_METHODS.contains(method.getName());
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

    private static ServiceDescriptor descriptorOf(ServiceDescription service) {
        return service.descriptor().getServices().stream()
                .filter(candidate -> candidate.getFullName().equals(service.name()))
                .findAny()
                .orElseThrow();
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
        receive.stop();
        messages.stop();
        health.stop();
        return drained.runAfterBoth(consume.stop(), () -> {});
    }

    public CapacityUsage usage() {
        return transport.usage();
    }

    public CapacityUsage queueUsage() {
        return transport.queueUsage();
    }
}
