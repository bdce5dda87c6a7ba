package io.millrace.raft.transport;

import io.millrace.raft.routing.GroupKey;
import io.netty.channel.ChannelException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The connections on which this broker sends to one other broker (docs/dev/membership.md#peer-connections).
 * Thread-safe.
 *
 * <p>The main connection carries liveness, the metadata group and actor messages. Data groups use it too, unless the
 * link has data connections. Their number is fixed before the first frame, so a group's frames stay in order.
 *
 * <p>The connections are established and closed as a unit. Quiesced groups depend on this, because they learn of lost
 * frames only from a new {@link PeerRoute#epoch}.
 */
final class OutboundLink {
    /** 2^32 divided by the golden ratio. It spreads every n-th partition evenly, which a remainder would not. */
    private static final int HASH_MULTIPLIER = 0x9E3779B9;

    private final int brokerId;
    private final int dataConnectionsWanted;
    private final PeerMonitor monitor;
    private final BiFunction<OutboundLink, Handshake.Kind, OutboundConnection> connector;

    /** The main connection, followed by the data connections. */
    private final List<OutboundConnection> connections = new CopyOnWriteArrayList<>();

    /** The last one on the main connection. */
    private @Nullable Heartbeat heartbeat;

    private volatile boolean established;
    private boolean closed;

    /** @param connector starts to connect, and throws {@link ChannelException} if it cannot open a socket */
    OutboundLink(
            int brokerId,
            int dataConnectionsWanted,
            PeerMonitor monitor,
            BiFunction<OutboundLink, Handshake.Kind, OutboundConnection> connector) {
        this.brokerId = brokerId;
        this.dataConnectionsWanted = dataConnectionsWanted;
        this.monitor = monitor;
        this.connector = connector;
    }

    /** Adds a connection. The caller adds the main one, before it uses the link. */
    synchronized void connect(Handshake.Kind kind) {
        connections.add(connector.apply(this, kind));
    }

    synchronized void onHeartbeat(Handshake.Kind kind, Heartbeat received) {
        if (kind == Handshake.Kind.MAIN) {
            int missing = heartbeat == null ? Math.min(dataConnectionsWanted, received.dataConnectionsMax()) : 0;
            heartbeat = received;
            for (; missing > 0 && !closed; missing--) {
                connect(Handshake.Kind.DATA);
            }
        } else if (established) {
            return;
        }
        if (!closed
                && heartbeat != null
                && (established || connections.stream().allMatch(OutboundConnection::isAccepted))) {
            established = true;
            monitor.onHeartbeat(brokerId, heartbeat);
        }
    }

    /** Returns the connection for a group's frames, or null unless the link is established. */
    @Nullable OutboundConnection connectionFor(GroupKey group) {
        if (!established) {
            return null;
        }
        int dataConnections = connections.size() - 1;
        long hash = Integer.toUnsignedLong((31 * Long.hashCode(group.id()) + group.index()) * HASH_MULTIPLIER);
        return connections.get(group.id() > 0 && dataConnections > 0 ? 1 + (int) ((hash * dataConnections) >>> 32) : 0);
    }

    void onTick(boolean pingsMain, boolean pingsData) {
        for (int i = 0; i < connections.size(); i++) {
            connections.get(i).onTick(i == 0 ? pingsMain : pingsData);
        }
    }

    /** Returns when the connection that has been silent longest was last heard, on the monitor's clock. */
    long heardMillis() {
        long oldestMillis = Long.MAX_VALUE;
        for (OutboundConnection connection : connections) {
            oldestMillis = Math.min(oldestMillis, connection.heardMillis());
        }
        return oldestMillis;
    }

    /** Returns how long a data connection has been silent while the main one worked, which liveness cannot see. */
    long dataSilenceMillis() {
        return established ? connections.get(0).heardMillis() - heardMillis() : 0;
    }

    /** Returns whether the broker has ever responded on this link. */
    synchronized boolean wasAnswered() {
        return heartbeat != null;
    }

    synchronized boolean leadsToOtherRunThan(PeerId peer) {
        return heartbeat != null && heartbeat.bootId() != peer.bootId();
    }

    /** Once this returns false, the monitor knows of the closure, so it cannot mistake it for that of a later link. */
    synchronized boolean isOpen() {
        return !closed;
    }

    synchronized void close() {
        if (established) {
            established = false;
            monitor.onOutboundClosed(brokerId);
        }
        if (!closed) {
            closed = true;
            connections.forEach(OutboundConnection::close);
        }
    }
}
