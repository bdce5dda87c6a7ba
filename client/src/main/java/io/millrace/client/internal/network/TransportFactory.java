package io.millrace.client.internal.network;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.Transport;
import io.millrace.protocol.net.EventLoop;
import io.millrace.protocol.v1.GetNativeEndpointRequest;
import io.millrace.protocol.v1.GetNativeEndpointResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The factory for stream transports. It uses the native protocol if the broker advertises a reachable native port, and
 * gRPC otherwise. Thread-safe.
 */
public final class TransportFactory implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(TransportFactory.class);

    /** Kept short, because a port behind a firewall never responds. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(2);
    /**
     * How long a native port is skipped after a connect timeout. Every new stream would otherwise wait for the timeout
     * again.
     */
    private static final long SKIP_NATIVE_NANOS = TimeUnit.MINUTES.toNanos(10);
    /** The timeout for looking up the native port. A broker that takes longer would not serve other requests either. */
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(10);

    /** The size limit of one response from a broker. */
    public static final int RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

    private final Transport mode;
    private final Executor executor;

    /** When connecting to each broker's native port last timed out. */
    private final Map<HostPort, Long> connectTimedOutAtNanos = new ConcurrentHashMap<>();

    private @Nullable EventLoop loop;
    private boolean closed;

    /** Creates a factory that runs blocking tasks, such as DNS lookups, on the given executor. */
    TransportFactory(Transport mode, Executor executor) {
        this.mode = mode;
        this.executor = executor;
    }

    /**
     * Opens the transport for one stream without blocking.
     *
     * @param channel the gRPC channel to the broker
     * @param responses receives the responses and the end of the stream
     * @return a stage that never fails
     */
    <OutT extends MessageLite, InT> CompletionStage<StreamTransport<OutT>> open(
            Channel channel,
            HostPort broker,
            MethodDescriptor<OutT, InT> method,
            Parser<InT> parser,
            StreamObserver<InT> responses) {
        Long timedOutAt = connectTimedOutAtNanos.get(broker);
        if (mode == Transport.GRPC || (timedOutAt != null && System.nanoTime() - timedOutAt < SKIP_NATIVE_NANOS)) {
            return CompletableFuture.completedFuture(new GrpcTransport<>(method, channel, responses));
        }
        return lookUpNativeEndpoint(channel)
                .thenComposeAsync(result -> connect(broker, result, method, parser, responses), executor)
                .handle((transport, failure) -> {
                    if (failure == null) {
                        return transport;
                    }
                    LOG.debug("No native connection to {}; falling back to gRPC", broker, failure);
                    return new GrpcTransport<>(method, channel, responses);
                });
    }

    /**
     * Looks up the broker's native endpoint. Fails if the broker does not support the native protocol, as in an older
     * version.
     */
    private static CompletableFuture<GetNativeEndpointResponse> lookUpNativeEndpoint(Channel channel) {
        CompletableFuture<GetNativeEndpointResponse> result = new CompletableFuture<>();
        ClientCalls.asyncUnaryCall(
                channel.newCall(
                        MessageServiceGrpc.getGetNativeEndpointMethod(),
                        CallOptions.DEFAULT.withDeadlineAfter(LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)),
                GetNativeEndpointRequest.getDefaultInstance(),
                new StreamObserver<GetNativeEndpointResponse>() {
                    @Override
                    public void onNext(GetNativeEndpointResponse response) {
                        result.complete(response);
                    }

                    @Override
                    public void onError(Throwable thrown) {
                        result.completeExceptionally(thrown);
                    }

                    @Override
                    public void onCompleted() {}
                });
        return result;
    }

    private <OutT extends MessageLite, InT> CompletionStage<StreamTransport<OutT>> connect(
            HostPort broker,
            GetNativeEndpointResponse endpoint,
            MethodDescriptor<OutT, InT> method,
            Parser<InT> parser,
            StreamObserver<InT> responses) {
        if (endpoint.getPort() == 0) {
            return CompletableFuture.failedFuture(new IOException("the broker advertises no native port"));
        }
        InetSocketAddress address = new InetSocketAddress(broker.host(), endpoint.getPort()); // may block on DNS
        String name = String.valueOf(method.getBareMethodName());
        CompletableFuture<StreamTransport<OutT>> established = new CompletableFuture<StreamTransport<OutT>>()
                .orTimeout(CONNECT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        EventLoop eventLoop = loop();
        eventLoop.execute(() -> {
            try {
                NativeTransport<OutT, InT> result = new NativeTransport<>(
                        eventLoop,
                        address,
                        endpoint.getIdentity(),
                        name,
                        parser,
                        responses,
                        RESPONSE_BYTES_MAX,
                        established);
                var unused = established.whenComplete((transport, failure) -> {
                    if (failure != null) {
                        result.close();
                    }
                });
            } catch (IOException | RuntimeException e) {
                established.completeExceptionally(e);
            }
        });
        return established.whenComplete((transport, failure) -> {
            if (failure instanceof TimeoutException) {
                connectTimedOutAtNanos.put(broker, System.nanoTime());
            }
        });
    }

    private synchronized EventLoop loop() {
        EventLoop current = loop;
        if (closed) {
            throw new IllegalStateException("the client was closed");
        }
        if (current == null) {
            try {
                current = new EventLoop(
                        EventLoop.Tick.NONE, error -> LOG.atLevel(error instanceof Error ? Level.ERROR : Level.DEBUG)
                                .setCause(error)
                                .log("Native connection closed after an error"));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            current.start("millrace-client-native-io");
            loop = current;
        }
        return current;
    }

    /** Closes all native connections. */
    @Override
    public synchronized void close() {
        closed = true;
        if (loop != null) {
            loop.close();
        }
    }
}
