package io.millrace.partition.raft.transport;

import io.millrace.partition.net.BoundedFrameDecoder;
import io.millrace.partition.net.EventLoops;
import io.millrace.partition.net.ReceiveMemoryPool;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInitializer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The accepting side of the replication port.
 *
 * <p>Each member of the cluster has at most one connection. All other connections have not sent a handshake yet. Their
 * number is limited in total and per address, and at a limit the oldest one is closed. A broker sends its handshake
 * immediately, so a flood of silent connections does not lock it out.
 *
 * <p>With TLS, the broker id in a connection's certificate must be the id of the member that its handshake names.
 *
 * <p>All connections must use the same event loop, to which this class is confined.
 */
@ChannelHandler.Sharable
final class PeerListener extends ChannelInitializer<Channel> implements InboundConnection.Listener {
    private record Pending(InetAddress address, Future<?> deadline) {}

    private final PeerConnections.Settings settings;
    private final PeerConnections.Limits limits;
    private final Function<String, OptionalInt> brokerIdOf;
    private final ReceiveMemoryPool memory;
    private final ReceiverRegistry receivers;
    private final PeerRejections rejections;
    private final Executor tlsHandshakes;
    private final Runnable onFrameDropped;
    private final Map<String, InboundConnection> byPeer = new HashMap<>();
    /** The connections without a handshake, oldest first. */
    private final Map<InboundConnection, Pending> pending = new LinkedHashMap<>();

    /** @param brokerIdOf returns the broker id of the cluster member with an Akka address, if there is one */
    PeerListener(
            PeerConnections.Settings settings,
            Function<String, OptionalInt> brokerIdOf,
            ReceiveMemoryPool memory,
            ReceiverRegistry receivers,
            PeerRejections rejections,
            Executor tlsHandshakes,
            Runnable onFrameDropped) {
        this.settings = settings;
        this.limits = settings.limits();
        this.brokerIdOf = brokerIdOf;
        this.memory = memory;
        this.receivers = receivers;
        this.rejections = rejections;
        this.tlsHandshakes = tlsHandshakes;
        this.onFrameDropped = onFrameDropped;
    }

    @Override
    protected void initChannel(Channel channel) {
        EventLoops.configure(channel);
        InetAddress address = channel.remoteAddress() instanceof InetSocketAddress remote
                ? remote.getAddress()
                : InetAddress.getLoopbackAddress();
        closeOldestIfAtLimit(address);
        InboundConnection connection = new InboundConnection(channel, receivers, rejections, this);
        long timeoutMillis = limits.receiveTimeout().toMillis();
        Future<?> deadline = channel.eventLoop()
                .schedule(
                        () -> connection.reject(
                                "No handshake after " + timeoutMillis + " ms (millrace.cluster.receive-timeout)"),
                        timeoutMillis,
                        TimeUnit.MILLISECONDS);
        pending.put(connection, new Pending(address, deadline));
        BoundedFrameDecoder decoder = new BoundedFrameDecoder(
                memory,
                limits.receiveTimeout(),
                () -> connection.peer() == null ? InboundConnection.HANDSHAKE_BYTES_MAX : limits.frameBytesMax(),
                BoundedFrameDecoder.OversizePolicy.CLOSE);
        settings.tls().ifPresent(tls -> channel.pipeline()
                .addLast(new PeerTlsHandler(tls, tls.newServerEngine(), channel, tlsHandshakes)));
        channel.pipeline().addLast(decoder, connection);
    }

    private void closeOldestIfAtLimit(InetAddress address) {
        List<InboundConnection> sameAddress = pending.entrySet().stream()
                .filter(entry -> entry.getValue().address().equals(address))
                .map(Map.Entry::getKey)
                .toList();
        if (sameAddress.size() >= limits.handshakesPerAddressMax()) {
            evict(sameAddress.get(0), limits.handshakesPerAddressMax());
        } else if (pending.size() >= limits.handshakesMax()) {
            evict(pending.keySet().iterator().next(), limits.handshakesMax());
        }
    }

    private void evict(InboundConnection connection, int limit) {
        rejections.onConnectionLimit(connection.remote(), limit);
        removePending(connection);
        connection.close();
    }

    private void removePending(InboundConnection connection) {
        Pending removed = pending.remove(connection);
        if (removed != null) {
            removed.deadline().cancel(false);
        }
    }

    @Override
    public OptionalInt onHandshake(InboundConnection connection, Handshake handshake) {
        String clusterId = settings.clusterId().get();
        boolean isForThisBroker = handshake.to().equals(settings.self())
                && !clusterId.isEmpty()
                && handshake.clusterId().equals(clusterId);
        OptionalInt brokerId = isForThisBroker ? brokerIdOf.apply(handshake.from()) : OptionalInt.empty();
        if (brokerId.isPresent()) {
            if (settings.tls().isPresent()) {
                connection.requireCertificateOf(brokerId.getAsInt());
            }
            removePending(connection);
            // A crashed host sends no FIN, so close a peer's old connection when it reconnects.
            InboundConnection earlier = byPeer.put(handshake.from(), connection);
            if (earlier != null) {
                earlier.close();
            }
        }
        return brokerId;
    }

    @Override
    public void onFrameDropped() {
        onFrameDropped.run();
    }

    @Override
    public void onClosed(InboundConnection connection, boolean closedByPeer) {
        removePending(connection);
        String peer = connection.peer();
        if (peer != null && byPeer.remove(peer, connection) && closedByPeer) {
            receivers.notifyDisconnected(peer);
        }
    }

    /** Closes the connection of a broker that is no longer a member. */
    void onPeerRemoved(String peer) {
        InboundConnection connection = byPeer.remove(peer);
        if (connection != null) {
            connection.close();
            receivers.notifyDisconnected(peer);
        }
    }
}
