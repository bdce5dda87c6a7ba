package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import com.google.protobuf.Descriptors.MethodDescriptor;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiException;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.v1.GroupService;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.requests.memory.RequestBudget;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CallChargesTest {
    private final RequestBudget requests = new RequestBudget(new MemoryPool("in_flight_bytes", 3 << 19));
    private final Capacity state = new Capacity("connection_bytes", 39 << 10);
    private final CallCharges charges = new CallCharges(requests, state);
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final CompletableFuture<HttpResponse> response = new CompletableFuture<>();

    @Test
    void cancelledCallStaysChargedForItsParsedRequestUntilItsHandlerCompletes() {
        start("Heartbeat", heartbeat(10_000), "User:eve");
        ended.complete(null);

        assertThat(requests.usage().used()).isGreaterThan(640_000);
        assertThatThrownBy(() -> start("Heartbeat", heartbeat(10_000), "User:eve"))
                .isInstanceOf(ApiException.class);
        response.complete(HttpResponse.create());
        assertThat(requests.usage().used()).isZero();
    }

    @Test
    void streamsHaveAFairShareAndDoNotStopUnaryCalls() {
        start("Consume", HttpRequest.create(), "User:eve");
        assertThatThrownBy(() -> start("Consume", HttpRequest.create(), "User:eve"))
                .isInstanceOf(ApiException.class);
        start("Heartbeat", heartbeat(1), "User:eve");

        response.complete(HttpResponse.create());
        assertThat(state.used()).isPositive();
        ended.complete(null);
        assertThat(state.used()).isZero();
    }

    private void start(String name, HttpRequest request, String principal) {
        MethodDescriptor method = GroupService.description
                .descriptor()
                .findServiceByName("GroupService")
                .findMethodByName(name);
        var _ = charges.track(method, request, Owner.ofAccount(principal), ended, () -> response);
    }

    private static HttpRequest heartbeat(int topics) {
        byte[] message = HeartbeatRequest.newBuilder()
                .setSubscription(MemberSubscription.newBuilder().addAllTopics(Collections.nCopies(topics, "t")))
                .build()
                .toByteArray();
        return HttpRequest.create()
                .withEntity(
                        ByteBuffer.allocate(5 + message.length).put(5, message).array());
    }
}
