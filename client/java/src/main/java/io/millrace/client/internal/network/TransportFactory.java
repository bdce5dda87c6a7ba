package io.millrace.client.internal.network;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.Transport;
import io.millrace.client.internal.security.ClientSecurity;
import io.millrace.client.internal.security.TlsErrors;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.NativeHandshake;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The factory for stream transports, which implements the {@link Transport} setting. Thread-safe.
 *
 * <p>In {@code AUTO} mode, it falls back to gRPC if the peer responds to the handshake in another protocol. A peer that
 * stays silent or disconnects may be a proxy, but also a broker that is paused or restarting. In that case the factory
 * falls back only if a gRPC call gets a response and a second handshake fails too. A rejected certificate or
 * rejected credentials never cause a fallback.
 */
public final class TransportFactory implements AutoCloseable {
    /** The size limit of one response from a broker. */
    public static final int RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

    /** The timeout for connecting, for the handshake and for the gRPC probe. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    /** How long new streams use gRPC after a fallback. The next stream after that tries the native protocol again. */
    static final Duration FALLBACK_DURATION = Duration.ofMinutes(5);

    private final Transport mode;
    private final ClusterIdPin pin;
    private final ClientSecurity security;
    private final Executor executor;
    private final Timers timers;
    private final Duration connectTimeout;
    private final Logger log;

    /** The time of the last fallback, for each broker that has needed one. */
    private final Map<HostPort, Long> fellBackAtNanos = new ConcurrentHashMap<>();

    private final Set<NativeTransport<?, ?>> openTransports = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    /** Creates a factory that connects on the given executor, whose threads may block. */
    TransportFactory(Transport mode, ClusterIdPin pin, ClientSecurity security, Executor executor, Timers timers) {
        this(mode, pin, security, executor, timers, CONNECT_TIMEOUT, LoggerFactory.getLogger(TransportFactory.class));
    }

    /** Tests call this directly to supply their own timeout and logger. */
    TransportFactory(
            Transport mode,
            ClusterIdPin pin,
            ClientSecurity security,
            Executor executor,
            Timers timers,
            Duration connectTimeout,
            Logger log) {
        this.mode = mode;
        this.pin = pin;
        this.security = security;
        this.executor = executor;
        this.timers = timers;
        this.connectTimeout = connectTimeout;
        this.log = log;
    }

    /**
     * Opens the transport for one stream without blocking.
     *
     * @param channel the gRPC channel to the broker
     * @param responses receives the responses and the end of the stream, if the transport opens
     * @return the transport, or a {@link MillraceException}
     */
    <OutT extends MessageLite, InT> CompletionStage<StreamTransport<OutT>> open(
            Channel channel,
            HostPort broker,
            MethodDescriptor<OutT, InT> method,
            Parser<InT> parser,
            StreamObserver<InT> responses) {
        if (mode == Transport.GRPC || hasFallenBack(broker)) {
            return CompletableFuture.completedFuture(new GrpcTransport<>(method, channel, responses));
        }
        Supplier<StreamTransport<OutT>> connect = () -> {
            try {
                NativeSocket socket = connect(channel, broker, String.valueOf(method.getBareMethodName()));
                return start(new NativeTransport<OutT, InT>(socket, parser, responses));
            } catch (ProtocolException e) {
                fallBack(broker, e);
                return new GrpcTransport<>(method, channel, responses);
            } catch (IOException e) {
                throw connectionFailed(broker, e);
            }
        };
        try {
            return CompletableFuture.supplyAsync(connect, executor);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(RetryingCaller.closedError());
        }
    }

    private boolean hasFallenBack(HostPort broker) {
        Long atNanos = fellBackAtNanos.get(broker);
        return atNanos != null && timers.nanoTime() - atNanos < FALLBACK_DURATION.toNanos();
    }

    /**
     * Opens a native connection.
     *
     * @throws ProtocolException if the peer does not support the native protocol
     * @throws IOException if the peer is unreachable
     */
    private NativeSocket connect(Channel channel, HostPort broker, String method) throws IOException {
        try {
            return connectOnce(broker, method);
        } catch (ProtocolException | ConnectException e) {
            throw e;
        } catch (IOException e) {
            if (mode == Transport.NATIVE || !respondsToGrpc(channel, broker)) {
                throw e;
            }
        }
        try {
            return connectOnce(broker, method);
        } catch (ProtocolException | ConnectException e) {
            throw e;
        } catch (IOException e) {
            throw new ProtocolException("it responds to gRPC, but not to the native handshake");
        }
    }

