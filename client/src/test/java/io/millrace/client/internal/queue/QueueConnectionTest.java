package io.millrace.client.internal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.SessionStream;
import io.millrace.protocol.v1.QueueSubscribed;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Tests the move of a queue consumer's stream to another broker. */
class QueueConnectionTest implements QueueConnection.Connector, QueueConnection.Listener {
    private static final ReceiveResponse ELSEWHERE =
            ReceiveResponse.newBuilder().setCoordinator(2).build();

    private final List<String> events = new ArrayList<>();
    private final List<Stream> streams = new ArrayList<>();
    private final QueueConnection connection = new QueueConnection(
            this,
            "group",
            DefaultQueueConsumerTest.CLIENT,
            this,
            new DefaultQueueConsumerTest.ManualTimers(),
            _ -> Duration.ZERO,
            this);

    @Test
    void nextStreamOpensWithTheSameMemberAfterTheLastResponseOfTheOldOne() {
        Stream old = startMove();
        assertThat(connection.stream()).isNull();
        old.responses.accept(ELSEWHERE);
        old.ended.complete(null);

        assertThat(events)
                .containsExactly(
                        "keep leases", "half-close", "response", "disconnected", "open as member", "connected");
        assertThat(connection.stream()).isSameAs(streams.get(1));
    }

    @Test
    void closingDuringAMoveLeavesTheGroupOnTheNextStream() {
        Stream old = startMove();
        events.clear();
        connection.close(Duration.ofSeconds(1), () -> events.add("closed"));
        old.ended.complete(null);
        streams.get(1).ended.complete(null);

        assertThat(events).containsExactly("disconnected", "open as member", "connected", "half-close", "closed");
    }

    private Stream startMove() {
        connection.connect();
        streams.getFirst().responses.accept(ELSEWHERE);
        events.subList(0, events.indexOf("response") + 1).clear();
        return streams.getFirst();
    }

    @Override
    public CompletableFuture<SessionStream<ReceiveRequest, ReceiveResponse>> connect(
            String memberId, Consumer<ReceiveResponse> onResponse) {
        events.add("open as " + memberId);
        streams.add(new Stream(onResponse));
        return CompletableFuture.completedFuture(streams.getLast());
    }

    @Override
    public void considerMove(ReceiveResponse response, Runnable move) {
        if (response.hasCoordinator()) {
            move.run();
        }
    }

    @Override
    public void onConnected(ReceiveResponse firstResponse) {
        events.add("connected");
    }

    @Override
    public void onResponse(ReceiveResponse response) {
        events.add("response");
    }

    @Override
    public void onDisconnected() {
        events.add("disconnected");
    }

    @Override
    public void onFailed(MillraceException failure) {
        events.add("failed");
    }

    private final class Stream implements SessionStream<ReceiveRequest, ReceiveResponse> {
        final CompletableFuture<Void> ended = new CompletableFuture<>();
        final Consumer<ReceiveResponse> responses;

        Stream(Consumer<ReceiveResponse> responses) {
            this.responses = responses;
        }

        @Override
        public ReceiveResponse firstResponse() {
            return ReceiveResponse.newBuilder()
                    .setSubscribed(QueueSubscribed.newBuilder().setMemberId("member"))
                    .build();
        }

        @Override
        public void send(ReceiveRequest request) {
            events.add(request.getKeepLeases() ? "keep leases" : "request");
        }

        @Override
        public void halfClose() {
            events.add("half-close");
        }

        @Override
        public void cancel(String reason) {
            events.add("cancel");
        }

        @Override
        public CompletableFuture<Void> ended() {
            return ended;
        }
    }
}
