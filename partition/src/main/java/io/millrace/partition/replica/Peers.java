package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import io.millrace.partition.link.GroupKey;
import io.millrace.partition.raft.Message;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.replica.ReplicaMessage.PeerMessage;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends Raft messages to the other members of a group. It prefers the peer connection to the incarnation that last sent
 * a message, then that member's ActorRef. Before first contact and after a long silence it uses cluster sharding.
 * Messages to unreachable brokers are dropped immediately.
 */
final class Peers {
    /**
     * The last known location of a member.
     *
     * @param address the Akka address of the broker incarnation
     * @param ref null if messages from this incarnation have arrived only over a peer connection
     */
    private record Known(String process, @Nullable ActorRef<PeerMessage> ref, long heardMillis) {}

    private static final Logger LOG = LoggerFactory.getLogger(Peers.class);

    private final ReplicaId self;
    private final GroupKey group;
    private final ReplicaContext context;
    private final ActorRef<PeerMessage> selfRef;
    private final Map<NodeId, Known> known = new HashMap<>();
    private boolean warnedOfForeignCluster;

    Peers(ReplicaId self, ReplicaContext context, ActorRef<PeerMessage> selfRef) {
        this.self = self;
        this.group = self.groupKey();
        this.context = context;
        this.selfRef = selfRef;
    }

    /**
     * Records the sender of a message. Returns false if it belongs to another cluster, in which case the message must
     * be ignored.
     */
    boolean heard(PeerMessage received) {
        NodeId from = received.message().from();
        String own = context.clusterId().get();
        if (!own.equals(received.clusterId())) {
            if (!warnedOfForeignCluster) {
                warnedOfForeignCluster = true;
                LOG.error(
                        "Ignoring messages from broker {}: it belongs to cluster {}, but this broker belongs to cluster {}",
                        from,
                        received.clusterId(),
                        own);
            }
            return false;
        }
        ActorRef<PeerMessage> sender = received.sender();
        Known before = known.get(from);
        String process = before != null && sender.equals(before.ref())
                ? before.process()
                : sender.path().address().hostPort();
        known.put(from, new Known(process, sender, nowMillis()));
        return true;
    }

    /** Records the sender of a frame. The handshake has already verified the cluster id. */
    void heard(String process, NodeId from) {
        Known before = known.get(from);
        ActorRef<PeerMessage> ref = before != null && before.process().equals(process) ? before.ref() : null;
        known.put(from, new Known(process, ref, nowMillis()));
    }

    /** Returns whether the member's last message came from this address. */
    boolean isAt(String process, NodeId member) {
        Known peer = known.get(member);
        return peer != null && peer.process().equals(process);
    }

    void send(Message message) {
        int broker = message.to().value();
        if (!context.peers().isReachable(broker)) {
            known.remove(message.to());
            return;
        }
        Known peer = freshlyKnown(message.to());
        if (peer != null && context.links().send(peer.process(), group, () -> RaftMessageCodec.pieces(message))) {
            return;
        }
        PeerMessage envelope = new PeerMessage(context.clusterId().get(), selfRef, message);
        if (peer != null && peer.ref() != null) {
            peer.ref().tell(envelope);
        } else {
            context.peers().tell(self.on(broker), envelope);
        }
    }

    /** Returns the member's location, or null if it has been silent long enough that its broker may have restarted. */
    private @Nullable Known freshlyKnown(NodeId member) {
        Known peer = known.get(member);
        return peer != null && nowMillis() - peer.heardMillis() < context.raft().silenceMillisMax() ? peer : null;
    }

    private long nowMillis() {
        return context.monotonicMillis().getAsLong();
    }
}
