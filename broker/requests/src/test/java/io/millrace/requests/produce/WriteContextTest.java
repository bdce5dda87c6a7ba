package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.common.dispatch.Tenant;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.routing.RequestRouter;
import io.millrace.raft.model.Payload;
import io.millrace.requests.memory.RequestMemoryPool;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

/** Tests writes to a partition that never responds. */
class WriteContextTest {
    private final TestInbox<RequestRouter.Command> router = TestInbox.create();
    private final PartitionGateway gateway = new PartitionGateway(
                    List.of(router.getRef()), () -> 0, () -> 1_000, () -> 100, RequestListener.NONE)
            .as(Owner.NONE);
    private final RequestMemoryPool pending = new RequestMemoryPool(() -> 100);
    private final ResponseMemoryPool responseMemory = new ResponseMemoryPool(() -> 1_000);

    private WriteContext callOf(String connection) {
        return new WriteContext(
                RequestContext.anonymous(ConnectionId.UNKNOWN), gateway, pending, responseMemory.open(connection));
    }

    private static void send(WriteContext writes, int bytes) {
        var _ = writes.send(
                new PartitionTarget("orders", 7, 0),
                new PartitionRequest.Produce(Payload.wrap(new byte[bytes]), 1),
                1_000,
                OptionalInt.empty());
    }

    private static CompletionStage<?> sendInTransaction(WriteContext writes, int bytes, CompletionStage<Long> number) {
        return writes.sendInTransaction(
                new PartitionTarget("orders", 7, 0),
                new PartitionRequest.Produce(Payload.wrap(new byte[bytes]), 1),
                1_000,
                OptionalInt.empty(),
                new TransactionalWrite("id", true),
                new ProducerIdentity(1, (short) 0),
                () -> number);
    }

    @Test
    void writeThatWaitsForItsCoordinatorHoldsMemoryAndIsDroppedIfItsCallEnds() {
        WriteContext writes = callOf("one");
        CompletableFuture<Long> number = new CompletableFuture<>();
        CompletionStage<?> waiting = sendInTransaction(writes, 60, number);

        assertThatThrownBy(() -> sendInTransaction(writes, 41, number)).isInstanceOf(ApiException.class);
        assertThat(gateway.pendingBytes()).isEqualTo(60);

        writes.close();
        number.complete(1L);

        assertThat(waiting).isCompletedExceptionally();
        assertThat(router.hasMessages()).isFalse();
        assertThat(sendInTransaction(callOf("one"), 100, number)).isNotDone();
        assertThat(gateway.pendingBytes()).isEqualTo(100);
    }

    @Test
    void pendingWritesCountAgainstOwnConnectionEvenAfterCallEnds() {
        WriteContext first = callOf("greedy");
        WriteContext second = callOf("greedy");
        send(first, 60);
        send(second, 40);

        assertThatThrownBy(() -> send(second, 1))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error()).isInstanceOf(RequestError.Overloaded.class));
        send(callOf("modest"), 100);
        assertThat(gateway.pendingBytes()).isEqualTo(200);

        first.close();
        assertThatThrownBy(() -> send(second, 1)).isInstanceOf(ApiException.class);
        assertThat(gateway.pendingBytes()).isEqualTo(200);
    }

    @Test
    void requestUsesTheShareOfItsOwnerWhateverTheCurrentTenantIs() {
        PartitionGateway eve = gateway.as(Owner.ofAccount("User:eve"));
        new Tenant("User:bob").call(() -> eve.hold(900));

        assertThatThrownBy(() -> eve.hold(1)).isInstanceOf(ApiException.class);
        new Tenant("User:eve")
                .call(() -> gateway.as(Owner.ofAccount("User:bob")).hold(50));
        new Tenant("User:eve").call(() -> gateway.as(Owner.NONE).hold(50));
    }

    @Test
    void gatewayWithoutAnOwnerRejectsRequests() {
        var shared = new PartitionGateway(List.of(), () -> 0, () -> 1_000, () -> 100, RequestListener.NONE);

        assertThatThrownBy(() -> shared.hold(1)).hasMessageContaining("no owner");
    }
}
