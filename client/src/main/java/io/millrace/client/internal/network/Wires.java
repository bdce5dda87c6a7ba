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
import io.millrace.protocol.v1.GetLinkRequest;
import io.millrace.protocol.v1.GetLinkResponse;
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

/** Opens the way for streams: a link, where the broker has a port for that and it can be reached; else gRPC. Thread-safe. */
public final class Wires implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Wires.class);

    /** A port behind a firewall does not answer at all. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(2);
    /** So long it is not tried again then: each stream would wait for nothing. */
    private static final long AVOIDED_NANOS = TimeUnit.MINUTES.toNanos(10);
    /** If the broker does not say where its port is for so long, it would not answer anything else either. */
    private static final Duration QUESTION_TIMEOUT = Duration.ofSeconds(10);

    /** The size limit of one response from a broker. */
    public static final int RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

    private final Executor executor;

    /** Since when nobody has answered at the port for links. */
    private final Map<HostPort, Long> silentSinceNanos = new ConcurrentHashMap<>();

    private @Nullable ChannelLoop loop;
    private boolean closed;

    /** @param executor for what may block */
    Wires(Executor executor) {
        this.executor = executor;
    }

    /**
     * Opens the way for one stream; does not block.
     *
     * @param channel to the broker
     * @param answers hears answers and the end of the stream
     * @return never fails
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
                    LOG.debug("No link to {}", broker, failure);
                    return new GrpcWire<>(method, channel, answers);
                });
    }

    /** Fails if the broker has none, as one of an earlier version. */
    private static CompletableFuture<GetLinkResponse> linkOf(Channel channel) {
        CompletableFuture<GetLinkResponse> link = new CompletableFuture<>();
        ClientCalls.asyncUnaryCall(
                channel.newCall(
                        MessageServiceGrpc.getGetLinkMethod(),
                        CallOptions.DEFAULT.withDeadlineAfter(QUESTION_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)),
                GetLinkRequest.getDefaultInstance(),
                new StreamObserver<GetLinkResponse>() {
                    @Override
                    public void onNext(GetLinkResponse answer) {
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
            GetLinkResponse where,
            MethodDescriptor<M, A> method,
            Parser<A> parser,
            StreamObserver<A> answers) {
        if (where.getPort() == 0) {
            return CompletableFuture.failedFuture(new IOException("the broker advertises no native port"));
        }
        InetSocketAddress address = new InetSocketAddress(broker.host(), where.getPort()); // which may ask DNS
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
                        .log("A connection ends"));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            known.start("millrace-client-links");
            loop = known;
        }
        return known;
    }

    /** Closes all links. */
    @Override
    public synchronized void close() {
        closed = true;
        if (loop != null) {
            loop.close();
        }
    }
}
