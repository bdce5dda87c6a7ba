package io.millrace.client.internal.security;

import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.TlsSettings;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The TLS configuration and the credentials of one client. Thread-safe.
 *
 * @param tls null for plaintext
 * @param credentials null if the client has a certificate only, or does not authenticate
 */
public record ClientSecurity(
        @Nullable ClientTls tls, @Nullable CredentialsProvider credentials) {
    public static final ClientSecurity PLAINTEXT = new ClientSecurity(null, null);

    /**
     * Reads the certificate files.
     *
     * @param executor runs the token supplier, which may block
     * @throws IllegalArgumentException if a file is unusable
     */
    public static ClientSecurity of(@Nullable TlsSettings tls, @Nullable Credentials credentials, Executor executor) {
        return new ClientSecurity(
                tls == null ? null : new ClientTls(tls),
                credentials == null ? null : new CredentialsProvider(credentials, executor));
    }

    /** Configures a gRPC channel. */
    public NettyChannelBuilder applyTo(NettyChannelBuilder channel) {
        if (tls == null) {
            channel.usePlaintext();
        } else {
            channel.sslContext(new GrpcSslContext(tls));
        }
        return credentials == null ? channel : channel.intercept(credentials);
    }
}
