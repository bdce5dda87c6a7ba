package io.millrace.partition.hosting;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.BehaviorSignalInterceptor;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.TypedActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.sharding.typed.HashCodeMessageExtractor;
import akka.cluster.sharding.typed.ShardingEnvelope;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import akka.cluster.sharding.typed.javadsl.Entity;
import akka.cluster.sharding.typed.javadsl.EntityTypeKey;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * The replicas of one broker as sharded entities. Sending a message to a replica starts it. Thread-safe.
 *
 * <p>Each broker has its own entity type, restricted to its own role. Its shard therefore stays with its data, and its
 * shard coordinator is local, so no other broker takes part in starting a replica
 * (docs/design/membership.md#pinned-shards).
 */
public final class ReplicaSharding {
    private static final String PROBE = "probe";

    private final ActorRef<ShardingEnvelope<ReplicaMessage>> region;
    private final CompletableFuture<Boolean> running = new CompletableFuture<>();
    private final Map<ReplicaId, ActorRef<ReplicaMessage>> entities = new ConcurrentHashMap<>();

    /**
     * Initializes the shard region. The shard starts when this broker is Up in its Akka cluster.
     *
     * @param behavior creates a replica; empty if this broker does not host it, in which case its messages are dropped
     */
    public ReplicaSharding(
            ActorSystem<?> system, int brokerId, Function<ReplicaId, Optional<Behavior<ReplicaMessage>>> behavior) {
        EntityTypeKey<ReplicaMessage> key = EntityTypeKey.create(ReplicaMessage.class, entityType(brokerId));
        this.region = ClusterSharding.get(system)
                .init(Entity.of(key, entity -> {
                            running.complete(true);
                            return Optional.of(entity.getEntityId())
                                    .filter(id -> !id.equals(PROBE))
                                    .map(ReplicaId::parse)
                                    .flatMap(id -> behavior.apply(id)
                                            .map(replica -> Behaviors.intercept(() -> new Registration(id), replica)))
                                    .orElseGet(() -> Behaviors.receiveMessage(dropped -> Behaviors.stopped()));
                        })
                        .withRole(BrokerRole.of(brokerId))
                        .withMessageExtractor(new HashCodeMessageExtractor<ReplicaMessage>(1)));
        region.tell(new ShardingEnvelope<>(PROBE, ReplicaMessage.Open.INSTANCE));
    }

    /** Returns the name of a broker's entity type. */
    public static String entityType(int brokerId) {
        return "replica-" + brokerId;
    }

    /** Completes when the shard has started. */
    public CompletableFuture<?> whenRunning() {
        return running.copy();
    }

    /** Sends a message, or returns false if the shard has not started. Its region would buffer only a few messages. */
    public boolean send(ReplicaId to, ReplicaMessage message) {
        boolean accepted = running.isDone();
        if (accepted) {
            region.tell(new ShardingEnvelope<>(to.entityId(), message));
        }
        return accepted;
    }

    /**
     * Like {@link #send}, but bypasses the region and the shard if the replica is running, because all replicas share
     * those two actors. The message can overtake earlier ones.
     */
    public boolean sendDirectly(ReplicaId to, ReplicaMessage message) {
        ActorRef<ReplicaMessage> entity = entities.get(to);
        if (entity == null) {
            return send(to, message);
        }
        entity.tell(message);
        return true;
    }

    /** Sends a message to each running replica. */
    public void broadcast(ReplicaMessage message) {
        entities.values().forEach(entity -> entity.tell(message));
    }

    /** The interceptor that keeps an entity in {@link #entities} while it runs. */
    private final class Registration extends BehaviorSignalInterceptor<ReplicaMessage> {
        private final ReplicaId id;

        Registration(ReplicaId id) {
            this.id = id;
        }

        @Override
        public Behavior<ReplicaMessage> aroundStart(
                TypedActorContext<ReplicaMessage> context, PreStartTarget<ReplicaMessage> target) {
            Behavior<ReplicaMessage> started = target.start(context);
            if (Behavior.isAlive(started)) {
                entities.put(id, context.asJava().getSelf());
            }
            return started;
        }

        @Override
        public Behavior<ReplicaMessage> aroundSignal(
                TypedActorContext<ReplicaMessage> context, Signal signal, SignalTarget<ReplicaMessage> target) {
            if (signal instanceof PostStop) {
                entities.remove(id, context.asJava().getSelf());
            }
            return target.apply(context, signal);
        }
    }
}
