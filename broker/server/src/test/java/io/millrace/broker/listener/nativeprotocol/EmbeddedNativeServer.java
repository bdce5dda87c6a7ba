package io.millrace.broker.listener.nativeprotocol;

import com.google.protobuf.MessageLite;
import io.millrace.broker.listener.net.ClientConnectionRegistry;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.node.config.BrokerSettings.PortLimits;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.request.RequestContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The native protocol on in-memory channels with virtual time. The test runs the dispatcher and completes requests. */
final class EmbeddedNativeServer implements NativeService {
    static final Duration RECEIVE_TIMEOUT = Duration.ofSeconds(30);
    static final Duration IDLE_TIMEOUT = Duration.ofMinutes(10);
    static final int MEMORY_BYTES = 8 << 20;
    static final int REQUEST_BYTES_MAX = 2 << 20;
    static final int IN_FLIGHT_MAX = 4;

    final ClientConnectionRegistry registry = new ClientConnectionRegistry(
            new PortLimits(1_000, 1_000, IDLE_TIMEOUT, RECEIVE_TIMEOUT, MEMORY_BYTES), Long.MAX_VALUE);
    private final Queue<Runnable> dispatcher = new ArrayDeque<>();
    final FrameQueue.Shared queues = new FrameQueue.Shared(dispatcher::add, new WorkBacklog("test", 2L * MEMORY_BYTES));
    final NativeProtocol protocol = new NativeProtocol(this, queues, IN_FLIGHT_MAX);

    /** The correlation ids of the requests that reached the API, in order. */
    final List<Long> handled = new ArrayList<>();

    private final Queue<Runnable> completions = new ArrayDeque<>();
    Optional<String> clusterId = Optional.of("own");
    Authenticator authenticator = Authenticator.DISABLED;
    int openSessions;
    int unreleasedResponses;

    @Override
    public Authenticator authenticator() {
        return authenticator;
    }

    @Override
    public NativeSession<?> openProduceStream(RequestContext caller) {
        openSessions++;
        return NativeSession.produce(
                REQUEST_BYTES_MAX,
                request -> respondLater(
                        request.getCorrelationId(),
                        ProduceStreamResponse.newBuilder()
                                .setCorrelationId(request.getCorrelationId())
                                .build()),
                () -> openSessions--);
    }

    /** A fetch returns its own topic name as record batches, so that a test can choose the size of the response. */
    @Override
    public NativeSession<?> openFetchStream(RequestContext caller) {
        openSessions++;
        return NativeSession.fetch(
                request -> {
                    var response = FetchStreamResponse.newBuilder().setCorrelationId(request.getCorrelationId());
                    response.getResponseBuilder()
                            .setRecordBatches(request.getRequest().getTopicBytes());
                    return respondLater(request.getCorrelationId(), response.build());
                },
                () -> openSessions--);
    }

    private <T> CompletionStage<OutboundResponse<T>> respondLater(long id, T response) {
        CompletableFuture<OutboundResponse<T>> result = new CompletableFuture<>();
        handled.add(id);
        unreleasedResponses++;
        completions.add(() -> result.complete(new OutboundResponse<>(response, () -> unreleasedResponses--)));
        return result;
    }

    @Override
    public Optional<String> clusterId() {
        return clusterId;
    }

    @Override
    public Error report(ApiError error) {
        return error.toProto();
    }

    /** Passes the queued requests to the API. */
    void dispatch() {
        runAll(dispatcher);
    }

    /** Dispatches and completes requests until there are no more. */
    void respond(EmbeddedClient client) {
        do {
            dispatch();
            runAll(completions);
            client.runPendingTasks();
        } while (!dispatcher.isEmpty());
    }

    private static void runAll(Queue<Runnable> tasks) {
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
    }

    EmbeddedClient connect() {
        EmbeddedClient client = new EmbeddedClient();
        client.freezeTime();
        registry.accept(client, new InetSocketAddress(InetAddress.getLoopbackAddress(), 1), List.of(protocol));
        return client;
    }

    static byte[] frame(MessageLite message) {
        return ByteBuffer.allocate(Integer.BYTES + message.getSerializedSize())
                .putInt(message.getSerializedSize())
                .put(message.toByteArray())
                .array();
    }
}
