package io.millrace.requests.health;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * An actor that periodically asks its counterpart on every other broker for the time. A broker that does not respond
 * within a round is forgotten.
 */
public final class ClockMonitor extends AbstractBehavior<ClockMonitor.Command> {
    private static final String SERVICE = "clock";
    static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

    public sealed interface Command {}

    /**
     * A request for the time.
     *
     * @param sentNanos the sender's monotonic time, which the response echoes
     */
    @SerialName("clock.request")
    record TimeRequest(long sentNanos, ActorRef<Command> replyTo) implements Command, JacksonSerializable {}

    /**
     * The response to a time request.
     *
     * @param millis the wall clock time, in milliseconds since the epoch
     */
    @SerialName("clock.response")
    record TimeResponse(int brokerId, long millis, long sentNanos) implements Command, JacksonSerializable {}

    private enum Tick implements Command {
        INSTANCE
    }

    /** The monitors of the other live brokers. */
    record Listing(Set<ActorRef<Command>> monitors) implements Command {}

    private final int brokerId;
    private final ClusterClock clocks;
    private final Map<Integer, ClusterClock.Reading> readings = new HashMap<>();
    private final Set<Integer> respondedInRound = new HashSet<>();
    private Set<ActorRef<Command>> peers = Set.of();

    /**
     * Creates the behavior.
     *
     * @param clocks receives the readings
     */
    public static Behavior<Command> create(int brokerId, ClusterClock clocks) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.INSTANCE, POLL_INTERVAL);
            return new ClockMonitor(context, brokerId, clocks);
        }));
    }

    /** Connects a monitor to those of the other brokers. */
    public static void connect(ActorRef<Command> monitor, PeerMessaging messaging) {
        messaging.register(SERVICE, Command.class, monitor::tell);
        messaging.<Command>subscribe(SERVICE, monitors -> monitor.tell(new Listing(Set.copyOf(monitors.values()))));
    }

    private ClockMonitor(ActorContext<Command> context, int brokerId, ClusterClock clocks) {
        super(context);
        this.brokerId = brokerId;
        this.clocks = clocks;
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(TimeRequest.class, this::onTimeRequest)
                .onMessage(TimeResponse.class, this::onTimeResponse)
                .onMessage(Listing.class, this::onListing)
                .onMessageEquals(Tick.INSTANCE, this::onTick)
                .build();
    }

    private Behavior<Command> onTimeRequest(TimeRequest message) {
        message.replyTo().tell(new TimeResponse(brokerId, clocks.wallMillis(), message.sentNanos()));
        return this;
    }

    private Behavior<Command> onTimeResponse(TimeResponse message) {
        long sentMillis = TimeUnit.NANOSECONDS.toMillis(message.sentNanos());
        readings.put(
                message.brokerId(), ClusterClock.Reading.of(message.millis(), sentMillis, clocks.monotonicMillis()));
        respondedInRound.add(message.brokerId());
        clocks.update(readings);
        return this;
    }

    private Behavior<Command> onListing(Listing message) {
        message.monitors().stream().filter(monitor -> !peers.contains(monitor)).forEach(this::requestTime);
        peers = message.monitors();
        return this;
    }

    private Behavior<Command> onTick() {
        readings.keySet().retainAll(respondedInRound);
        respondedInRound.clear();
        clocks.update(readings);
        peers.forEach(this::requestTime);
        return this;
    }

    private void requestTime(ActorRef<Command> peer) {
        if (!peer.equals(getContext().getSelf())) {
            peer.tell(new TimeRequest(
                    TimeUnit.MILLISECONDS.toNanos(clocks.monotonicMillis()),
                    getContext().getSelf()));
        }
    }
}
