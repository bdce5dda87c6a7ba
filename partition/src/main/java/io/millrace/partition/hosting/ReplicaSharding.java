package io.millrace.partition.hosting;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.sharding.typed.HashCodeMessageExtractor;
import akka.cluster.sharding.typed.ShardingEnvelope;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import akka.cluster.sharding.typed.javadsl.Entity;
import akka.cluster.sharding.typed.javadsl.EntityTypeKey;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The replicas of one broker as sharded entities. Thread-safe.
 *
 * <p>Each broker has its own entity type, restricted to its own role. Its shard therefore stays with its data, and its
 * shard coordinator is local, so no other broker takes part in starting a replica
 * (docs/dev/membership.md#pinned-shards).
 *
 * <p>Each run of a replica is an entity with its own id. If an id were reused, the shard could pass the request for the
 * next run to the previous entity, because it learns of that entity's stop later than the caller does.
 */
public final class ReplicaSharding {
    private static final String PROBE = "probe";

    private final ActorRef<ShardingEnvelope<ReplicaMessage>> region;
    private final CompletableFuture<Boolean> running = new CompletableFuture<>();
    private final AtomicLong runs = new AtomicLong();

    /** The behaviors that wait for their entities, by entity id. */
    private final Map<String, Behavior<ReplicaMessage>> pending = new ConcurrentHashMap<>();

    /** Initializes the shard region. The shard starts when this broker is Up in its Akka cluster. */
    public ReplicaSharding(ActorSystem<?> system, int brokerId) {
        EntityTypeKey<ReplicaMessage> key = EntityTypeKey.create(ReplicaMessage.class, entityType(brokerId));
        this.region = ClusterSharding.get(system)
                .init(Entity.of(key, entity -> takeBehavior(entity.getEntityId()))
                        .withRole(BrokerRole.of(brokerId))
                        .withMessageExtractor(new HashCodeMessageExtractor<ReplicaMessage>(1)));
        open(PROBE);
    }

    /** Returns the name of a broker's entity type. */
    public static String entityType(int brokerId) {
        return "replica-" + brokerId;
    }

    /** Completes when the shard has started. */
    public CompletableFuture<?> whenRunning() {
        return running.copy();
    }

    /** Runs a behavior once. Wait for {@link #whenRunning} first, because the region buffers only a few messages. */
    public void start(ReplicaId replica, Behavior<ReplicaMessage> behavior) {
        String entityId = replica.entityId() + "." + runs.incrementAndGet();
        pending.put(entityId, behavior);
        open(entityId);
    }

    /** Repeats the starts that have not happened yet. A shard that fails loses the messages in its mailbox. */
    public void repeatPendingStarts() {
        pending.keySet().forEach(this::open);
    }

    private void open(String entityId) {
        region.tell(new ShardingEnvelope<>(entityId, ReplicaMessage.Open.INSTANCE));
    }

    private Behavior<ReplicaMessage> takeBehavior(String entityId) {
        running.complete(true);
        Behavior<ReplicaMessage> behavior = pending.remove(entityId);
        return behavior != null ? behavior : Behaviors.receiveMessage(open -> Behaviors.stopped());
    }
}
