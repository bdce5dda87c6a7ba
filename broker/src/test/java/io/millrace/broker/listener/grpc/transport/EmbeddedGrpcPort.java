package io.millrace.broker.listener.grpc.transport;

import akka.grpc.Trailers;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.Trailer;
import akka.http.javadsl.model.headers.RawHeader;
import akka.stream.Materializer;
import akka.util.ByteString;
import io.grpc.Status;
import io.millrace.broker.listener.net.ClientConnectionRegistry;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiException;
import io.millrace.node.config.BrokerSettings.PortLimits;
import io.millrace.node.security.authentication.Authenticator;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.FileRegion;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.Channels;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** A client port without sockets and with virtual time. Everything runs on the test's thread. */
final class EmbeddedGrpcPort {
    static final int MESSAGE_BYTES_MAX = 2 << 20;
    static final int RECEIVE_BYTES_MAX = 8 << 20;
    static final int CALLS_MAX = 1_500;
    static final Duration RECEIVE_TIMEOUT = Duration.ofSeconds(8);
    static final Duration IDLE_TIMEOUT = Duration.ofSeconds(20);

    /** Returns its request. */
    static final String ECHO = "/test.Service/Echo";
    /** Like {@link #ECHO}, but needs no authentication. */
    static final String HEALTH = "/grpc.health.v1.Health/Check";

    /** Takes one request, and responds when the test does. */
    static final String UNARY = "/test.Service/Unary";
    /** Takes a stream of requests and responds when the test does. It accounts for its own responses. */
    static final String STREAM = "/test.Service/Stream";

    /** Like {@link #STREAM}, but counts as a method that writes records. */
    static final String WRITE_STREAM = "/test.Service/ProduceStream";

    /** A call that has reached its handler. */
    record Invocation(HttpEntity request, CompletableFuture<HttpResponse> response, CompletableFuture<Void> ended) {}

    /** A channel that, like a real event loop, does not start a task inside another task. */
    private final class SequentialChannel extends EmbeddedChannel {
        private boolean runningTasks;

        @Override
        protected void doWrite(ChannelOutboundBuffer pending) throws Exception {
            if (!socketsFull) {
                super.doWrite(pending);
            }
        }

        /** Reads a file region before its write completes, as a socket does. */
        @Override
        protected void handleOutboundMessage(Object message) {
            if (message instanceof FileRegion region) {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                try {
                    sendfileBytes += region.transferTo(Channels.newChannel(bytes), 0);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                super.handleOutboundMessage(Unpooled.wrappedBuffer(bytes.toByteArray()));
            } else {
                super.handleOutboundMessage(message);
            }
        }

        @Override
        public void runPendingTasks() {
            if (!runningTasks) {
                runningTasks = true;
                try {
                    super.runPendingTasks();
                    super.runPendingTasks(); // the tasks that timers have queued
                } finally {
                    runningTasks = false;
                }
            }
        }
    }

    final ClientConnectionRegistry connections = new ClientConnectionRegistry(
            new PortLimits(100, 100, IDLE_TIMEOUT, RECEIVE_TIMEOUT, RECEIVE_BYTES_MAX),
            () -> Long.MAX_VALUE,
            new MemoryPool("local_state_bytes", 1L << 30));
    final List<Invocation> invocations = new ArrayList<>();
    final List<Throwable> unexpectedErrors = new ArrayList<>();
    final Queue<Runnable> handlers = new ArrayDeque<>();
    final GrpcTransport transport;
    boolean responseMemoryScarce;
    boolean holdsHandlers;
    boolean socketsFull;
    long sendfileBytes;

    private int lastPort;

    EmbeddedGrpcPort(Materializer materializer) {
        this(materializer, Authenticator.DISABLED);
    }

    EmbeddedGrpcPort(Materializer materializer, Authenticator authenticator) {
        GrpcMethod.Handler echo = (request, connection, memory, ended) ->
                CompletableFuture.completedFuture(responseOf(((HttpEntity.Strict) request.entity()).getData()));
        GrpcMethod.Handler manual = (request, connection, memory, ended) -> record(request.entity(), ended);
        List<GrpcMethod> methods = List.of(
                new GrpcMethod(ECHO, false, false, echo),
                new GrpcMethod(HEALTH, false, false, echo),
                new GrpcMethod(UNARY, false, false, manual),
                new GrpcMethod(WRITE_STREAM, true, true, manual),
                new GrpcMethod(STREAM, true, true, manual));
        Map<String, Supplier<List<GrpcMethod>>> services = new HashMap<>();
        methods.forEach(method -> services.put(method.path().split("/", -1)[1], () -> methods));
        transport = new GrpcTransport(
                services,
                new GrpcTransport.Options(
                        MESSAGE_BYTES_MAX,
                        CALLS_MAX,
                        authenticator,
                        this::trailersOf,
                        () -> responseMemoryScarce,
                        this::execute,
                        materializer));
    }

    EmbeddedChannel accept() {
        EmbeddedChannel channel = new SequentialChannel();
        channel.freezeTime();
        connections.accept(
                channel, new InetSocketAddress(InetAddress.getLoopbackAddress(), ++lastPort), List.of(transport));
        return channel;
    }

    long receiveBytes() {
        return connections.receiveMemory().bytes();
    }

    private void execute(Runnable handler) {
        handlers.add(handler);
        if (!holdsHandlers) {
            runHandlers();
        }
    }

    void runHandlers() {
        while (!handlers.isEmpty()) {
            handlers.remove().run();
        }
    }

    private static HttpResponse responseOf(ByteString frame) {
        return HttpResponse.create()
                .withEntity(HttpEntities.create(GrpcHeaders.AKKA_CONTENT_TYPE, frame))
                .addAttribute(AttributeKeys.trailer, Trailer.create().addHeader(RawHeader.create("grpc-status", "0")));
    }

    private CompletionStage<HttpResponse> record(HttpEntity request, CompletionStage<Void> ended) {
        Invocation invocation = new Invocation(request, new CompletableFuture<>(), ended.toCompletableFuture());
        invocations.add(invocation);
        return invocation.response();
    }

    /** Reports an expected error by the name of its class. */
    private Trailers trailersOf(Throwable thrown) {
        if (ApiException.unwrap(thrown) instanceof ApiException expected) {
            return new Trailers(
                    Status.ABORTED.withDescription(expected.error().getClass().getSimpleName()));
        }
        unexpectedErrors.add(thrown);
        return new Trailers(Status.INTERNAL);
    }
}
