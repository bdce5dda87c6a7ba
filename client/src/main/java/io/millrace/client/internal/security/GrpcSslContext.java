package io.millrace.client.internal.security;

import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.handler.ssl.ApplicationProtocolConfig;
import io.grpc.netty.shaded.io.netty.handler.ssl.ApplicationProtocolNames;
import io.grpc.netty.shaded.io.netty.handler.ssl.ClientAuth;
import io.grpc.netty.shaded.io.netty.handler.ssl.IdentityCipherSuiteFilter;
import io.grpc.netty.shaded.io.netty.handler.ssl.JdkSslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSessionContext;

/** The adapter from {@link ClientTls} to gRPC. A channel outlives its connections, and each gets the current files. */
final class GrpcSslContext extends SslContext {
    private static final ApplicationProtocolConfig HTTP_2 = new ApplicationProtocolConfig(
            ApplicationProtocolConfig.Protocol.ALPN,
            ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
            ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
            ApplicationProtocolNames.HTTP_2);

    private final ClientTls tls;

    GrpcSslContext(ClientTls tls) {
        this.tls = tls;
    }

    private SslContext current() {
        SSLContext context = tls.context();
        return new JdkSslContext(
                context,
                true,
                List.of(context.getDefaultSSLParameters().getCipherSuites()),
                IdentityCipherSuiteFilter.INSTANCE,
                HTTP_2,
                ClientAuth.NONE,
                null,
                false);
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator, String host, int port) {
        SSLEngine engine = current().newEngine(allocator, host, port);
        engine.setSSLParameters(ClientTls.configure(engine.getSSLParameters(), host));
        return engine;
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator) {
        throw new UnsupportedOperationException("host name verification requires the broker's host");
    }

    @Override
    public boolean isClient() {
        return true;
    }

    @Override
    public List<String> cipherSuites() {
        return current().cipherSuites();
    }

    @Override
    @SuppressWarnings("deprecation") // The method is abstract, and gRPC checks its result.
    public io.grpc.netty.shaded.io.netty.handler.ssl.ApplicationProtocolNegotiator applicationProtocolNegotiator() {
        return HTTP_2::supportedProtocols;
    }

    @Override
    public SSLSessionContext sessionContext() {
        return tls.context().getClientSessionContext();
    }
}
