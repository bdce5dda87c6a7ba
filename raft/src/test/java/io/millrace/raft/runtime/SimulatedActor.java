package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import io.millrace.raft.sim.environment.NodeClock;
import io.millrace.raft.sim.environment.Timeline;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.helpers.NOPLogger;

/** An actor's mailbox and timers in virtual time. It passes one message at a time to {@link #receive}, in order. */
abstract class SimulatedActor<T> implements ActorHost<T> {
    private record Timer<T>(Object key, T message, long dueMillis, long number) {}

    private record Envelope<T>(T message, @Nullable Timer<T> timer) {}

    private final Timeline timeline;
    private final NodeClock clock;
    private final ActorRef<T> self = new CallbackRef<>(this::tell);
    private final ArrayDeque<Envelope<T>> mailbox = new ArrayDeque<>();
    private final Map<Object, Timer<T>> timers = new LinkedHashMap<>();
    private long timersStarted;
    private boolean busy;
    private boolean paused;
    private boolean stopped;

    SimulatedActor(Timeline timeline, NodeClock clock) {
        this.timeline = timeline;
        this.clock = clock;
    }

    abstract void receive(T message);

    /** Returns how long a message occupies the actor. It is received at the end of that time. */
    long durationMicros(T message) {
        return 0;
    }

    void tell(T message) {
        enqueue(new Envelope<>(message, null));
    }

    private void enqueue(Envelope<T> envelope) {
        if (!stopped) {
            mailbox.add(envelope);
            drain();
        }
    }

    private void drain() {
        while (!busy && !paused && !mailbox.isEmpty()) {
            busy = true;
            long micros = durationMicros(mailbox.element().message());
            if (micros == 0) {
                receiveNext();
            } else {
                timeline.after(micros, () -> {
                    receiveNext();
                    drain();
                });
            }
        }
    }

    /** Like Akka, drops the message of a timer that was cancelled or replaced after it had fired. */
    private void receiveNext() {
        Envelope<T> next = mailbox.poll();
        if (next != null && (next.timer() == null || timers.remove(next.timer().key(), next.timer()))) {
            receive(next.message());
        }
        busy = false;
    }

    void pause() {
        paused = true;
    }

    void resume() {
        paused = false;
        rescheduleTimers();
        drain();
    }

    /** Stops the actor, and returns the messages that it has not received. */
    List<T> stop() {
        List<T> remaining = mailbox.stream().map(Envelope::message).toList();
        stopped = true;
        mailbox.clear();
        timers.clear();
        return remaining;
    }

    @Override
    public ActorRef<T> self() {
        return self;
    }

    @Override
    public Logger log() {
        return NOPLogger.NOP_LOGGER;
    }

    @Override
    public <V> void pipeToSelf(CompletionStage<V> stage, ResultMapper<V, T> toMessage) {
        // A separate event, because the stage would swallow a violation that its callback throws.
        stage.whenComplete((value, failure) -> timeline.after(0, () -> {
            if (!stopped) {
                tell(toMessage.apply(value, failure));
            }
        }));
    }

    @Override
    public void startTimer(Object key, T message, Duration delay) {
        schedule(key, message, clock.nowMillis() + delay.toMillis());
    }

    /** Must be called after the clock has jumped or changed its rate. */
    void rescheduleTimers() {
        List.copyOf(timers.values()).forEach(timer -> schedule(timer.key(), timer.message(), timer.dueMillis()));
    }

    private void schedule(Object key, T message, long dueMillis) {
        Timer<T> timer = new Timer<>(key, message, dueMillis, ++timersStarted);
        timers.put(key, timer);
        timeline.at(clock.worldMicrosAt(dueMillis), () -> {
            if (!paused && timer.equals(timers.get(key))) {
                enqueue(new Envelope<>(message, timer));
            }
        });
    }

    @Override
    public boolean isTimerActive(Object key) {
        return timers.containsKey(key);
    }

    @Override
    public void cancelTimer(Object key) {
        timers.remove(key);
    }
}
