package io.millrace.partition.hosting;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.sharding.typed.ShardingEnvelope;
import akka.cluster.sharding.typed.ShardingMessageExtractor;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import akka.cluster.sharding.typed.javadsl.Entity;
import akka.cluster.sharding.typed.javadsl.EntityTypeKey;
import io.millrace.partition.raft.routing.PeerRouter;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.routing.ReplicaMessage;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntPredicate;

/**
 * Runs replicas as sharded entities, each pinned to its broker. Sending a message to a replica starts it.
 *
 * <p>The sender drops messages for an unreachable broker, because a shard region would buffer them and deliver them
 * late.
 */
public final class ReplicaSharding implements PeerRouter {
    private static final EntityTypeKey<ReplicaMessage> KEY = EntityTypeKey.create(ReplicaMessage.class, "replica");

    /** The actor path of the shard coordinator, which runs on the oldest cluster member. */
    public static final String COORDINATOR_PATH = "/system/sharding/" + KEY.name() + "Coordinator/singleton";

    private final ActorRef<ShardingEnvelope<ReplicaMessage>> region;
    private final IntPredicate reachable;

    private ReplicaSharding(ActorRef<ShardingEnvelope<ReplicaMessage>> region, IntPredicate reachable) {
        this.region = region;
        this.reachable = reachable;
    }

    /**
     * Initializes the shard region.
     *
     * @param reachable whether the broker with this id is a reachable member with status Up
     * @param behavior creates a local replica; empty if this broker does not currently host it, in which case its
     *     messages are dropped
     */
    public static ReplicaSharding init(
            ActorSystem<?> system,
            IntPredicate reachable,
            Function<ReplicaId, Optional<Behavior<ReplicaMessage>>> behavior) {
        ActorRef<ShardingEnvelope<ReplicaMessage>> region = ClusterSharding.get(system)
                .init(Entity.of(KEY, entity -> behavior.apply(ReplicaId.parse(entity.getEntityId()))
                                .orElseGet(ReplicaSharding::unknown))
                        .withMessageExtractor(new BrokerShardExtractor())
                        .withAllocationStrategy(new PinnedShardAllocation(Adapter.toClassic(system))));
        return new ReplicaSharding(region, reachable);
    }

    /** Drops the message. Senders retry if the replica does not exist yet. */
    private static Behavior<ReplicaMessage> unknown() {
        return Behaviors.receiveMessage(dropped -> Behaviors.stopped());
    }

    @Override
    public boolean send(ReplicaId to, ReplicaMessage message) {
        if (!reachable.test(to.brokerId())) {
            return false;
        }
        region.tell(new ShardingEnvelope<>(to.entityId(), message));
        return true;
    }

    @Override
    public boolean isReachable(int brokerId) {
        return reachable.test(brokerId);
    }

    private static final class BrokerShardExtractor
            extends ShardingMessageExtractor<ShardingEnvelope<ReplicaMessage>, ReplicaMessage> {
        @Override
        public String entityId(ShardingEnvelope<ReplicaMessage> envelope) {
            return envelope.entityId();
        }

        @Override
        public String shardId(String entityId) {
            return entityId.substring(entityId.lastIndexOf('@') + 1);
        }

        @Override
        public ReplicaMessage unwrapMessage(ShardingEnvelope<ReplicaMessage> envelope) {
            return envelope.message();
        }
    }
}
