package io.millrace.broker.listener.net;

import io.millrace.broker.config.BrokerSettings.PortLimits;
import io.millrace.partition.net.RateLimitedLog;
import io.millrace.partition.net.ReceiveMemoryPool;
import io.netty.channel.Channel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The open connections of the client port, with their limits and statistics.
 *
 * <p>At a limit, the oldest connection that has never sent a request is closed in favor of the new one. Silent
 * connections therefore cannot lock clients out. The new connection is rejected only if there is no such connection.
 *
 * <p>Thread-safe.
 */
public final class ClientConnectionRegistry {
    private static final Logger LOG = LoggerFactory.getLogger(ClientConnectionRegistry.class);

    /** Connections that share a limit. */
    private static final class Group {
        final Set<ClientConnection> all = new HashSet<>();
        /** The connections that have never sent a request, oldest first. */
        final Set<ClientConnection> unused = new LinkedHashSet<>();

        void add(ClientConnection connection) {
            all.add(connection);
            unused.add(connection);
        }

        void remove(ClientConnection connection) {
            all.remove(connection);
            unused.remove(connection);
        }
    }

    private record CloseStatistics(AtomicLong count, RateLimitedLog log) {}

    private final PortLimits limits;
    private final long connectionsMax;
    private final ReceiveMemoryPool receiveMemory;
    private final Map<CloseCause, CloseStatistics> closes = new EnumMap<>(CloseCause.class);
    private final Map<String, AtomicInteger> countByProtocol = new ConcurrentHashMap<>();
    private final Group port = new Group();
    private final Map<InetAddress, Group> byAddress = new HashMap<>();

    /**
     * Creates an empty registry.
     *
     * @param descriptorsMax the file descriptors that the port may use, which cap the configured connection limit
     */
    public ClientConnectionRegistry(PortLimits limits, long descriptorsMax) {
        this.limits = limits;
        this.connectionsMax = Math.min(limits.connectionsMax(), descriptorsMax);
        this.receiveMemory = new ReceiveMemoryPool(limits.receiveBytesMax());
    }

    /** Serves a new connection with one of the protocols, or closes it if it is over a limit. Call it on its loop. */
    public void accept(Channel channel, InetSocketAddress remoteAddress, List<ClientProtocol> protocols) {
        ClientConnection connection = new ClientConnection(channel, remoteAddress, this);
        if (admit(connection)) {
            var unused = channel.closeFuture().addListener(closed -> remove(connection));
            connection.start();
            channel.pipeline().addLast(new ProtocolDetector(protocols, connection, protocol -> {
                AtomicInteger count = countOf(protocol.name());
                count.incrementAndGet();
                var unusedToo = channel.closeFuture().addListener(closed -> count.decrementAndGet());
            }));
        }
    }

    public ReceiveMemoryPool receiveMemory() {
        return receiveMemory;
    }

    /** Returns the number of open connections that use a protocol. */
    public int connectionCount(String protocol) {
        return countOf(protocol).get();
    }

    /** Returns the number of connections that were rejected or closed for a cause. */
    public long closeCount(CloseCause cause) {
        return statisticsOf(cause).count().get();
    }

    /** Describes a limit that is currently reached, if there is one. */
    public synchronized Optional<String> limitReached() {
        if (port.all.size() >= connectionsMax) {
            return Optional.of(describePortLimit());
        }
        return byAddress.entrySet().stream()
                .filter(entry -> entry.getValue().all.size() >= limits.connectionsPerAddressMax())
                .findAny()
                .map(entry -> describeAddressLimit(entry.getKey()));
    }

    PortLimits limits() {
        return limits;
    }

    synchronized void markUsed(ClientConnection connection) {
        port.unused.remove(connection);
        Group sameAddress = byAddress.get(connection.remoteAddress().getAddress());
        if (sameAddress != null) {
            sameAddress.unused.remove(connection);
        }
    }

    void recordClose(ClientConnection connection, CloseCause cause, String detail) {
        CloseStatistics statistics = statisticsOf(cause);
        statistics.count().incrementAndGet();
        Level level = cause == CloseCause.IDLE_TIMEOUT ? Level.DEBUG : Level.WARN;
        statistics.log().log(level, "Closing the client connection from {}: {}", connection.id(), detail);
    }

    private boolean admit(ClientConnection connection) {
        InetAddress address = connection.remoteAddress().getAddress();
        ClientConnection victim;
        boolean addressFull;
        boolean admitted;
        synchronized (this) {
            Group sameAddress = byAddress.getOrDefault(address, new Group());
            addressFull = sameAddress.all.size() >= limits.connectionsPerAddressMax();
            if (!addressFull && port.all.size() < connectionsMax) {
                add(connection);
                return true;
            }
            Set<ClientConnection> candidates = addressFull ? sameAddress.unused : port.unused;
            admitted = !candidates.isEmpty();
            victim = admitted ? candidates.iterator().next() : connection;
            if (admitted) {
                remove(victim);
                add(connection);
            }
        }
        String limit = addressFull ? describeAddressLimit(address) : describePortLimit();
        if (admitted) {
            victim.close(CloseCause.DISPLACED, "it has sent no request, and " + limit);
        } else {
            victim.close(
                    addressFull ? CloseCause.ADDRESS_LIMIT : CloseCause.CONNECTION_LIMIT,
                    limit + ". Close unneeded connections or raise the limit");
        }
        return admitted;
    }

    private void add(ClientConnection connection) {
        port.add(connection);
        byAddress
                .computeIfAbsent(connection.remoteAddress().getAddress(), address -> new Group())
                .add(connection);
    }

    private synchronized void remove(ClientConnection connection) {
        port.remove(connection);
        byAddress.computeIfPresent(connection.remoteAddress().getAddress(), (address, group) -> {
            group.remove(connection);
            return group.all.isEmpty() ? null : group;
        });
    }

    private String describePortLimit() {
        return "millrace.client.port has " + connectionsMax + " connections, "
                + (connectionsMax < limits.connectionsMax()
                        ? "its share of the file descriptor limit"
                        : "the limit of millrace.client.max-connections");
    }

    private String describeAddressLimit(InetAddress address) {
        return address.getHostAddress() + " has " + limits.connectionsPerAddressMax()
                + " connections, the limit of millrace.client.max-connections-per-address";
    }

    private AtomicInteger countOf(String protocol) {
        return countByProtocol.computeIfAbsent(protocol, name -> new AtomicInteger());
    }

    private CloseStatistics statisticsOf(CloseCause cause) {
        synchronized (closes) {
            return closes.computeIfAbsent(cause, key -> new CloseStatistics(new AtomicLong(), new RateLimitedLog(LOG)));
        }
    }
}
