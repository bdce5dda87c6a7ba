package io.millrace.node.replicas;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.memory.ProducerMemory;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * An actor that enforces the {@link ProducerMemory} budgets of all brokers on the partitions that this broker leads.
 *
 * <p>Only a leader can evict producer state, but the broker that lacks memory may be a follower. A broker therefore
 * sends its share to all others for as long as it is over its budget.
 */
public final class ProducerMemoryMonitor extends AbstractBehavior<ProducerMemoryMonitor.Command> {
    private static final String SERVICE = "producer-memory";
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(200);

    /** A share ends after this time, because its broker may have stopped, or its last message may have been lost. */
    private static final long SHARE_TIMEOUT_MILLIS = 10_000;

    public sealed interface Command {}

    /** A broker's {@link ProducerMemory#shareBytes}. */
    @SerialName("producer-memory.share")
    record BrokerShare(int brokerId, long bytes) implements Command, JacksonSerializable {}

    private enum Check implements Command {
        INSTANCE
    }

    private record ReceivedShare(long bytes, long receivedMillis) {}

    private final int brokerId;
    private final ProducerMemory memory;
    private final LongSupplier monotonicMillis;
    private final PeerMessaging messaging;
    /** The shares of the brokers that are over their budgets, including this one. */
    private final Map<Integer, ReceivedShare> shares = new HashMap<>();

    public static Behavior<Command> create(int brokerId, ProducerMemory memory, LongSupplier monotonicMillis) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Check.INSTANCE, CHECK_INTERVAL);
            return new ProducerMemoryMonitor(context, brokerId, memory, monotonicMillis);
        }));
    }

    private ProducerMemoryMonitor(
            ActorContext<Command> context, int brokerId, ProducerMemory memory, LongSupplier monotonicMillis) {
        super(context);
        this.brokerId = brokerId;
        this.memory = memory;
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
        if (share.bytes() == ProducerMemory.UNLIMITED) {
            shares.remove(share.brokerId());
        } else {
            shares.put(share.brokerId(), new ReceivedShare(share.bytes(), monotonicMillis.getAsLong()));
        }
        return this;
    }

    private Behavior<Command> onCheck() {
        BrokerShare own = new BrokerShare(brokerId, memory.shareBytes());
        if (own.bytes() != ProducerMemory.UNLIMITED || shares.containsKey(brokerId)) {
            messaging.<BrokerShare>refsTo(SERVICE).values().forEach(peer -> peer.tell(own));
            onShare(own);
        }
        long nowMillis = monotonicMillis.getAsLong();
        shares.values().removeIf(share -> nowMillis - share.receivedMillis() > SHARE_TIMEOUT_MILLIS);
        Map<Integer, Long> bytesByBroker = new HashMap<>();
        shares.forEach((id, share) -> bytesByBroker.put(id, share.bytes()));
        memory.enforce(bytesByBroker, nowMillis);
        return this;
    }
}
