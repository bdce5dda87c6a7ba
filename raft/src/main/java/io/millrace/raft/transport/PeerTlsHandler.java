package io.millrace.raft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.security.cert.CertificateException;
import java.util.OptionalInt;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;

/**
 * The TLS layer of one peer connection. It has no timeout of its own, because the deadline for the {@link Handshake}
 * frame includes the TLS handshake. Confined to the event loop.
 */
final class PeerTlsHandler extends SslHandler {
    /** Netty buffers all input while a handshake task waits for its thread, so the input needs a limit. */
    static final int HANDSHAKE_BYTES_MAX = 64 * 1024;

    private static final long THREAD_IDLE_SECONDS = 30;

    private final PeerTls tls;
    private long handshakeBytes;

    /** @param handshakes runs the signing and the certificate checks, which take milliseconds */
    PeerTlsHandler(PeerTls tls, SSLEngine engine, Channel channel, Executor handshakes) {
        super(
                engine,
                task -> handshakes.execute(() -> {
                    if (channel.isOpen()) {
                        task.run();
                    }
                }));
        this.tls = tls;
        setHandshakeTimeoutMillis(0);
        setCumulator(MERGE_CUMULATOR); // with BoringSSL, Netty would keep a read buffer for each byte of a slow sender
    }

    /** Returns whether the engine is BoringSSL's, which needs direct buffers. */
    boolean isNative() {
        return engine() instanceof ReferenceCountedOpenSslEngine;
    }

    /** Returns an executor with at most one thread. A connection is closed if its task does not fit into the queue. */
    static ExecutorService newHandshakeExecutor(String name, int tasksMax) {
        return new ThreadPoolExecutor(
                0,
                1,
                THREAD_IDLE_SECONDS,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(tasksMax),
                new DefaultThreadFactory(name, true));
    }

    /**
     * Checks that the other side has authenticated as this broker.
     *
     * @throws IllegalArgumentException if it has not
     */
    void requireCertificateOf(int brokerId) {
        OptionalInt certified = tls.brokerIdOf(engine().getSession());
        if (!certified.equals(OptionalInt.of(brokerId))) {
            throw new IllegalArgumentException("Expected the certificate of broker " + brokerId + ", but it is "
                    + (certified.isPresent()
                            ? "that of broker " + certified.getAsInt()
                            : "not a broker certificate, or is revoked"));
        }
    }

    /** Describes a TLS failure for the log, without the bytes that were received. */
    static String describe(SSLException failure) {
        // With BoringSSL, only the cause says why a certificate was rejected.
        Throwable reason = failure.getCause() instanceof CertificateException rejected ? rejected : failure;
        return failure instanceof NotSslRecordException
                ? "The other side does not use TLS. Set millrace.security.enabled to the same value on all brokers"
                : "TLS failed: " + reason.getMessage();
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        if (!handshakeFuture().isSuccess() && message instanceof ByteBuf bytes) {
            handshakeBytes += bytes.readableBytes();
            if (handshakeBytes > HANDSHAKE_BYTES_MAX) {
                bytes.release();
                ctx.fireExceptionCaught(
                        new SSLException("the handshake exceeds the limit of " + HANDSHAKE_BYTES_MAX + " bytes"));
                return;
            }
        }
        super.channelRead(ctx, message);
        if (handshakeFuture().isSuccess() && engine().isInboundDone()) {
            var _ = ctx.close(); // after close_notify, or because the peer's certificate was revoked
        }
    }

    /**
     * Closes the socket at once. Sending close_notify would keep it open for seconds if the peer does not read. Frames
     * carry their length, so the receiver detects truncation without it.
     */
    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
        var _ = ctx.close(promise);
    }
}
