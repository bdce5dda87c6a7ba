package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * The mailbox, timers and logger of the actor in which a class runs. Akka supplies them in a broker, and the simulator
 * supplies them in virtual time. The methods have the contracts of {@link ActorContext} and {@link TimerScheduler}, so
 * only the actor's thread may call them.
 */
interface ActorHost<T> {
    /** Turns the value or the failure of a stage into a message. */
    interface ResultMapper<V, T> {
        T apply(@Nullable V value, @Nullable Throwable failure);
    }

    ActorRef<T> self();

    Logger log();

    <V> void pipeToSelf(CompletionStage<V> stage, ResultMapper<V, T> toMessage);

    /** Sends the message once after the delay, and cancels any earlier timer with this key. */
    void startTimer(Object key, T message, Duration delay);

    /** Starts a timer whose key is its message. */
    default void startTimer(T message, Duration delay) {
        startTimer(message, message, delay);
    }

    boolean isTimerActive(Object key);

    void cancelTimer(Object key);

    /** The implementation for a real actor. */
    record Akka<T>(ActorContext<T> context, TimerScheduler<T> timers) implements ActorHost<T> {
        @Override
        public ActorRef<T> self() {
            return context.getSelf();
        }

        @Override
        public Logger log() {
            return context.getLog();
        }

        @Override
        public <V> void pipeToSelf(CompletionStage<V> stage, ResultMapper<V, T> toMessage) {
            context.pipeToSelf(stage, toMessage::apply);
        }

        @Override
        public void startTimer(Object key, T message, Duration delay) {
            timers.startSingleTimer(key, message, delay);
        }

        @Override
        public boolean isTimerActive(Object key) {
            return timers.isTimerActive(key);
        }

        @Override
        public void cancelTimer(Object key) {
            timers.cancel(key);
        }
    }
}
