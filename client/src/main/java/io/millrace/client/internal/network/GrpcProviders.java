package io.millrace.client.internal.network;

import io.grpc.LoadBalancerProvider;
import io.grpc.LoadBalancerRegistry;
import io.grpc.internal.DnsNameResolverProvider;
import io.grpc.internal.PickFirstLoadBalancerProvider;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.millrace.client.common.HostPort;

/**
 * The transport, name resolver and load balancer of the client's channels.
 *
 * <p>gRPC normally finds them in {@code META-INF/services}. Several of its jars have files with the same names there,
 * and an application that is packaged as one jar keeps only one file of each name by default. The client therefore
 * names the classes itself.
 */
public final class GrpcProviders {
    private GrpcProviders() {}

    /** Starts building a channel, which tries the addresses of the host in turn. */
    @SuppressWarnings("deprecation") // The replacement of nameResolverFactory is a registry for the whole JVM.
    public static NettyChannelBuilder channelTo(HostPort address) {
        registerLoadBalancer();
        return NettyChannelBuilder.forAddress(address.host(), address.port())
                .nameResolverFactory(new DnsNameResolverProvider());
    }

    /** Adds gRPC's default load balancer to the JVM's registry if it is missing. A channel cannot have its own. */
    public static void registerLoadBalancer() {
        LoadBalancerRegistry registry = LoadBalancerRegistry.getDefaultRegistry();
        LoadBalancerProvider pickFirst = new PickFirstLoadBalancerProvider();
        if (registry.getProvider(pickFirst.getPolicyName()) == null) {
            registry.register(pickFirst);
        }
    }
}
