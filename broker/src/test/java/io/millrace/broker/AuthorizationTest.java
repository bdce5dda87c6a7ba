package io.millrace.broker;

import static io.millrace.broker.SingleBrokerTestBase.errorOf;
import static io.millrace.broker.SingleBrokerTestBase.failure;
import static io.millrace.broker.SingleBrokerTestBase.fetch;
import static io.millrace.broker.SingleBrokerTestBase.records;
import static io.millrace.broker.SingleBrokerTestBase.value;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.millrace.broker.listener.http.RegisteredEndpoints;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.GroupSummary;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import io.millrace.protocol.v1.Topic;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests that every gRPC method and every HTTP endpoint asks the authorizer, against a real broker. */
@Tag("slow")
class AuthorizationTest {
    /** The requests for methods whose empty request names no resource. */
    private static final Map<String, String> REQUESTS = Map.of(
            "GetMetadata", "topics: ['', '']",
            "Subscribe", "partitions {}");

    /** These are never denied. They omit what the caller may not see. */
    private static final Set<String> LISTINGS =
            Set.of("ListTopics", "ListGroups", "GET /api/v1/topics", "GET /api/v1/groups");

    /** These reveal nothing about the cluster. */
    private static final Set<String> OPEN = Set.of("GET /alive", "GET /ready", "GET /api/v1/openapi.yaml");

    private static final List<String> CHECKS = new CopyOnWriteArrayList<>();
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static volatile Predicate<String> allowed = check -> true;

