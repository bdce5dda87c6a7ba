package io.millrace.broker.listener.kafka;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.millrace.broker.listener.kafka.request.ConnectionResources;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.net.ClientConnectionRegistry;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.common.memory.MemoryPool;
import io.millrace.node.config.BrokerSettings.PortLimits;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.quota.VirtualQuotas;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metrics.KafkaApiMeters;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The Kafka protocol on in-memory channels with virtual time. The test completes the requests. */
final class EmbeddedKafkaServer {
    static final Duration RECEIVE_TIMEOUT = Duration.ofSeconds(30);
    static final Duration IDLE_TIMEOUT = Duration.ofMinutes(10);
    static final int MEMORY_BYTES = 8 << 20;
    static final int REQUEST_BYTES_MAX = 1 << 20;
    static final int IN_FLIGHT_MAX = 4;

    /** A request that has reached its handler. */
    record Call(ApiMessage data, KafkaRequest request, CompletableFuture<ApiMessage> response) {
        void succeed() {
            response.complete(ApiKeys.forId(data.apiKey()).messageType.newResponse());
        }
    }

    final ClientConnectionRegistry registry = new ClientConnectionRegistry(
            new PortLimits(1_000, 1_000, IDLE_TIMEOUT, RECEIVE_TIMEOUT, MEMORY_BYTES),
            () -> Long.MAX_VALUE,
            new MemoryPool("local_state_bytes", 1L << 30));
    private final Queue<Runnable> dispatcher = new ArrayDeque<>();
    final FrameQueue.Shared queues =
            new FrameQueue.Shared(dispatcher::add, new RequestBudget(new MemoryPool("in_flight_bytes", MEMORY_BYTES)));
    final VirtualQuotas quotas = new VirtualQuotas();
    final KafkaProtocol protocol;
    final List<Call> calls = new ArrayList<>();
    int unwrittenResponses;

    /** Serves all versions of Kafka's client APIs, except version 0 of Metadata. */
    EmbeddedKafkaServer(Authenticator authenticator) {
        KafkaHandlers handlers = new KafkaHandlers();
        for (ApiKeys key : ApiKeys.clientApis()) {
            if (!Set.of(ApiKeys.API_VERSIONS, ApiKeys.SASL_HANDSHAKE, ApiKeys.SASL_AUTHENTICATE)
                            .contains(key)
                    && key.hasValidVersion()) {
                int minVersion = key == ApiKeys.METADATA ? 1 : key.oldestVersion();
                handlers.add(key, minVersion, key.latestVersion(), ApiMessage.class, this::handle);
            }
        }
        KafkaApiMeters meters = new KafkaApiMeters(new SimpleMeterRegistry(), "any");
        var resources = new ConnectionResources.Factory(
                caller -> {
                    throw new AssertionError("No handler writes");
                },
                (caller, account) -> {
                    throw new AssertionError("No handler reads");
                },
                new ResponseMemoryPool(() -> MEMORY_BYTES));
        protocol = new KafkaProtocol(new KafkaService(
                handlers,
                new VersionNegotiation.Identity(Optional::empty, 1),
                authenticator,
                quotas.quotas(),
                new ExceptionMapper(reason -> {}),
                resources,
                key -> meters,
                queues,
                IN_FLIGHT_MAX,
                0,
                REQUEST_BYTES_MAX,
                REQUEST_BYTES_MAX,
                2 * REQUEST_BYTES_MAX));
    }

    private CompletionStage<ApiMessage> handle(ApiMessage data, KafkaRequest request) {
        Call call = new Call(data, request, new CompletableFuture<>());
        calls.add(call);
        unwrittenResponses++;
        request.onResponseWritten(() -> unwrittenResponses--);
        return call.response();
    }

    EmbeddedClient connect() {
        EmbeddedClient client = new EmbeddedClient();
        client.freezeTime();
        registry.accept(client, new InetSocketAddress(InetAddress.getLoopbackAddress(), 1), List.of(protocol));
        return client;
    }

    /** Runs the dispatcher and the event loop until both are idle. */
    void run(EmbeddedClient client) {
        do {
            while (!dispatcher.isEmpty()) {
                dispatcher.remove().run();
            }
            client.runPendingTasks();
        } while (!dispatcher.isEmpty());
    }
}
