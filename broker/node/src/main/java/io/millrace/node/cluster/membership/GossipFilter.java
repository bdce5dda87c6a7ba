package io.millrace.node.cluster.membership;

import akka.Done;
import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;
import akka.cluster.Cluster;
import akka.cluster.Gossip;
import akka.cluster.GossipEnvelope;
import akka.cluster.InternalClusterAction;
import akka.cluster.MemberStatus;
import akka.cluster.UniqueAddress;
import akka.cluster.protobuf.ClusterMessageSerializer;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import akka.serialization.SerializerWithStringManifest;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Akka's serializer for cluster messages, except that it drops gossip in which this member is Down. Akka would stop the
 * shards, and so all replicas. The broker detaches instead, and keeps serving
 * (docs/dev/membership.md#akka-membership). Thread-safe.
 */
public final class GossipFilter extends SerializerWithStringManifest {
    /** The identifier of Akka's own serializer, so that the bytes on the wire do not change. */
    private static final int IDENTIFIER = 5;

    private final ExtendedActorSystem system;
    private final ClusterMessageSerializer akka;
    private final Set<UniqueAddress> senders = ConcurrentHashMap.newKeySet();

    /** Called by Akka. */
    public GossipFilter(ExtendedActorSystem system) {
        this.system = system;
        this.akka = new ClusterMessageSerializer(system);
    }

    /** Returns the members whose gossip was dropped, as a live set from which the caller removes former members. */
    static Set<UniqueAddress> droppedSenders(ActorSystem<?> system) {
        Serializer serializer =
                SerializationExtension.get(system).serializerByIdentity().apply(IDENTIFIER);
        return ((GossipFilter) serializer).senders;
    }

    @Override
    public int identifier() {
        return IDENTIFIER;
    }

    @Override
    public String manifest(Object message) {
        return akka.manifest(message);
    }

    @Override
    public byte[] toBinary(Object message) {
        return akka.toBinary(message);
    }

    /** Returns the message, or one that Akka's cluster actor ignores. */
    @Override
    public Object fromBinary(byte[] bytes, String manifest) {
        Object message = akka.fromBinary(bytes, manifest);
        if (message instanceof GossipEnvelope envelope && downsThisMember(envelope.gossip())) {
            senders.add(envelope.from());
            return Done.done();
        }
        return message instanceof InternalClusterAction.Welcome welcome && downsThisMember(welcome.gossip())
                ? Done.done()
                : message;
    }

    private boolean downsThisMember(Gossip gossip) {
        return gossip.member(Cluster.get(system).selfUniqueAddress()).status().equals(MemberStatus.down());
    }
}
