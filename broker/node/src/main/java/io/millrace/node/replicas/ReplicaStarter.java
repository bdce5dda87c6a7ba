package io.millrace.node.replicas;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.ReservedAddresses;
import io.millrace.raft.transport.InboundFrame;
import io.millrace.raft.transport.PeerTransport;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The actor that receives the frames for replicas that are not running. It passes them on by replica id, which starts
 * a replica that the metadata assigns to this broker.
 */
final class ReplicaStarter {
    /** Larger frames are dropped, because a starting replica's mailbox has no limit. Raft retransmits them. */
    private static final int FRAME_BYTES_MAX = 4 * 1024;

    private final Map<Long, String> topicNames = new HashMap<>();
    private long metadataIndex = -1;

    private ReplicaStarter() {}

    static Behavior<InboundFrame> create(
            int brokerId, MetadataView view, PeerTransport transport, PeerRouter replicas) {
        return Behaviors.setup(context -> {
            ReplicaStarter starter = new ReplicaStarter();
            transport.register(ReservedAddresses.NOT_RUNNING, context.getSelf()::tell);
            return Behaviors.receiveMessage(frame -> {
                frame.release();
                GroupKey group = frame.group();
                String topic = starter.topicName(group.id(), view.current());
                if (topic != null && group.index() >= 0 && frame.bytes().remaining() <= FRAME_BYTES_MAX) {
                    try {
                        replicas.send(
                                new ReplicaId(topic, group.id(), group.index(), brokerId),
                                new ReplicaMessage.PeerMessage(frame.toRaftMessage()));
                    } catch (IllegalArgumentException e) {
                        frame.reject(String.valueOf(e.getMessage()));
                    }
                }
                return Behaviors.same();
            });
        });
    }

    private @Nullable String topicName(long topicId, ClusterMetadata metadata) {
        if (metadataIndex != metadata.appliedIndex()) {
            metadataIndex = metadata.appliedIndex();
            topicNames.clear();
            metadata.topics().values().forEach(topic -> topicNames.put(topic.id(), topic.name()));
        }
        return topicId == 0 ? MetadataReplica.TOPIC : topicNames.get(topicId);
    }
}
