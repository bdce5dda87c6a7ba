package io.millrace.grpc;

import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.Status;
import io.grpc.StatusOr;
import io.millrace.client.common.HostPort;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The resolver of a fixed list of brokers. gRPC refreshes it after each lost connection. */
final class BootstrapResolver extends NameResolver {
    private final List<HostPort> brokers;
    private final Executor blocking;
    private @Nullable Listener2 listener;

    BootstrapResolver(List<HostPort> brokers, Args arguments) {
        this.brokers = brokers;
        this.blocking = Objects.requireNonNull(arguments.getOffloadExecutor());
    }

    @Override
    public String getServiceAuthority() {
        return brokers.get(0).toString();
    }

    @Override
    public void start(Listener2 listener) {
        this.listener = listener;
        refresh();
    }

    @Override
    public void refresh() {
        Listener2 started = Objects.requireNonNull(listener);
        blocking.execute(() -> {
            List<EquivalentAddressGroup> addresses =
                    brokers.stream().flatMap(BootstrapResolver::resolve).toList();
            if (addresses.isEmpty()) {
                started.onError(Status.UNAVAILABLE.withDescription("cannot resolve any host of " + brokers));
            } else {
                started.onResult(ResolutionResult.newBuilder()
                        .setAddressesOrError(StatusOr.fromValue(addresses))
                        .build());
            }
        });
    }

    private static Stream<EquivalentAddressGroup> resolve(HostPort broker) {
        // Without its own authority, TLS would expect the first broker's host in the certificate of every broker.
        Attributes authority = Attributes.newBuilder()
                .set(EquivalentAddressGroup.ATTR_AUTHORITY_OVERRIDE, broker.toString())
                .build();
        try {
            return Stream.of(InetAddress.getAllByName(broker.host()))
                    .map(address ->
                            new EquivalentAddressGroup(new InetSocketAddress(address, broker.port()), authority));
        } catch (UnknownHostException e) {
            return Stream.empty(); // In Kubernetes, a broker that is down has no name.
        }
    }

    @Override
    public void shutdown() {}
}
