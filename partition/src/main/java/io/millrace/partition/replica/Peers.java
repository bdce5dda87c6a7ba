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
 * The other members of one group, as one can reach them: over a link to the process from which they were last heard, by their ActorRef, or, before that
 * and after a silence, through sharding. A message for a broker that is not reachable is dropped here and now.
 */
final class Peers {
    /**
     * @param process as Akka addresses it
     * @param ref null if this process was only heard over a link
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

    /** Whether this is of the same cluster; if not, it is to be ignored. */
    boolean heard(PeerMessage received) {
        NodeId from = received.message().from();
        String own = context.clusterId().get();
        if (!own.equals(received.clusterId())) {
            if (!warnedOfForeignCluster) {
                warnedOfForeignCluster = true;
                LOG.error(
                        "Broker {} belongs to cluster {}, this one to {}: its messages are ignored",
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

    /** Over a link, which there are only within a cluster. */
    void heard(String process, NodeId from) {
        Known before = known.get(from);
        ActorRef<PeerMessage> ref = before != null && before.process().equals(process) ? before.ref() : null;
        known.put(from, new Known(process, ref, nowMillis()));
    }

    /** Whether it was last heard from there. */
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

    /** What is known goes stale when a process is replaced; whoever is silent so long may have been. */
    private @Nullable Known freshlyKnown(NodeId member) {
        Known peer = known.get(member);
        return peer != null && nowMillis() - peer.heardMillis() < context.raft().silenceMillisMax() ? peer : null;
    }

    private long nowMillis() {
        return context.monotonicMillis().getAsLong();
    }
}
