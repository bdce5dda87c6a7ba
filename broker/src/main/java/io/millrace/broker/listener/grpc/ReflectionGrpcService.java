package io.millrace.broker.listener.grpc;

import akka.actor.ActorSystem;
import akka.actor.ClassicActorSystemProvider;
import akka.grpc.Trailers;
import akka.grpc.internal.GrpcProtocolNative;
import akka.grpc.internal.Identity$;
import akka.grpc.internal.ServerReflectionImpl;
import akka.grpc.javadsl.GrpcMarshalling;
import akka.grpc.scaladsl.ScalapbProtobufSerializer;
import akka.japi.Function;
import akka.stream.SystemMaterializer;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import com.google.rpc.ErrorInfo;
import grpc.reflection.v1alpha.reflection.ServerReflectionRequest$;
import grpc.reflection.v1alpha.reflection.ServerReflectionResponse$;
import io.millrace.broker.listener.grpc.transport.GrpcMethod;
import io.millrace.protocol.v1.Rejections;
import java.util.List;
import java.util.stream.Stream;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Server reflection, which lets tools such as grpcurl work without {@code .proto} files. Akka gRPC's public API resolves
 * only the files of services. This class adds the types of the error details, which a tool needs to print an error.
 */
final class ReflectionGrpcService {
    /** Both versions have the same messages. */
    static final List<String> NAMES =
            List.of("grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection");

    private ReflectionGrpcService() {}

    static List<GrpcMethod> methods(
            List<ServiceDescriptor> services,
            Function<ActorSystem, Function<Throwable, Trailers>> errors,
            ClassicActorSystemProvider system) {
        Stream<FileDescriptor> errorFiles = Stream.of(
                com.google.rpc.Status.getDescriptor().getFile(),
                ErrorInfo.getDescriptor().getFile(),
                Rejections.getDescriptor().getFile());
        List<FileDescriptor> files = Stream.concat(services.stream().map(ServiceDescriptor::getFile), errorFiles)
                .flatMap(ReflectionGrpcService::withImports)
                .toList();
        List<String> names =
                services.stream().map(ServiceDescriptor::getFullName).toList();
        ServerReflectionImpl reflection = ServerReflectionImpl.apply(
                CollectionConverters.asScala(files).toList(),
                CollectionConverters.asScala(names).toList());
        GrpcMethod.Handler handler = (request, caller, memory, ended) -> GrpcMarshalling.unmarshalStream(
                        request.entity(),
                        new SmallRequestSerializer<>(new ScalapbProtobufSerializer<>(ServerReflectionRequest$.MODULE$)),
                        SystemMaterializer.get(system).materializer(),
                        GrpcProtocolNative.newReader(Identity$.MODULE$))
                .thenApply(requests -> GrpcMarshalling.marshalStream(
                        reflection.serverReflectionInfo(requests.asScala()).asJava(),
                        new ScalapbProtobufSerializer<>(ServerReflectionResponse$.MODULE$),
                        GrpcProtocolNative.newWriter(Identity$.MODULE$),
                        system,
                        errors));
        return NAMES.stream()
                .map(name -> new GrpcMethod("/" + name + "/ServerReflectionInfo", true, false, handler))
                .toList();
    }

    private static Stream<FileDescriptor> withImports(FileDescriptor file) {
        return Stream.concat(
                Stream.of(file), file.getDependencies().stream().flatMap(ReflectionGrpcService::withImports));
    }
}
