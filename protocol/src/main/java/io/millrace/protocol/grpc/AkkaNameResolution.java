package io.millrace.protocol.grpc;

import akka.actor.ClassicActorSystemProvider;
import akka.grpc.GrpcClientSettings;
import akka.grpc.internal.AkkaDiscoveryNameResolver;
import io.grpc.NameResolver;
import java.net.URI;
import java.util.function.Function;

/**
 * A fix that lets the clients of Akka gRPC 2.3 run on current versions of grpc-java.
 *
 * <p>Akka names a channel's target {@code //host}, and expects to get that host back when grpc-java asks for a name
 * resolver. Current versions rewrite a target that has no scheme, so creating the channel fails with "target uri should
 * not have null authority". The fix takes the host from the settings instead.
 *
 * <p>Millrace's generated clients apply it themselves. Call it for the clients of other services, and before you create
 * a {@code GrpcChannel}.
 */
public final class AkkaNameResolution {
    private AkkaNameResolution() {}

    /** Returns equivalent settings that work. Their own channel builder overrides still take precedence. */
    public static GrpcClientSettings repair(GrpcClientSettings settings, ClassicActorSystemProvider system) {
        return withResolver(
                settings,
                arguments -> AkkaDiscoveryNameResolver.apply(
                        settings, system.classicSystem().dispatcher()));
    }

    /** Returns settings whose channels get their addresses from the given resolvers. */
    @SuppressWarnings("deprecation") // The replacement is a registry for the whole JVM.
    public static GrpcClientSettings withResolver(
            GrpcClientSettings settings, Function<NameResolver.Args, NameResolver> resolvers) {
        NameResolver.Factory factory = new NameResolver.Factory() {
            @Override
            public NameResolver newNameResolver(URI target, NameResolver.Args arguments) {
                return resolvers.apply(arguments);
            }

            @Override
            public String getDefaultScheme() {
                return "http";
            }
        };
        return settings.withChannelBuilderOverrides(
                channel -> settings.channelBuilderOverrides().apply(channel.nameResolverFactory(factory)));
    }
}
