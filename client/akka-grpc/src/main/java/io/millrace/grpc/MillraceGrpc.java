package io.millrace.grpc;

import akka.actor.ClassicActorSystemProvider;
import akka.dispatch.Dispatchers;
import akka.grpc.GrpcClientSettings;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.TlsSettings;
import io.millrace.client.internal.network.ConnectionPool;
import io.millrace.client.internal.network.GrpcProviders;
import io.millrace.client.internal.security.ClientSecurity;
import io.millrace.protocol.grpc.AkkaNameResolution;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The factory of Akka gRPC client settings for a Millrace cluster.
 *
 * <pre>{@code
 * var settings = MillraceGrpc.settings("localhost:9092,localhost:9093", system);
 * MessageServiceClient messages = MessageServiceClient.create(settings, system);
 * }</pre>
 *
 * <p>A client with these settings uses the first broker that it can reach, and connects again when that broker stops or
 * falls silent. It accepts the largest responses that a broker sends. It does not retry failed calls.
 */
public final class MillraceGrpc {
    private static final long KEEP_ALIVE_SECONDS = 10;
    private static final int UNLIMITED = -1;

    private MillraceGrpc() {}

    /**
     * Returns the settings for a cluster without security.
     *
     * @param bootstrap the brokers' client addresses, as {@code host:port[,host:port...]}
     * @throws IllegalArgumentException if an address is invalid
     */
    public static GrpcClientSettings settings(String bootstrap, ClassicActorSystemProvider system) {
        return create(bootstrap, ClientSecurity.PLAINTEXT, system);
    }

    /**
     * Returns the settings for a secure cluster.
     *
     * @param bootstrap the brokers' client addresses. Each broker's certificate must name its host
     * @param credentials a password or tokens, or null if {@code tls} has a client certificate
     * @throws IllegalArgumentException if an address is invalid, or a certificate file is unusable
     */
    public static GrpcClientSettings settings(
            String bootstrap, TlsSettings tls, @Nullable Credentials credentials, ClassicActorSystemProvider system) {
        Executor blocking = system.classicSystem().dispatchers().lookup(Dispatchers.DefaultBlockingDispatcherId());
        return create(bootstrap, ClientSecurity.of(tls, credentials, blocking), system);
    }

    private static GrpcClientSettings create(
            String bootstrap, ClientSecurity security, ClassicActorSystemProvider system) {
        GrpcProviders.registerLoadBalancer();
        List<HostPort> brokers = HostPort.parseList(bootstrap);
        GrpcClientSettings settings = GrpcClientSettings.connectToServiceAt(
                        brokers.get(0).host(), brokers.get(0).port(), system)
                .withBackend("netty")
                .withTls(security.tls() != null)
                .withConnectionAttempts(UNLIMITED)
                .withChannelBuilderOverrides(channel -> security.applyTo(channel)
                        .keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                        .keepAliveTimeout(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                        .maxInboundMessageSize(ConnectionPool.RESPONSE_BYTES_MAX));
        return AkkaNameResolution.withResolver(settings, arguments -> new BootstrapResolver(brokers, arguments));
    }
}
