package io.millrace.partition.raft.runtime;

import akka.actor.typed.ActorRef;
import io.millrace.partition.net.ClientText;
import io.millrace.partition.raft.message.Message;
import io.millrace.partition.raft.model.NodeId;
import io.millrace.partition.raft.routing.GroupKey;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.routing.ReplicaMessage.PeerMessage;
import io.millrace.partition.raft.transport.ArterySendWindows;
import io.millrace.partition.raft.transport.RaftMessageCodec;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends Raft messages to the other members of a group. It prefers the peer connection to the incarnation that last sent
 * a message, then that member's ActorRef. Before first contact and after a long silence it uses cluster sharding.
 * Messages to unreachable brokers are dropped immediately, and so are large messages that do not fit into the
 * {@link ArterySendWindows}.
 */
final class PeerMessenger {
    /**
     * The last known location of a member.
     *
     * @param address the Akka address of the broker incarnation
     * @param ref null if messages from this incarnation have arrived only over a peer connection
     */
    private record PeerLocation(String address, @Nullable ActorRef<PeerMessage> ref, long lastContactMillis) {}

    private static final Logger LOG = LoggerFactory.getLogger(PeerMessenger.class);

    private final ReplicaId self;
    private final GroupKey group;
    private final ReplicaContext context;
    private final ArterySendWindows windows;
    private final ActorRef<PeerMessage> selfRef;
    private final Map<NodeId, PeerLocation> locations = new HashMap<>();
    private boolean warnedOfForeignCluster;

    PeerMessenger(ReplicaId self, ReplicaContext context, ArterySendWindows windows, ActorRef<PeerMessage> selfRef) {
        this.self = self;
        this.group = self.groupKey();
        this.context = context;
        this.windows = windows;
        this.selfRef = selfRef;
    }

    /**
     * Records the sender of a message. Returns false if it belongs to another cluster, in which case the message must
     * be ignored.
     */
    boolean recordContact(PeerMessage received) {
        NodeId from = received.message().from();
        String ownClusterId = context.clusterId().get();
        if (!ownClusterId.equals(received.clusterId())) {
            if (!warnedOfForeignCluster) {
                warnedOfForeignCluster = true;
                LOG.error(
                        "Ignoring messages from broker {}: it belongs to cluster {}, but this broker belongs to cluster {}",
                        from,
                        ClientText.escape(received.clusterId()),
                        ownClusterId);
            }
            return false;
        }
        ActorRef<PeerMessage> sender = received.sender();
        PeerLocation previous = locations.get(from);
        String address = previous != null && sender.equals(previous.ref())
                ? previous.address()
                : sender.path().address().hostPort();
        locations.put(from, new PeerLocation(address, sender, nowMillis()));
        return true;
    }

    /** Records the sender of a frame. The handshake has already verified the cluster id. */
    void recordContact(String address, NodeId from) {
        PeerLocation previous = locations.get(from);
        ActorRef<PeerMessage> ref = previous != null && previous.address().equals(address) ? previous.ref() : null;
        locations.put(from, new PeerLocation(address, ref, nowMillis()));
    }

    /** Returns whether the member's last message came from this address. */
    boolean isAt(String address, NodeId member) {
        PeerLocation peer = locations.get(member);
        return peer != null && peer.address().equals(address);
    }

    void send(Message message) {
        int broker = message.to().value();
        if (!context.peers().isReachable(broker)) {
            locations.remove(message.to());
            return;
        }
        PeerLocation peer = recentLocation(message.to());
        if (peer != null
                && context.connections().send(peer.address(), group, () -> RaftMessageCodec.toBuffers(message))) {
            return;
        }
        PeerMessage envelope = new PeerMessage(context.clusterId().get(), selfRef, message);
        int bytes = RaftMessageCodec.sizeBound(message);
        if (peer != null && peer.ref() != null) {
            windows.tryTell(peer.ref(), envelope, bytes);
        } else {
            sendThroughSharding(envelope, bytes);
        }
    }

    /**
     * Charges a large message to the member's last known address. Without one the message is dropped. The response to
     * the next heartbeat then supplies the address, and replication resumes.
     */
    private void sendThroughSharding(PeerMessage envelope, int bytes) {
        NodeId to = envelope.message().to();
        Runnable send = () -> context.peers().send(self.on(to.value()), envelope);
        PeerLocation last = locations.get(to);
        if (bytes <= ArterySendWindows.SMALL_MESSAGE_BYTES) {
            send.run();
        } else if (last != null) {
            windows.trySend(last.address(), bytes, send);
        }
    }

    /** Returns the member's location, or null if it has been silent long enough that its broker may have restarted. */
    private @Nullable PeerLocation recentLocation(NodeId member) {
        PeerLocation peer = locations.get(member);
        return peer != null
                        && nowMillis() - peer.lastContactMillis()
                                < context.raft().silenceMillisMax()
                ? peer
                : null;
    }

    private long nowMillis() {
        return context.monotonicMillis().getAsLong();
    }
}
