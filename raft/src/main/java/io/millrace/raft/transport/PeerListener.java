package io.millrace.raft.transport;

import io.millrace.common.net.BoundedFrameDecoder;
import io.millrace.common.net.EventLoops;
import io.millrace.common.net.ReceiveMemoryPool;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInitializer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * The accepting side of the replication port.
 *
 * <p>Each broker has at most one main connection and a few data connections, which are closed together. All other
 * connections have not sent a handshake yet. Their number is limited in total and per address, and at a limit the
 * oldest one is closed. A broker sends its handshake immediately, so a flood of silent connections does not lock it
 * out.
 *
 * <p>With TLS, the broker id in a connection's certificate must be the one that its handshake names.
 *
 * <p>Thread-safe. Frames pass without its lock.
 */
@ChannelHandler.Sharable
final class PeerListener extends ChannelInitializer<Channel> implements InboundConnection.Listener {
    static final int DATA_CONNECTIONS_MAX = 8;

    /** The component that admits peers and receives their frames. */
    interface Handler {
        /** Returns whether a broker of this cluster may connect. */
        boolean admit(PeerId peer);

        void onFrame(InboundConnection connection, FrameHeader header, ByteBuffer message);
    }

    private record Pending(InetAddress address, Future<?> deadline) {}

    private final PeerConnections.Settings settings;
    private final PeerConnections.Limits limits;
    private final Handler handler;
    private final ReceiveMemoryPool memory;
    private final PeerMonitor monitor;
    private final PeerRejections rejections;
    private final Executor tlsHandshakes;

    /** The connections of each broker, starting with the main one. */
    private final Map<Integer, List<InboundConnection>> byPeer = new HashMap<>();
    /** The connections without a handshake, oldest first. */
    private final Map<InboundConnection, Pending> pending = new LinkedHashMap<>();

    PeerListener(
            PeerConnections.Settings settings,
            Handler handler,
            ReceiveMemoryPool memory,
            PeerMonitor monitor,
            PeerRejections rejections,
            Executor tlsHandshakes) {
        this.settings = settings;
        this.limits = settings.limits();
        this.handler = handler;
        this.memory = memory;
        this.monitor = monitor;
        this.rejections = rejections;
        this.tlsHandshakes = tlsHandshakes;
    }

    @Override
    protected void initChannel(Channel channel) {
        EventLoops.configure(channel);
        InetAddress address = channel.remoteAddress() instanceof InetSocketAddress remote
                ? remote.getAddress()
                : InetAddress.getLoopbackAddress();
        InboundConnection connection = new InboundConnection(channel, monitor, settings.tick(), rejections, this);
        long timeoutMillis = limits.receiveTimeout().toMillis();
        Future<?> deadline = channel.eventLoop()
                .schedule(
                        () -> connection.reject("No handshake after " + timeoutMillis + " ms"),
                        timeoutMillis,
                        TimeUnit.MILLISECONDS);
        synchronized (this) {
            closeOldestIfAtLimit(address);
            pending.put(connection, new Pending(address, deadline));
        }
        BoundedFrameDecoder decoder = new BoundedFrameDecoder(
                memory,
                limits.receiveTimeout(),
                () -> connection.peer() == null ? InboundConnection.HANDSHAKE_BYTES_MAX : limits.frameBytesMax());
        settings.tls().ifPresent(any -> decoder.creditEarlierFrames());
        settings.tls()
                .ifPresent(tls -> channel.pipeline()
                        .addLast(new PeerTlsHandler(tls, tls.newServerEngine(), channel, tlsHandshakes)));
        channel.pipeline().addLast(connection.newActivityHandler(), decoder, connection);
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
    public synchronized boolean onHandshake(InboundConnection connection, Handshake handshake) {
        String clusterId = settings.clusterId().get();
        int self = settings.self().brokerId();
        int brokerId = handshake.from().brokerId();
        if (!pending.containsKey(connection) // Another event loop has evicted it.
                || handshake.to() != self
                || brokerId == self
                || clusterId.isEmpty()
                || !handshake.clusterId().equals(clusterId)) {
            return false;
        }
        if (settings.tls().isPresent()) {
            connection.requireCertificateOf(brokerId);
        }
        if (handshake.kind() == Handshake.Kind.DATA) {
            List<InboundConnection> link = byPeer.get(brokerId);
            if (link == null
                    || link.size() > DATA_CONNECTIONS_MAX
                    || !handshake.from().equals(link.get(0).peer())) {
                return false;
            }
            link.add(connection);
        } else if (handler.admit(handshake.from())) {
            disconnect(brokerId); // A crashed host sends no FIN, so its old connections may still be open.
            byPeer.put(brokerId, new ArrayList<>(List.of(connection)));
        } else {
            return false;
        }
        removePending(connection);
        return true;
    }

    @Override
    public void onFrame(InboundConnection connection, FrameHeader header, ByteBuffer message) {
        handler.onFrame(connection, header, message);
    }

    @Override
    public synchronized void onClosed(InboundConnection connection) {
        removePending(connection);
        PeerId peer = connection.peer();
        if (peer != null && byPeer.getOrDefault(peer.brokerId(), List.of()).contains(connection)) {
            disconnect(peer.brokerId());
        }
    }

    synchronized void disconnect(int brokerId) {
        List<InboundConnection> link = byPeer.remove(brokerId);
        if (link != null) {
            link.forEach(InboundConnection::close);
            monitor.onInboundClosed(brokerId);
        }
    }

    synchronized void pushHeartbeats() {
        byPeer.values().forEach(link -> link.get(0).pushHeartbeat());
    }
}