    private NativeSocket connectOnce(HostPort broker, String method) throws IOException {
        String authorization = Futures.await(security.authorization());
        NativeSocket socket = NativeSocket.connect(broker, security.tls(), connectTimeout);
        try {
            verify(socket.handshake(
                    NativeHandshakeRequest.newBuilder()
                            .setVersion(NativeHandshake.VERSION)
                            .setMethod(method)
                            .setClusterId(pin.clusterId())
                            .setAuthorization(authorization)
                            .build(),
                    handshakeTimeout()));
            return socket;
        } catch (IOException e) {
            socket.close();
            Optional<MillraceException> tlsFailure = TlsErrors.diagnose(e, broker);
            if (tlsFailure.isPresent()) {
                throw tlsFailure.get();
            }
            throw e;
        } catch (RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    /** A secure handshake takes more round trips and CPU time, and the broker delays it for a wrong password. */
    private Duration handshakeTimeout() {
        return security.tls() == null ? connectTimeout : connectTimeout.multipliedBy(3);
    }

    private void verify(NativeHandshakeResponse response) throws ProtocolException {
        if (response.hasError()) {
            throw StatusTranslator.translate(response.getError());
        }
        if (response.getVersion() != NativeHandshake.VERSION) {
            throw new ProtocolException("it uses version " + Integer.toUnsignedString(response.getVersion())
                    + ", and this client supports version " + NativeHandshake.VERSION);
        }
        MillraceException mismatch = pin.pinOrVerify(response.getClusterId());
        if (mismatch != null) {
            throw ClientErrors.notSent(mismatch);
        }
    }

    private boolean respondsToGrpc(Channel channel, HostPort broker) {
        try {
            var unused = ClientCalls.blockingUnaryCall(
                    channel,
                    ClusterServiceGrpc.getGetHealthMethod(),
                    CallOptions.DEFAULT.withDeadlineAfter(connectTimeout.toNanos(), TimeUnit.NANOSECONDS),
                    GetHealthRequest.getDefaultInstance());
            return true;
        } catch (StatusRuntimeException e) {
            MillraceException failure = StatusTranslator.translate(e, broker, false);
            if (RetryRules.rejectsConnection(failure)) {
                throw failure;
            }
            return !failure.errorCode().isConnectionError();
        }
    }

    /** Records a fallback to gRPC, or throws if the mode does not allow one. */
    private void fallBack(HostPort broker, ProtocolException reason) {
        if (mode == Transport.NATIVE) {
            throw new MillraceException(
                    ErrorCode.PROTOCOL_MISMATCH,
                    "cannot use the native protocol with " + broker + ": " + reason.getMessage()
                            + "; if an HTTP/2 proxy is in between, set transport to auto or grpc",
                    Map.of("address", broker.toString()),
                    false,
                    null,
                    reason);
        }
        if (fellBackAtNanos.put(broker, timers.nanoTime()) == null) {
            log.info(
                    "Cannot use the native protocol with {}: {}. Falling back to gRPC, which uses more CPU time. If an"
                            + " HTTP/2 proxy is in between, set transport to grpc to skip this attempt",
                    broker,
                    reason.getMessage());
        }
    }

    private static MillraceException connectionFailed(HostPort broker, IOException cause) {
        Status status = Status.UNAVAILABLE;
        if (cause instanceof SocketTimeoutException) {
            status = Status.DEADLINE_EXCEEDED.withCause(cause);
        } else if (cause instanceof EOFException) {
            status = status.withDescription("the connection was closed during the native handshake");
        } else {
            status = status.withCause(cause);
        }
        return StatusTranslator.translate(status.asException(), broker, false);
    }

    private <OutT extends MessageLite> StreamTransport<OutT> start(NativeTransport<OutT, ?> transport) {
        openTransports.add(transport);
        boolean started = false;
        try {
            if (closed) {
                throw RetryingCaller.closedError();
            }
            transport.start(() -> openTransports.remove(transport));
            started = true;
            return transport;
        } finally {
            if (!started) {
                openTransports.remove(transport);
                transport.close();
            }
        }
    }

    /** Closes all native connections. */
    @Override
    public void close() {
        closed = true;
        openTransports.forEach(NativeTransport::close);
    }
}
