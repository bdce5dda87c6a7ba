package io.millrace.broker.health;

import io.millrace.partition.serialization.SerialName;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.receptionist.Receptionist;
import akka.actor.typed.receptionist.ServiceKey;
import io.millrace.partition.replica.ControlMessage;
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
public final class ClockWatch extends AbstractBehavior<ClockWatch.Command> {
    static final ServiceKey<Command> KEY = ServiceKey.create(Command.class, "millrace-clock");
    static final Duration EVERY = Duration.ofSeconds(10);

    public sealed interface Command {}

    /**
     * A request for the time.
     *
     * @param askedNanos the sender's monotonic time, which the response echoes
     */
    @SerialName("clock.request")
    record WhatTime(long askedNanos, ActorRef<Command> replyTo) implements Command, ControlMessage {}

    /**
     * The response to a time request.
     *
     * @param millis the wall clock time, in milliseconds since the epoch
     */
    @SerialName("clock.response")
    record Time(int brokerId, long millis, long askedNanos) implements Command, ControlMessage {}

    private enum Tick implements Command {
        INSTANCE
    }

    private record Listing(Set<ActorRef<Command>> watches) implements Command {}

    private final int brokerId;
    private final Clocks clocks;
    private final Map<Integer, Clocks.Reading> answers = new HashMap<>();
    private final Set<Integer> answeredInRound = new HashSet<>();
    private Set<ActorRef<Command>> peers = Set.of();

    /**
     * Creates the behavior.
     *
     * @param clocks receives the readings
     */
    public static Behavior<Command> create(int brokerId, Clocks clocks) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.INSTANCE, EVERY);
            return new ClockWatch(context, brokerId, clocks);
        }));
    }

    private ClockWatch(ActorContext<Command> context, int brokerId, Clocks clocks) {
        super(context);
        this.brokerId = brokerId;
        this.clocks = clocks;
        ActorRef<Receptionist.Listing> listings = context.messageAdapter(
                Receptionist.Listing.class, listing -> new Listing(listing.getServiceInstances(KEY)));
        context.getSystem().receptionist().tell(Receptionist.register(KEY, context.getSelf()));
        context.getSystem().receptionist().tell(Receptionist.subscribe(KEY, listings));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(WhatTime.class, this::onWhatTime)
                .onMessage(Time.class, this::onTime)
                .onMessage(Listing.class, this::onListing)
                .onMessageEquals(Tick.INSTANCE, this::onTick)
                .build();
    }

    private Behavior<Command> onWhatTime(WhatTime message) {
        message.replyTo().tell(new Time(brokerId, clocks.wallMillis(), message.askedNanos()));
        return this;
    }

    private Behavior<Command> onTime(Time message) {
        long askedMillis = TimeUnit.NANOSECONDS.toMillis(message.askedNanos());
        answers.put(message.brokerId(), Clocks.Reading.of(message.millis(), askedMillis, clocks.monotonicMillis()));
        answeredInRound.add(message.brokerId());
        clocks.are(answers);
        return this;
    }

    private Behavior<Command> onListing(Listing message) {
        message.watches().stream().filter(watch -> !peers.contains(watch)).forEach(this::ask);
        peers = message.watches();
        return this;
    }

    private Behavior<Command> onTick() {
        answers.keySet().retainAll(answeredInRound);
        answeredInRound.clear();
        clocks.are(answers);
        peers.forEach(this::ask);
        return this;
    }

    private void ask(ActorRef<Command> peer) {
        if (!peer.equals(getContext().getSelf())) {
            peer.tell(new WhatTime(
                    TimeUnit.MILLISECONDS.toNanos(clocks.monotonicMillis()),
                    getContext().getSelf()));
        }
    }
}
