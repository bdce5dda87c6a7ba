package io.millrace.cluster.attack;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import io.grpc.ServiceDescriptor;
import io.grpc.protobuf.ProtoServiceDescriptorSupplier;
import io.millrace.cluster.ProcessCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A method of one of Millrace's gRPC services. */
record GrpcCall(MethodDescriptor method) implements Call {
    private static final Pattern SERVICE = Pattern.compile("(?m)^service (\\w+)");

    /** Returns the methods of all services in the protocol's files. */
    static List<Call> all() throws IOException, ReflectiveOperationException {
        List<Call> calls = new ArrayList<>();
        try (Stream<Path> files = Files.list(ProcessCluster.HOME.resolve("protocol/src/main/proto/millrace/v1"))) {
            for (Path file : files.sorted().toList()) {
                Matcher service = SERVICE.matcher(Files.readString(file));
                while (service.find()) {
                    methodsOf(service.group(1)).forEach(method -> calls.add(new GrpcCall(method)));
                }
            }
        }
        return calls;
    }

    private static List<MethodDescriptor> methodsOf(String service) throws ReflectiveOperationException {
        var descriptor = (ServiceDescriptor) Class.forName("io.millrace.protocol.v1." + service + "Grpc")
                .getMethod("getServiceDescriptor")
                .invoke(null);
        return ((ProtoServiceDescriptorSupplier) Objects.requireNonNull(descriptor.getSchemaDescriptor()))
                .getServiceDescriptor()
                .getMethods();
    }

    @Override
    public String name() {
        return "grpc/" + method.getName();
    }

    @Override
    public byte[] encode(Arguments arguments) {
        return GrpcConnection.message(
                message(method.getInputType(), "", 0, arguments).toByteArray());
    }

    @Override
    public Reply exchange(TenantConnection connection, byte[] request) throws IOException {
        GrpcConnection grpc = connection.grpc();
        GrpcConnection.Call call = send(grpc, request);
        grpc.await(() -> call.hasEnded()
                || (method.isServerStreaming() && !call.messages().isEmpty()));
        List<byte[]> messages = call.messages();
        call.discardMessages();
        if (!messages.isEmpty()) {
            return reply(DynamicMessage.parseFrom(method.getOutputType(), messages.get(0)));
        } else if (call.header("grpc-status").isEmpty()) {
            throw new IOException("The broker has reset the stream or closed the connection");
        }
        return Reply.refused(call.header("millrace-error-reason") + " " + call.header("grpc-message"));
    }

    @Override
    public void sendWithoutReading(TenantConnection connection, List<byte[]> requests) throws IOException {
        GrpcConnection grpc = connection.grpc().withoutWindow();
        for (byte[] request : requests) {
            send(grpc, request);
        }
        grpc.ping();
    }

    private GrpcConnection.Call send(GrpcConnection grpc, byte[] request) throws IOException {
        GrpcConnection.Call call = grpc.start(method.getService().getName() + "/" + method.getName());
        grpc.send(call, request);
        if (!method.isClientStreaming()) {
            grpc.halfClose(call);
        }
        return call;
    }

    /** Of the fields of a oneof, the last one that is set wins. */
    private static Message message(Descriptor type, String prefix, int index, Arguments arguments) {
        DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
        for (FieldDescriptor field : type.getFields()) {
            String path = prefix + field.getName();
            if (field.isRepeated()) {
                int count = arguments.count(path);
                for (int i = 0; i < count; i++) {
                    value(field, path, i, arguments).ifPresent(value -> message.addRepeatedField(field, value));
                }
            } else if (!arguments.isOmitted(path)) {
                value(field, path, index, arguments).ifPresent(value -> message.setField(field, value));
            }
        }
        return message.build();
    }

    private static Optional<?> value(FieldDescriptor field, String path, int index, Arguments arguments) {
        return switch (field.getJavaType()) {
            case MESSAGE -> Optional.of(message(field.getMessageType(), path + ".", index, arguments));
            case STRING -> Optional.of(arguments.text(path, index, Integer.MAX_VALUE));
            case BYTE_STRING ->
                Optional.of(ByteString.copyFrom(
                        path.endsWith("record_batches") ? arguments.batch(path, index) : arguments.bytes(path, index)));
            case INT -> arguments.scalar(path, index).map(Integer::valueOf);
            case LONG -> arguments.scalar(path, index).map(Long::valueOf);
            case FLOAT -> arguments.scalar(path, index).map(Float::valueOf);
            case DOUBLE -> arguments.scalar(path, index).map(Double::valueOf);
            case BOOLEAN -> arguments.scalar(path, index).map(Boolean::valueOf);
            case ENUM ->
                arguments.scalar(path, index).map(Integer::valueOf).map(field.getEnumType()::findValueByNumber);
        };
    }

    private static Reply reply(Message message) {
        Map<String, Object> fields = new HashMap<>();
        List<List<Reply>> children = new ArrayList<>();
        message.getAllFields().forEach((field, value) -> {
            if (field.getJavaType() != FieldDescriptor.JavaType.MESSAGE) {
                fields.put(field.getName(), value);
            } else {
                List<?> elements = value instanceof List<?> list ? list : List.of(value);
                children.add(elements.stream()
                        .map(element -> reply((Message) element))
                        .toList());
            }
        });
        return message.getDescriptorForType().getName().equals("Error")
                ? Reply.refused(fields.get("reason") + " " + fields.get("message"))
                : new Reply(Optional.empty(), fields, children);
    }
}
