package io.millrace.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.config.ControllerSettings;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The bounded queue of requests that the controller has not responded to yet, with a timeout for each. A request is
 * in flight if its command was proposed and the outcome is pending.
 *
 * <p>Confined to the {@link Controller} actor.
 */
final class RequestQueue {

    /** A request and its id, which is also the id of its proposal. */
    record Entry(long id, ControllerCommand.Request request) {}

    /**
     * A request in flight.
     *
     * @param plan the response to send if the command is applied, where the command's result is not enough
     */
    record InFlight(Entry entry, Optional<ControllerReply.Plan> plan) {}

    /** The timeout of a request, and the key of its timer. */
    record Expired(long id) implements ControllerCommand.Internal {}

    /** The end of the backoff that {@link #retryAfter} started, and the key of its timer. */
    enum BackoffElapsed implements ControllerCommand.Internal {
        INSTANCE
    }

    private final TimerScheduler<ControllerCommand> timers;
    private final ControllerSettings settings;
    private final LongSupplier ids;
    private final BiConsumer<ControllerCommand.Request, ControllerReply> beforeResponse;

    private final Deque<Entry> waiting = new ArrayDeque<>();
    private final Map<Long, InFlight> inFlight = new LinkedHashMap<>();

    /** The number of requests with each reply address. Every caller asks for its own twice a second. */
    private final Map<ActorRef<ControllerReply>, Integer> callers = new HashMap<>();

    private boolean backingOff;

    /** @param beforeResponse called with every response before it is sent */
    RequestQueue(
            TimerScheduler<ControllerCommand> timers,
            ControllerSettings settings,
            LongSupplier ids,
            BiConsumer<ControllerCommand.Request, ControllerReply> beforeResponse) {
        this.timers = timers;
        this.settings = settings;
        this.ids = ids;
        this.beforeResponse = beforeResponse;
    }

    /** Enqueues the request and starts its timeout. If the queue is full, rejects the request and returns false. */
    boolean offer(ControllerCommand.Request request) {
        if (waiting.size() >= settings.requestsWaitingMax()) {
            reject(request, "the controller's queue is full: " + waiting.size() + " requests are waiting");
            return false;
        }
        Entry entry = new Entry(ids.getAsLong(), request);
        waiting.add(entry);
        callers.merge(request.replyTo(), 1, Integer::sum);
        long timeoutMillis =
                Math.min(request.timeoutMillis(), settings.requestTimeoutMax().toMillis());
        timers.startSingleTimer(new Expired(entry.id()), Duration.ofMillis(Math.max(1, timeoutMillis)));
        return true;
    }

    /** Responds with {@code Unavailable} to a request that was never enqueued. */
    void reject(ControllerCommand.Request request, String reason) {
        respond(request, new ControllerReply.Unavailable(reason));
    }

    /** Returns the oldest waiting request. */
    @Nullable Entry peek() {
        return waiting.peek();
    }

    /** Removes the oldest waiting request. The caller must complete it or mark it as in flight. */
    Entry remove() {
        return waiting.remove();
    }

    void markInFlight(Entry entry, Optional<ControllerReply.Plan> plan) {
        inFlight.put(entry.id(), new InFlight(entry, plan));
    }

    /** Removes the request in flight with this id. The caller must complete it or retry it. */
    Optional<InFlight> removeInFlight(long id) {
        return Optional.ofNullable(inFlight.remove(id));
    }

    /** Returns a request to the head of the queue and blocks the queue for a delay. Its timeout keeps running. */
    void retryAfter(Entry entry, ProposalBackoff backoff) {
        waiting.addFirst(entry);
        if (!backingOff) {
            backingOff = true;
            timers.startSingleTimer(BackoffElapsed.INSTANCE, backoff.nextDelay());
        }
    }

    void onBackoffElapsed() {
        backingOff = false;
    }

    void complete(Entry entry, ControllerReply reply) {
        timers.cancel(new Expired(entry.id()));
        callers.computeIfPresent(entry.request().replyTo(), (caller, count) -> count == 1 ? null : count - 1);
        respond(entry.request(), reply);
    }

    /** Responds with {@code Unavailable} to the request with this id, if it is still waiting. */
    void failWaiting(long id, String reason) {
        waiting.stream().filter(entry -> entry.id() == id).findFirst().ifPresent(entry -> {
            waiting.remove(entry);
            complete(entry, new ControllerReply.Unavailable(reason));
        });
    }

    /** Responds with {@code OutcomeUnknown} to the requests in flight, and with {@code Unavailable} to all others. */
    void failAll(String reason) {
        inFlight.values().forEach(proposed -> complete(proposed.entry(), new ControllerReply.OutcomeUnknown()));
        inFlight.clear();
        for (Entry entry = waiting.poll(); entry != null; entry = waiting.poll()) {
            complete(entry, new ControllerReply.Unavailable(reason));
        }
        timers.cancel(BackoffElapsed.INSTANCE);
        backingOff = false;
    }

    boolean hasInFlight() {
        return !inFlight.isEmpty();
    }

    boolean isBackingOff() {
        return backingOff;
    }

    int waitingCount() {
        return waiting.size();
    }

    /** Returns whether a request with this reply address is waiting or in flight. */
    boolean contains(ActorRef<ControllerReply> replyTo) {
        return callers.containsKey(replyTo);
    }

    private void respond(ControllerCommand.Request request, ControllerReply reply) {
        beforeResponse.accept(request, reply);
        request.replyTo().tell(reply);
    }
}
