package io.millrace.broker;

import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoServiceDescriptorSupplier;
import io.grpc.protobuf.ProtoUtils;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.testing.Checkout;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A client that sends any request to a secure broker, by its name in {@link PermissionsTable} and with a JSON body.
 * Responses are text, in which each error appears as {@code reason: NAME}.
 */
final class AnyRequestClient {
    /** The methods of all services in the protocol's files, by name. */
    static final Map<String, MethodDescriptor> RPCS = rpcs();

    private static final int TIMEOUT_SECONDS = 60;

    private final TestBroker broker;
    private final Optional<String> authorization;
    private final ManagedChannel channel;
    private final HttpClient http;

    /** An open gRPC call. */
    record Call(ClientCall<Message, Message> call, BlockingQueue<String> responses) implements AutoCloseable {
        String next() throws InterruptedException {
            return Objects.requireNonNull(responses.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS), "no response");
        }

        @Override
        public void close() {
            call.cancel("the test is done", null);
        }
    }

    AnyRequestClient(TestBroker broker, Optional<String> authorization, Optional<CertifiedKey> certificate) {
        this.broker = broker;
        this.authorization = authorization;
        this.channel = broker.newChannel(authorization, certificate);
        this.http = broker.httpClient(certificate);
    }

    private static Map<String, MethodDescriptor> rpcs() {
        Map<String, MethodDescriptor> methods = new TreeMap<>();
        try (Stream<Path> files = Files.walk(Checkout.ROOT.resolve("protocol/src/main"))) {
            for (Path file : files.filter(one -> one.toString().matches(".*millrace.*\\.proto"))
                    .toList()) {
                String text = Files.readString(file);
                if (!text.contains("package millrace.v1;")) {
                    continue;
                }
                for (MatchResult service : Pattern.compile("(?m)^service (\\w+)")
                        .matcher(text)
                        .results()
                        .toList()) {
                    var descriptor =
                            (ServiceDescriptor) Class.forName("io.millrace.protocol.v1." + service.group(1) + "Grpc")
                                    .getMethod("getServiceDescriptor")
                                    .invoke(null);
                    ((ProtoServiceDescriptorSupplier) Objects.requireNonNull(descriptor.getSchemaDescriptor()))
                            .getServiceDescriptor()
                            .getMethods()
                            .forEach(method -> methods.put(method.getName(), method));
                }
            }
        } catch (IOException | ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
        return methods;
    }

    /** Sends one request and returns the first response. The JSON may use single quotes. */
    String send(String request, String json) throws Exception {
        if (request.startsWith("GET ") || request.startsWith("POST ")) {
            return sendHttp(request, json);
        }
        try (Call call = open(request, json)) {
            return call.next();
        }
    }

    /** Starts a gRPC call. The standard services, which are named in full, get an empty message. */
    Call open(String rpc, String json) throws IOException {
        MethodDescriptor method = RPCS.get(rpc);
        Message request = method == null ? Empty.getDefaultInstance() : parse(method, json);
        Message response = method == null ? request : DynamicMessage.getDefaultInstance(method.getOutputType());
        ClientCall<Message, Message> call = channel.newCall(
                io.grpc.MethodDescriptor.newBuilder(ProtoUtils.marshaller(request), ProtoUtils.marshaller(response))
                        .setType(io.grpc.MethodDescriptor.MethodType.BIDI_STREAMING)
                        .setFullMethodName(method == null ? rpc : fullName(method))
                        .build(),
                CallOptions.DEFAULT);
        BlockingQueue<String> responses = new LinkedBlockingQueue<>();
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(Message message) {
                        responses.add(message.toString());
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        if (status.isOk()) {
                            responses.add("completed");
                        } else if (status.getCode() == Status.Code.UNAVAILABLE
                                && trailers.keys().isEmpty()) {
                            responses.add("reason: CONNECTION_LOST " + status);
                        } else if (status.getCode() != Status.Code.CANCELLED) {
                            var error = SingleBrokerTestBase.errorOf(status.asRuntimeException(trailers));
                            responses.add("reason: " + error.reason() + " " + status.getDescription());
                        }
                    }
                },
                new Metadata());
        call.request(Integer.MAX_VALUE);
        call.sendMessage(request);
        if (method == null || !method.isClientStreaming()) {
            call.halfClose();
        }
        return new Call(call, responses);
    }

    String sendHttp(String endpoint, String json, String... header) throws Exception {
        String[] parts = endpoint.split(" ", 2);
        HttpRequest.Builder request = HttpRequest.newBuilder(broker.httpUri(parts[1]));
        if (parts[0].equals("POST")) {
            request.header("Content-Type", "application/json")
                    .POST(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')));
        }
        authorization.ifPresent(value -> request.header("Authorization", value));
        if (header.length > 0) {
            request.headers(header);
        }
        HttpResponse<String> response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() == 200) {
            return response.body().replace("reason: ", ""); // the OpenAPI document has examples of errors
        }
        String reason = Pattern.compile("\"([A-Z_]{5,})\"")
                .matcher(response.body())
                .results()
                .map(found -> found.group(1))
                .findFirst()
                .orElse("HTTP_" + response.statusCode());
        return "reason: " + reason + " " + response.body();
    }

    private static String fullName(MethodDescriptor method) {
        return method.getService().getFullName() + "/" + method.getName();
    }

    private static Message parse(MethodDescriptor method, String json) throws IOException {
        DynamicMessage.Builder request = DynamicMessage.newBuilder(method.getInputType());
        JsonFormat.parser().merge(json.replace('\'', '"'), request);
        return request.build();
    }
}
