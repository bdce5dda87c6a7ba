package io.millrace.client.internal.network;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.link.ChannelLoop;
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
public final class Wires implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Wires.class);

    /** Kept short, because a port behind a firewall never responds. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(2);
    /**
     * How long a native port is skipped after a connect timeout. Every new stream would otherwise wait for the timeout
     * again.
     */
    private static final long AVOIDED_NANOS = TimeUnit.MINUTES.toNanos(10);
    /** The timeout for looking up the native port. A broker that takes longer would not serve other requests either. */
    private static final Duration QUESTION_TIMEOUT = Duration.ofSeconds(10);

    /** The size limit of one response from a broker. */
    public static final int RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

    private final Executor executor;

    /** When connecting to each broker's native port last timed out. */
    private final Map<HostPort, Long> silentSinceNanos = new ConcurrentHashMap<>();

    private @Nullable ChannelLoop loop;
    private boolean closed;

    /** @param executor runs tasks that may block */
    Wires(Executor executor) {
        this.executor = executor;
    }

    /**
     * Opens the transport for one stream without blocking.
     *
     * @param channel the gRPC channel to the broker
     * @param responses receives the responses and the end of the stream
     * @return a stage that never fails
     */
    <M extends MessageLite, A> CompletionStage<Wire<M>> open(
            Channel channel,
            HostPort broker,
            MethodDescriptor<M, A> method,
            Parser<A> parser,
            StreamObserver<A> answers) {
        Long silentSince = silentSinceNanos.get(broker);
        if (silentSince != null && System.nanoTime() - silentSince < AVOIDED_NANOS) {
            return CompletableFuture.completedFuture(new GrpcWire<>(method, channel, answers));
        }
        return linkOf(channel)
                .thenComposeAsync(link -> connect(broker, link, method, parser, answers), executor)
                .handle((wire, failure) -> {
                    if (failure == null) {
                        return wire;
                    }
                    LOG.debug("No native connection to {}; falling back to gRPC", broker, failure);
                    return new GrpcWire<>(method, channel, answers);
                });
    }

    /**
     * Looks up the broker's native endpoint. Fails if the broker does not support the native protocol, as in an older
     * version.
     */
    private static CompletableFuture<GetNativeEndpointResponse> linkOf(Channel channel) {
        CompletableFuture<GetNativeEndpointResponse> link = new CompletableFuture<>();
        ClientCalls.asyncUnaryCall(
                channel.newCall(
                        MessageServiceGrpc.getGetNativeEndpointMethod(),
                        CallOptions.DEFAULT.withDeadlineAfter(QUESTION_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)),
                GetNativeEndpointRequest.getDefaultInstance(),
                new StreamObserver<GetNativeEndpointResponse>() {
                    @Override
                    public void onNext(GetNativeEndpointResponse answer) {
                        link.complete(answer);
                    }

                    @Override
                    public void onError(Throwable thrown) {
                        link.completeExceptionally(thrown);
                    }

                    @Override
                    public void onCompleted() {}
                });
        return link;
    }

    private <M extends MessageLite, A> CompletionStage<Wire<M>> connect(
            HostPort broker,
            GetNativeEndpointResponse where,
            MethodDescriptor<M, A> method,
            Parser<A> parser,
            StreamObserver<A> answers) {
        if (where.getPort() == 0) {
            return CompletableFuture.failedFuture(new IOException("the broker advertises no native port"));
        }
        InetSocketAddress address = new InetSocketAddress(broker.host(), where.getPort()); // may block on DNS
        String name = String.valueOf(method.getBareMethodName());
        CompletableFuture<Wire<M>> established =
                new CompletableFuture<Wire<M>>().orTimeout(CONNECT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        ChannelLoop running = loop();
        running.execute(() -> {
            try {
                LinkWire<M, A> link = new LinkWire<>(
                        running,
                        address,
                        where.getIdentity(),
                        name,
                        parser,
                        answers,
                        RESPONSE_BYTES_MAX,
                        established);
                var unused = established.whenComplete((wire, failure) -> {
                    if (failure != null) {
                        link.close();
                    }
                });
            } catch (IOException | RuntimeException e) {
                established.completeExceptionally(e);
            }
        });
        return established.whenComplete((wire, failure) -> {
            if (failure instanceof TimeoutException) {
                silentSinceNanos.put(broker, System.nanoTime());
            }
        });
    }

    private synchronized ChannelLoop loop() {
        ChannelLoop known = loop;
        if (closed) {
            throw new IllegalStateException("the client was closed");
        }
        if (known == null) {
            try {
                known = new ChannelLoop(ChannelLoop.Tick.NONE, trouble -> LOG.atLevel(
                                trouble instanceof Error ? Level.ERROR : Level.DEBUG)
                        .setCause(trouble)
                        .log("Native connection closed after an error"));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            known.start("millrace-client-links");
            loop = known;
        }
        return known;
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
