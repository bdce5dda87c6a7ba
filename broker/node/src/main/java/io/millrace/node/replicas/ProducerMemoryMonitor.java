package io.millrace.node.replicas;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.memory.ProducerMemory;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An actor that enforces the {@link ProducerMemory} shares of all brokers on the partitions that this broker leads.
 *
 * <p>Only a leader can evict producer state, but the broker that lacks memory may be a follower. A broker therefore
 * sends its share to all others for as long as an owner must shrink there.
 */
public final class ProducerMemoryMonitor extends AbstractBehavior<ProducerMemoryMonitor.Command> {
    private static final String SERVICE = "producer-memory";
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(200);

    /** A share ends after this time, because its broker may have stopped, or its last message may have been lost. */
    private static final long SHARE_TIMEOUT_MILLIS = 10_000;

    public sealed interface Command {}

    /**
     * A broker's {@link ProducerMemory#shares}.
     *
     * @param bytes the share of the topics without an owner, or {@link ProducerMemory#UNLIMITED}
     * @param byOwner the shares of the owners
     */
    @SerialName("producer-memory.share")
    record BrokerShare(
            int brokerId,
            long bytes,

            @JsonInclude(JsonInclude.Include.NON_EMPTY) @Nullable Map<String, Long> byOwner) implements Command, JacksonSerializable {
        static BrokerShare of(int brokerId, Map<String, Long> shares) {
            Map<String, Long> byOwner = new HashMap<>(shares);
            byOwner.remove("");
            return new BrokerShare(brokerId, shares.getOrDefault("", ProducerMemory.UNLIMITED), byOwner);
        }

        Map<String, Long> shares() {
            Map<String, Long> shares = byOwner == null ? new HashMap<>() : new HashMap<>(byOwner);
            if (bytes != ProducerMemory.UNLIMITED) {
                shares.put("", bytes);
            }
            return shares;
        }
    }

    private enum Check implements Command {
        INSTANCE
    }

    private record ReceivedShare(Map<String, Long> byOwner, long receivedMillis) {}

    private final int brokerId;
    private final ProducerMemory memory;
    private final Consumer<ReplicaId> stop;
    private final LongSupplier monotonicMillis;
    private final PeerMessaging messaging;
    /** The shares of the brokers on which an owner must shrink, including this one. */
    private final Map<Integer, ReceivedShare> shares = new HashMap<>();

    /** @param stop stops a running replica, which starts again at its next request */
    public static Behavior<Command> create(
            int brokerId, ProducerMemory memory, Consumer<ReplicaId> stop, LongSupplier monotonicMillis) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Check.INSTANCE, CHECK_INTERVAL);
            return new ProducerMemoryMonitor(context, brokerId, memory, stop, monotonicMillis);
        }));
    }

    private ProducerMemoryMonitor(
            ActorContext<Command> context,
            int brokerId,
            ProducerMemory memory,
            Consumer<ReplicaId> stop,
            LongSupplier monotonicMillis) {
        super(context);
        this.brokerId = brokerId;
        this.memory = memory;
        this.stop = stop;
        this.monotonicMillis = monotonicMillis;
        this.messaging = PeerMessaging.of(context.getSystem());
        messaging.register(SERVICE, BrokerShare.class, context.getSelf()::tell);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(BrokerShare.class, this::onShare)
                .onMessageEquals(Check.INSTANCE, this::onCheck)
                .build();
    }

    private Behavior<Command> onShare(BrokerShare share) {
        if (share.shares().isEmpty()) {
            shares.remove(share.brokerId());
        } else {
            shares.put(share.brokerId(), new ReceivedShare(share.shares(), monotonicMillis.getAsLong()));
        }
        return this;
    }

    private Behavior<Command> onCheck() {
        BrokerShare own = BrokerShare.of(brokerId, memory.shares());
        if (!own.shares().isEmpty() || shares.containsKey(brokerId)) {
            messaging.<BrokerShare>refsTo(SERVICE).values().forEach(peer -> peer.tell(own));
            onShare(own);
        }
        long nowMillis = monotonicMillis.getAsLong();
        shares.values().removeIf(share -> nowMillis - share.receivedMillis() > SHARE_TIMEOUT_MILLIS);
        Map<Integer, Map<String, Long>> bytesByBroker = new HashMap<>();
        shares.forEach((id, share) -> bytesByBroker.put(id, share.byOwner()));
        memory.enforce(bytesByBroker, nowMillis);
        memory.replicasToStop(nowMillis).forEach(stop);
        return this;
    }
}