    private static TestBroker broker;
    private static MessageServiceGrpc.MessageServiceBlockingStub messages;
    private static AdminServiceGrpc.AdminServiceBlockingStub admin;
    private static GroupServiceGrpc.GroupServiceBlockingStub groups;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of(), (principal, client, operation, resource) -> {
            String check = (operation + " " + resource.type() + " " + resource.name()).strip();
            if (!resource.name().equals("g")) { // A Consume stream may still be leaving when the next test starts.
                CHECKS.add(check);
            }
            return principal.equals(Principal.ANONYMOUS)
                    && client.getAddress().isLoopbackAddress()
                    && allowed.test(check);
        });
        messages = MessageServiceGrpc.newBlockingStub(broker.channel());
        admin = AdminServiceGrpc.newBlockingStub(broker.channel());
        groups = GroupServiceGrpc.newBlockingStub(broker.channel());
        for (String name : List.of("public", "secret")) {
            admin.createTopic(CreateTopicRequest.newBuilder()
                    .setName(name)
                    .setPartitions(1)
                    .setReplicationFactor(1)
                    .build());
            messages.produce(records(name, 0, value("first")));
            groups.commitOffsets(commit(name, name));
        }
        groups.commitOffsets(commit("mixed", "public", "secret"));
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static CommitOffsetsRequest commit(String group, String... topics) {
        CommitOffsetsRequest.Builder request = CommitOffsetsRequest.newBuilder().setGroup(group);
        Stream.of(topics)
                .forEach(topic -> request.addOffsetsBuilder().setTopic(topic).setOffset(1));
        return request.build();
    }

    private static void allow(Predicate<String> checks) {
        allowed = checks;
        CHECKS.clear();
    }

    private static void denySecrets() {
        allow(check -> !check.contains("secret"));
    }

    static Stream<Named<MethodDescriptor>> grpcMethods() {
        return Stream.of(
                        ProduceRequest.getDescriptor(),
                        CreateTopicRequest.getDescriptor(),
                        HeartbeatRequest.getDescriptor(),
                        GetMetadataRequest.getDescriptor())
                .flatMap(type -> type.getFile().getServices().stream())
                .flatMap(service -> service.getMethods().stream())
                .filter(method -> !LISTINGS.contains(method.getName()) && !OPEN.contains(method.getName()))
                .filter(method -> !method.getName().equals("Consume")) // has its own test
                .map(method -> Named.of(method.getName(), method));
    }

    /** Most of these requests are invalid, so a denial shows that authorization comes before validation. */
    @ParameterizedTest
    @MethodSource("grpcMethods")
    void everyGrpcMethodAsksOnceBeforeValidating(MethodDescriptor method) throws Exception {
        DynamicMessage.Builder request = DynamicMessage.newBuilder(method.getInputType());
        TextFormat.merge(REQUESTS.getOrDefault(method.getName(), ""), request);
        ClientCall<Message, Message> call = broker.channel()
                .newCall(
                        io.grpc.MethodDescriptor.<Message, Message>newBuilder(
                                        ProtoUtils.marshaller(request.getDefaultInstanceForType()),
                                        ProtoUtils.marshaller(
                                                DynamicMessage.getDefaultInstance(method.getOutputType())))
                                .setType(io.grpc.MethodDescriptor.MethodType.SERVER_STREAMING)
                                .setFullMethodName(method.getService().getFullName() + "/" + method.getName())
                                .build(),
                        CallOptions.DEFAULT);
        allow(check -> false);

        List<String> outcomes = new ArrayList<>();
        try {
            ClientCalls.blockingServerStreamingCall(call, request.build())
                    .forEachRemaining(response -> outcomes.add(response.toString()));
        } catch (StatusRuntimeException e) {
            outcomes.add(errorOf(e).reason().name());
        }

        assertThat(outcomes).singleElement().asString().contains("NOT_AUTHORIZED");
        assertThat(CHECKS).hasSize(1);
    }

    /** The stream is built from the group and fetch operations, so its first check is that of the join. */
    @Test
    void consumeStreamFailsIfTheJoinIsDenied() {
        CompletableFuture<String> outcome = new CompletableFuture<>();
        allow(check -> false);

        GroupServiceGrpc.newStub(broker.channel())
                .consume(new StreamObserver<>() {
                    @Override
                    public void onNext(ConsumeResponse response) {
                        outcome.complete(response.toString());
                    }

                    @Override
                    public void onError(Throwable thrown) {
                        outcome.complete(thrown.getMessage());
                    }

                    @Override
                    public void onCompleted() {
                        outcome.complete("completed");
                    }
                })
                .onNext(ConsumeRequest.newBuilder()
                        .setSubscribe(
                                ConsumeSubscription.newBuilder().setGroup("g").addTopics("public"))
                        .build());

        assertThat(outcome.join()).startsWith("PERMISSION_DENIED").contains("READ", "GROUP 'g'");
    }

    static Stream<String> httpEndpoints() {
        return Stream.concat(
                        RegisteredEndpoints.of(broker.broker().system()).stream(),
                        Stream.of("GET /cluster/members", "POST /bootstrap/status"))
                .filter(endpoint -> !LISTINGS.contains(endpoint) && !OPEN.contains(endpoint))
                .sorted();
    }

    @ParameterizedTest
    @MethodSource("httpEndpoints")
    void everyHttpEndpointAsksOnceBeforeValidating(String endpoint) throws Exception {
        allow(check -> false);

        HttpResponse<String> response = http(endpoint.replaceAll("\\{\\w+}", "7"));

        assertThat(response.statusCode()).isEqualTo(403);
        assertThat(response.body()).contains("NOT_AUTHORIZED");
        assertThat(CHECKS).hasSize(1);
    }

    @ParameterizedTest
    @MethodSource("httpEndpoints")
    void everyHttpEndpointRejectsAForeignOrigin(String endpoint) throws Exception {
        allow(check -> true);

        HttpResponse<String> response = http(endpoint.replaceAll("\\{\\w+}", "7"), "Origin", "http://evil.example");

        assertThat(response.statusCode()).isEqualTo(403);
        assertThat(response.body()).contains("ORIGIN_NOT_ALLOWED");
        assertThat(CHECKS).isEmpty();
    }

    private static HttpResponse<String> http(String endpoint, String... header) throws Exception {
        String[] parts = endpoint.split(" ", 2);
        HttpRequest.Builder request = HttpRequest.newBuilder(
                URI.create("http://" + broker.settings().http().address() + parts[1]));
        if (parts[0].equals("POST")) {
            request.header("Content-Type", "application/json").POST(HttpRequest.BodyPublishers.ofString("{}"));
        }
        if (header.length > 0) {
            request.headers(header);
        }
        return HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void allowedRequestsAreCheckedOnce() {
        allow(check -> true);

        messages.produce(records("public", 0, value("more")));
        messages.fetch(fetch("public", 0, 0).build());
        groups.commitOffsets(commit("public", "public"));

        assertThat(CHECKS)
                .containsExactly("WRITE TOPIC public", "READ TOPIC public", "READ GROUP public", "READ TOPIC public");
    }

    @Test
    void listingsOmitWhatTheCallerMayNotDescribe() throws Exception {
        denySecrets();

        assertThat(admin.listTopics(ListTopicsRequest.getDefaultInstance()).getTopicsList())
                .extracting(Topic::getName)
                .containsExactly("public");
        assertThat(ClusterServiceGrpc.newBlockingStub(broker.channel())
                        .getMetadata(GetMetadataRequest.getDefaultInstance())
                        .getTopicsList())
                .extracting(Topic::getName)
                .containsExactly("public");
        assertThat(groups.listGroups(ListGroupsRequest.getDefaultInstance()).getGroupsList())
                .extracting(GroupSummary::getGroup)
                .containsExactly("mixed", "public");
        assertThat(groups.fetchOffsets(FetchOffsetsRequest.newBuilder()
                                .setGroup("mixed")
                                .build())
                        .toString())
                .contains("public")
                .doesNotContain("secret");
        assertThat(http("GET /api/v1/topics").body()).contains("public").doesNotContain("secret");
        assertThat(http("GET /api/v1/groups").body()).contains("public").doesNotContain("secret");
        assertThat(http("GET /api/v1/groups/mixed").body())
                .contains("NOT_AUTHORIZED")
                .doesNotContain("secret");
    }

    @Test
    void denialDoesNotRevealWhetherATopicExists() {
        denySecrets();

        String existing =
                failure(() -> messages.fetch(fetch("secret", 0, 0).build())).toString();
        String missing =
                failure(() -> messages.fetch(fetch("secret2", 0, 0).build())).toString();

        assertThat(missing.replace("secret2", "secret")).isEqualTo(existing).contains("NOT_AUTHORIZED");
    }

    @Test
    void internalTopicsRequireClusterRights() {
        allow(check -> !check.contains("CLUSTER"));

        assertThat(failure(() -> messages.fetch(fetch("__groups", 0, 0).build()))
                        .reason())
                .isEqualTo(ErrorReason.NOT_AUTHORIZED);
        assertThat(admin.listTopics(ListTopicsRequest.newBuilder()
                                .setIncludeInternal(true)
                                .build())
                        .getTopicsList())
                .extracting(Topic::getName)
                .containsExactly("public", "secret");
    }

    @Test
    void denialOfOneTopicLeavesTheRestOfTheRequestIntact() {
        FetchRequest.Builder fetch = FetchRequest.newBuilder();
        Stream.of("public", "secret")
                .forEach(topic -> fetch.addPartitionsBuilder().setTopic(topic));
        denySecrets();

        FetchResponse fetched = messages.fetch(fetch.build());

        assertThat(fetched.getPartitions(0).getError().getReason()).isNotEqualTo(ErrorReason.NOT_AUTHORIZED);
        assertThat(fetched.getPartitions(1).getError().getReason()).isEqualTo(ErrorReason.NOT_AUTHORIZED);
        assertThat(fetched.getPartitions(1).getRecordsList()).isEmpty();
        assertThat(groups.commitOffsets(commit("mixed", "public", "secret")).getResultsList())
                .extracting(result -> result.getError().getReason())
                .containsExactly(ErrorReason.ERROR_REASON_UNSPECIFIED, ErrorReason.NOT_AUTHORIZED);
    }

    @Test
    void subscriptionEndsWhenAccessIsRevoked() {
        allow(check -> true);
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
        request.addPartitionsBuilder().setTopic("secret");
        Iterator<SubscribeResponse> stream =
                messages.withDeadlineAfter(1, TimeUnit.MINUTES).subscribe(request.build());
        assertThat(stream.next().getEnded()).isFalse();

        allow(check -> !check.startsWith("READ"));
        messages.produce(records("secret", 0, value("ends the read in progress")));

        List<SubscribeResponse> rest = new ArrayList<>();
        stream.forEachRemaining(rest::add);
        assertThat(rest.get(rest.size() - 1).getFetched().getError().getReason())
                .isEqualTo(ErrorReason.NOT_AUTHORIZED);
    }
}
