package io.millrace.broker.listener.grpc;

import akka.actor.ActorSystem;
import akka.actor.ClassicActorSystemProvider;
import akka.grpc.ServiceDescription;
import akka.grpc.Trailers;
import akka.grpc.javadsl.Metadata;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.japi.function.Function;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import io.millrace.protocol.v1.AdminService;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AdminServicePowerApi;
import io.millrace.protocol.v1.AdminServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.BackupService;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.BackupServicePowerApi;
import io.millrace.protocol.v1.BackupServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.ClusterService;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.ClusterServicePowerApi;
import io.millrace.protocol.v1.ClusterServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.GroupService;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.GroupServicePowerApi;
import io.millrace.protocol.v1.GroupServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.InspectionService;
import io.millrace.protocol.v1.InspectionServiceGrpc;
import io.millrace.protocol.v1.InspectionServicePowerApi;
import io.millrace.protocol.v1.InspectionServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.MessageServicePowerApi;
import io.millrace.protocol.v1.MessageServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.QueueService;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.QueueServicePowerApi;
import io.millrace.protocol.v1.QueueServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.RouteService;
import io.millrace.protocol.v1.RouteServiceGrpc;
import io.millrace.protocol.v1.RouteServicePowerApi;
import io.millrace.protocol.v1.RouteServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.SchedulerService;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.protocol.v1.SchedulerServicePowerApi;
import io.millrace.protocol.v1.SchedulerServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.SchemaService;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.SchemaServicePowerApi;
import io.millrace.protocol.v1.SchemaServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.SecurityService;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.SecurityServicePowerApi;
import io.millrace.protocol.v1.SecurityServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.StandbyService;
import io.millrace.protocol.v1.StandbyServiceGrpc;
import io.millrace.protocol.v1.StandbyServicePowerApi;
import io.millrace.protocol.v1.StandbyServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.TraceService;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.protocol.v1.TraceServicePowerApi;
import io.millrace.protocol.v1.TraceServicePowerApiHandlerFactory;
import io.millrace.protocol.v1.TransactionService;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.protocol.v1.TransactionServicePowerApi;
import io.millrace.protocol.v1.TransactionServicePowerApiHandlerFactory;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;

/**
 * The servers that Akka gRPC generates, connected to their handlers. A generated server calls a Java interface with one
 * method for each RPC. A {@link Proxy} implements that interface: it calls the handler that has the method's name.
 */
final class GeneratedServices {
    /** A service, and the function that decodes its requests, calls their handlers and encodes the responses. */
    record Service(ServiceDescriptor descriptor, Function<HttpRequest, CompletionStage<HttpResponse>> server) {}

    /** The {@code create} method of a generated {@code HandlerFactory}. */
    @FunctionalInterface
    private interface ServerFactory<T> {
        Function<HttpRequest, CompletionStage<HttpResponse>> create(
                T implementation,
                akka.japi.Function<ActorSystem, akka.japi.Function<Throwable, Trailers>> errors,
                ClassicActorSystemProvider system);
    }

    private final akka.japi.Function<ActorSystem, akka.japi.Function<Throwable, Trailers>> errors;
    private final ClassicActorSystemProvider system;

    GeneratedServices(
            akka.japi.Function<ActorSystem, akka.japi.Function<Throwable, Trailers>> errors,
            ClassicActorSystemProvider system) {
        this.errors = errors;
        this.system = system;
    }

