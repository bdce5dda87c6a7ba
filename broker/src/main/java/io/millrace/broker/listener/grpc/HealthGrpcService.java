package io.millrace.broker.listener.grpc;

import akka.NotUsed;
import akka.actor.ActorSystem;
import akka.actor.ClassicActorSystemProvider;
import akka.grpc.GrpcProtocol.GrpcProtocolWriter;
import akka.grpc.GrpcServiceException;
import akka.grpc.ProtobufSerializer;
import akka.grpc.Trailers;
import akka.grpc.internal.GrpcProtocolNative;
import akka.grpc.internal.Identity$;
import akka.grpc.javadsl.GoogleProtobufSerializer;
import akka.grpc.javadsl.GrpcMarshalling;
import akka.http.javadsl.model.HttpRequest;
import akka.japi.Function;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.SystemMaterializer;
import akka.stream.javadsl.Source;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.TextFormat;
import io.grpc.Status;
import io.millrace.broker.listener.grpc.transport.GrpcMethod;
import io.millrace.common.net.ClientText;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;

/**
 * The standard service {@code grpc.health.v1.Health}, which load balancers and Kubernetes probes call. The broker and
 * each of its services are SERVING while the broker is ready. Thread-safe.
 *
 * <p>The messages are defined here instead of in the {@code protocol} module, so that the Java client does not bring a
 * second {@code health.proto} into applications that use {@code grpc-services}.
 */
final class HealthGrpcService {
    private static final String FILE = """
            name: "grpc/health/v1/health.proto" package: "grpc.health.v1" syntax: "proto3"
            message_type {
              name: "HealthCheckRequest"
              field { name: "service" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
            }
            message_type {
              name: "HealthCheckResponse"
              field {
                name: "status" number: 1 label: LABEL_OPTIONAL type: TYPE_ENUM
                type_name: ".grpc.health.v1.HealthCheckResponse.ServingStatus"
              }
              enum_type {
                name: "ServingStatus"
                value { name: "UNKNOWN" number: 0 }
                value { name: "SERVING" number: 1 }
                value { name: "NOT_SERVING" number: 2 }
                value { name: "SERVICE_UNKNOWN" number: 3 }
              }
            }
            service {
              name: "Health"
              method {
                name: "Check"
                input_type: ".grpc.health.v1.HealthCheckRequest" output_type: ".grpc.health.v1.HealthCheckResponse"
              }
              method {
                name: "Watch" server_streaming: true
                input_type: ".grpc.health.v1.HealthCheckRequest" output_type: ".grpc.health.v1.HealthCheckResponse"
              }
            }
            """;

    static final String NAME = "grpc.health.v1.Health";

    /** A holder, so that the descriptor is parsed at its first use. */
    private static final class Proto {
        static final ServiceDescriptor SERVICE = parseService();

        static final MethodDescriptor CHECK = SERVICE.findMethodByName("Check");
        static final MethodDescriptor WATCH = SERVICE.findMethodByName("Watch");
        static final FieldDescriptor SERVICE_FIELD = CHECK.getInputType().findFieldByName("service");
        static final FieldDescriptor STATUS_FIELD = CHECK.getOutputType().findFieldByName("status");
    }

    private static final Duration WATCH_INTERVAL = Duration.ofMillis(500);

    private enum ServingStatus {
        SERVING,
        NOT_SERVING,
        SERVICE_UNKNOWN
    }

    private final BooleanSupplier ready;
    private final Set<String> services;
    private final SharedKillSwitch stopping = KillSwitches.shared("health-watches");

    /**
     * Creates the service.
     *
     * @param services the names that a request may give instead of the empty name, which stands for the broker
     */
    HealthGrpcService(BooleanSupplier ready, Set<String> services) {
        this.ready = ready;
        this.services = services;
    }

    List<GrpcMethod> methods(
            Function<ActorSystem, Function<Throwable, Trailers>> errors, ClassicActorSystemProvider system) {
        GrpcProtocolWriter writer = GrpcProtocolNative.newWriter(Identity$.MODULE$);
        ProtobufSerializer<DynamicMessage> responses = serializerOf(Proto.CHECK.getOutputType());
        return List.of(
                GrpcMethod.of(
                        Proto.CHECK,
                        false,
                        (request, caller, memory, ended) -> serviceOf(request, system)
                                .thenApply(name ->
                                        GrpcMarshalling.marshal(check(name), responses, writer, system, errors))),
                GrpcMethod.of(
                        Proto.WATCH,
                        false,
                        (request, caller, memory, ended) -> serviceOf(request, system)
                                .thenApply(name -> GrpcMarshalling.marshalStream(
                                        watch(name), responses, writer, system, errors))));
    }

    static ServiceDescriptor descriptor() {
        return Proto.SERVICE;
    }

    /** Ends all watches. */
    void stop() {
        stopping.shutdown();
    }

    private DynamicMessage check(String service) {
        if (!isKnown(service)) {
            throw new GrpcServiceException(
                    Status.NOT_FOUND.withDescription("there is no service " + ClientText.escape(service)));
        }
        return responseOf(currentStatus());
    }

    /** Reports the current status and each change. The last status of a known service is NOT_SERVING. */
    Source<DynamicMessage, NotUsed> watch(String service) {
        boolean known = isKnown(service);
        AtomicReference<ServingStatus> reported = new AtomicReference<>();
        return Source.tick(Duration.ZERO, WATCH_INTERVAL, NotUsed.getInstance())
                .via(stopping.flow())
                .map(tick -> currentStatus())
                .concat(Source.single(ServingStatus.NOT_SERVING))
                .map(status -> known ? status : ServingStatus.SERVICE_UNKNOWN)
                .filter(status -> reported.getAndSet(status) != status)
                .map(HealthGrpcService::responseOf)
                .mapMaterializedValue(timer -> NotUsed.getInstance());
    }

    private boolean isKnown(String service) {
        return service.isEmpty() || services.contains(service);
    }

    private ServingStatus currentStatus() {
        return ready.getAsBoolean() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    }

    private static CompletionStage<String> serviceOf(HttpRequest request, ClassicActorSystemProvider system) {
        return GrpcMarshalling.unmarshal(
                        request.entity(),
                        new SmallRequestSerializer<>(serializerOf(Proto.CHECK.getInputType())),
                        SystemMaterializer.get(system).materializer(),
                        GrpcProtocolNative.newReader(Identity$.MODULE$))
                .thenApply(message -> (String) message.getField(Proto.SERVICE_FIELD));
    }

    private static DynamicMessage responseOf(ServingStatus status) {
        return DynamicMessage.newBuilder(Proto.CHECK.getOutputType())
                .setField(Proto.STATUS_FIELD, Proto.STATUS_FIELD.getEnumType().findValueByName(status.name()))
                .build();
    }

    private static ProtobufSerializer<DynamicMessage> serializerOf(Descriptor type) {
        return new GoogleProtobufSerializer<>(
                DynamicMessage.getDefaultInstance(type).getParserForType());
    }

    private static ServiceDescriptor parseService() {
        try {
            return FileDescriptor.buildFrom(TextFormat.parse(FILE, FileDescriptorProto.class), new FileDescriptor[0])
                    .findServiceByName("Health");
        } catch (TextFormat.ParseException | Descriptors.DescriptorValidationException e) {
            throw new IllegalStateException("The descriptor of the health service is invalid", e);
        }
    }
}
