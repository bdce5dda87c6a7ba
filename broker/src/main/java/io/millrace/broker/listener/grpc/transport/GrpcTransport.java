package io.millrace.broker.listener.grpc.transport;

import akka.grpc.Trailers;
import akka.http.javadsl.model.HttpRequest;
import akka.stream.Materializer;
import com.google.common.base.Suppliers;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.ClientProtocol;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.ConnectionAuthenticator;
import io.millrace.common.dispatch.Tenant;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.node.security.authentication.Authenticator;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelPipeline;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** gRPC over HTTP/2 with prior knowledge, as a protocol of the client port. Thread-safe. */
public final class GrpcTransport implements ClientProtocol {
    public static final String NAME = "grpc";

    /** The approximate heap size of an HTTP/2 codec with its header tables. */
    private static final int CONNECTION_BYTES = 7 << 10;

    /** "PRI ", the start of the HTTP/2 connection preface. */
    private static final int PREFACE_START = 0x50524920;

    /**
     * The limits and dependencies of all calls.
     *
     * @param messageBytesMax the limit on a request message that writes records and does not use gzip
     * @param callsMax the limit on the open calls of all connections
     * @param errors converts the exception that ends a call to its status
     * @param responseMemoryScarce whether a client that does not read should lose its call early
     * @param handlerExecutor decompresses messages and runs the handlers
     */
    public record Options(
            int messageBytesMax,
            int callsMax,
            Authenticator authenticator,
            Function<Throwable, Trailers> errors,
            BooleanSupplier responseMemoryScarce,
            Executor handlerExecutor,
            Materializer materializer) {}

    /** A method, and the part of its requests that never changes. */
    record Route(GrpcMethod method, HttpRequest template) {}

    /** By service and path. */
    private final Map<String, Supplier<Map<String, Route>>> routes = new HashMap<>();

    private final Options options;
    private final WorkBacklog queued;
    private final Set<GrpcConnectionHandler> connections = ConcurrentHashMap.newKeySet();
    private final AtomicInteger openCalls = new AtomicInteger();
    private final CompletableFuture<Void> drained = new CompletableFuture<>();
    private volatile boolean draining;

    /**
     * Creates the transport.
     *
     * @param services creates the methods of each service, by its full name. That loads many classes, so it happens at
     *     the service's first call.
     */
    public GrpcTransport(Map<String, Supplier<List<GrpcMethod>>> services, Options options) {
        services.forEach((name, methods) -> routes.put(name, Suppliers.memoize(() -> routesOf(methods.get()))));
        this.options = options;
        this.queued = new WorkBacklog("queued_grpc_calls", options.callsMax());
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public int connectionBytes() {
        return CONNECTION_BYTES;
    }

    @Override
    public boolean reportsRefusals() {
        return true;
    }

    @Override
    public boolean matches(ByteBuf firstFourBytes) {
        return firstFourBytes.getInt(firstFourBytes.readerIndex()) == PREFACE_START;
    }

    @Override
    public void install(ChannelPipeline pipeline, ClientConnection connection) {
        var authenticator = new ConnectionAuthenticator(
                options.authenticator(), connection, pipeline.channel().eventLoop());
        GrpcConnectionHandler handler = new GrpcConnectionHandlerBuilder(this, connection, authenticator).create();
        pipeline.addLast(handler);
        connections.add(handler);
        var _ = pipeline.channel().closeFuture().addListener(closed -> {
            handler.endCalls();
            connections.remove(handler);
            checkDrained();
        });
        if (draining) {
            handler.drain();
        }
    }

    @Override
    public CompletionStage<Void> drain() {
        draining = true;
        connections.forEach(GrpcConnectionHandler::drain);
        checkDrained();
        return drained.minimalCompletionStage();
    }

    private void checkDrained() {
        if (draining && connections.isEmpty()) {
            drained.complete(null);
        }
    }

    Options options() {
        return options;
    }

    @Nullable Route routeOf(String path) {
        int serviceEnd = path.lastIndexOf('/');
        Supplier<Map<String, Route>> service = serviceEnd < 1 ? null : routes.get(path.substring(1, serviceEnd));
        return service == null ? null : service.get().get(path);
    }

    private static Map<String, Route> routesOf(List<GrpcMethod> methods) {
        return methods.stream()
                .collect(Collectors.toMap(
                        GrpcMethod::path, method -> new Route(method, HttpRequest.POST(method.path()))));
    }

    /**
     * Returns whether a connection may start another call. At the limit, the principal with the most calls loses its
     * largest connection, so that it cannot lock out the others. That connection itself cannot start a call. Other
     * connections that have not authenticated are closed first.
     */
    boolean admitCall(GrpcConnectionHandler requester) {
        if (openCalls.get() <= options.callsMax()) {
            return true;
        }
        Comparator<GrpcConnectionHandler> byCalls = Comparator.comparingInt(GrpcConnectionHandler::callCount);
        Optional<GrpcConnectionHandler> untrusted = connections.stream()
                .filter(other -> !other.equals(requester)
                        && other.callCount() > 0
                        && !other.authenticator().isTrusted())
                .max(byCalls);
        Optional<Owner> busiest = connections.stream()
                .collect(Collectors.groupingBy(
                        other -> other.client().owner(), Collectors.summingInt(GrpcConnectionHandler::callCount)))
                .entrySet()
                .stream()
                .max(Map.Entry.comparingByValue())
                .flatMap(Map.Entry::getKey);
        GrpcConnectionHandler largest = untrusted
                .or(() -> connections.stream()
                        .filter(other -> other.client().owner().equals(busiest))
                        .max(byCalls))
                .orElse(requester);
        if (largest.equals(requester)) {
            return false;
        }
        largest.client()
                .close(
                        CloseCause.MEMORY_LIMIT,
                        "it has " + largest.callCount() + " of the " + options.callsMax()
                                + " gRPC calls that fit into the heap. Use fewer streams or a larger heap");
        return true;
    }

    public CapacityUsage usage() {
        return new CapacityUsage("grpc_calls", openCalls.get(), options.callsMax(), "", 0);
    }

    public CapacityUsage queueUsage() {
        return queued.usage();
    }

    /** Queues a handler, unless the tenant has used up its share. It counts even after its call has been reset. */
    boolean submit(Tenant tenant, AtomicReference<Runnable> handler) {
        if (!queued.tryAdd(tenant, 1)) {
            return false;
        }
        tenant.on(options.handlerExecutor()).execute(() -> {
            queued.remove(tenant, 1);
            Objects.requireNonNull(handler.getAndSet(() -> {})).run();
        });
        return true;
    }

    void onCallOpened() {
        openCalls.incrementAndGet();
    }

    void onCallClosed() {
        openCalls.decrementAndGet();
    }
}