    /**
     * Creates the service with this full name.
     *
     * @throws IllegalStateException if one of its RPCs has no handler, or more than one
     */
    Service create(String name, List<GrpcHandler> handlers) {
        return switch (name) {
            case AdminServiceGrpc.SERVICE_NAME ->
                create(
                        AdminService.description,
                        AdminServicePowerApi.class,
                        AdminServicePowerApiHandlerFactory::create,
                        handlers);
            case BackupServiceGrpc.SERVICE_NAME ->
                create(
                        BackupService.description,
                        BackupServicePowerApi.class,
                        BackupServicePowerApiHandlerFactory::create,
                        handlers);
            case ClusterServiceGrpc.SERVICE_NAME ->
                create(
                        ClusterService.description,
                        ClusterServicePowerApi.class,
                        ClusterServicePowerApiHandlerFactory::create,
                        handlers);
            case GroupServiceGrpc.SERVICE_NAME ->
                create(
                        GroupService.description,
                        GroupServicePowerApi.class,
                        GroupServicePowerApiHandlerFactory::create,
                        handlers);
            case InspectionServiceGrpc.SERVICE_NAME ->
                create(
                        InspectionService.description,
                        InspectionServicePowerApi.class,
                        InspectionServicePowerApiHandlerFactory::create,
                        handlers);
            case MessageServiceGrpc.SERVICE_NAME ->
                create(
                        MessageService.description,
                        MessageServicePowerApi.class,
                        MessageServicePowerApiHandlerFactory::create,
                        handlers);
            case QueueServiceGrpc.SERVICE_NAME ->
                create(
                        QueueService.description,
                        QueueServicePowerApi.class,
                        QueueServicePowerApiHandlerFactory::create,
                        handlers);
            case RouteServiceGrpc.SERVICE_NAME ->
                create(
                        RouteService.description,
                        RouteServicePowerApi.class,
                        RouteServicePowerApiHandlerFactory::create,
                        handlers);
            case SchedulerServiceGrpc.SERVICE_NAME ->
                create(
                        SchedulerService.description,
                        SchedulerServicePowerApi.class,
                        SchedulerServicePowerApiHandlerFactory::create,
                        handlers);
            case SchemaServiceGrpc.SERVICE_NAME ->
                create(
                        SchemaService.description,
                        SchemaServicePowerApi.class,
                        SchemaServicePowerApiHandlerFactory::create,
                        handlers);
            case SecurityServiceGrpc.SERVICE_NAME ->
                create(
                        SecurityService.description,
                        SecurityServicePowerApi.class,
                        SecurityServicePowerApiHandlerFactory::create,
                        handlers);
            case StandbyServiceGrpc.SERVICE_NAME ->
                create(
                        StandbyService.description,
                        StandbyServicePowerApi.class,
                        StandbyServicePowerApiHandlerFactory::create,
                        handlers);
            case TraceServiceGrpc.SERVICE_NAME ->
                create(
                        TraceService.description,
                        TraceServicePowerApi.class,
                        TraceServicePowerApiHandlerFactory::create,
                        handlers);
            case TransactionServiceGrpc.SERVICE_NAME ->
                create(
                        TransactionService.description,
                        TransactionServicePowerApi.class,
                        TransactionServicePowerApiHandlerFactory::create,
                        handlers);
            default -> throw new IllegalArgumentException("unknown service " + name);
        };
    }

    private <T> Service create(
            ServiceDescription description, Class<T> type, ServerFactory<T> factory, List<GrpcHandler> handlers) {
        String name = description.name();
        ServiceDescriptor descriptor =
                description.descriptor().findServiceByName(name.substring(name.lastIndexOf('.') + 1));
        return new Service(descriptor, factory.create(implement(type, handlers), errors, system));
    }

    /** Implements a generated interface, whose abstract methods all take a request and the call's metadata. */
    static <T> T implement(Class<T> type, List<GrpcHandler> handlers) {
        Map<Method, GrpcHandler> handlerByMethod = new HashMap<>();
        for (Method method : type.getMethods()) {
            if (!method.isDefault() && method.getParameterCount() == 2) {
                handlerByMethod.put(method, handlerOf(method, handlers));
            }
        }
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(),
                new Class<?>[] {type},
                (proxy, method, arguments) -> Objects.requireNonNull(handlerByMethod.get(method))
                        .function()
                        .apply(arguments[0], (Metadata) arguments[1])));
    }

    private static GrpcHandler handlerOf(Method method, List<GrpcHandler> handlers) {
        List<GrpcHandler> found = handlers.stream()
                .filter(handler -> handler.rpcName().equalsIgnoreCase(method.getName()))
                .toList();
        if (found.size() != 1) {
            throw new IllegalStateException("the RPC " + method.getName() + " has " + found.size()
                    + " handlers; it needs exactly one line in RpcTable or RecordRpcs");
        }
        return found.get(0);
    }
}
