package io.millrace.broker.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.broker.routing.RequestRouter;
import io.millrace.broker.routing.Traffic;
import io.millrace.partition.raft.Payload;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests writes to a partition that never responds. */
class ClientWritesTest {
    private final TestInbox<RequestRouter.Command> router = TestInbox.create();
    private final PartitionGateway gateway =
            new PartitionGateway(List.of(router.getRef()), () -> 0, () -> 1_000, () -> 100, Traffic.NONE);
    private final RequestMemory pending = new RequestMemory(() -> 100, () -> Long.MAX_VALUE);
    private final AnswerMemory answers = new AnswerMemory(() -> 1_000);

    private ClientWrites callOf(String connection) {
        return new ClientWrites(gateway, pending, answers.open(connection));
    }

    private static void send(ClientWrites writes, int bytes) {
        var unused = writes.send(
                new PartitionTarget("orders", 7, 0), new Request.Produce(Payload.wrap(new byte[bytes]), 1), 1_000);
    }

    @Test
    void pendingWritesCountAgainstOwnConnectionEvenAfterCallEnds() {
        ClientWrites first = callOf("greedy");
        ClientWrites second = callOf("greedy");
        send(first, 60);
        send(second, 40);

        assertThatThrownBy(() -> send(second, 1))
                .isInstanceOfSatisfying(FailureException.class, thrown -> assertThat(thrown.failure())
                        .isInstanceOf(Failure.Overloaded.class));
        send(callOf("modest"), 100);
        assertThat(gateway.pendingBytes()).isEqualTo(200);

        first.end();
        assertThatThrownBy(() -> send(second, 1)).isInstanceOf(FailureException.class);
        assertThat(gateway.pendingBytes()).isEqualTo(200);
    }
}
