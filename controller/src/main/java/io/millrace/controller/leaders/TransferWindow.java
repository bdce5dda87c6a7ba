package io.millrace.controller.leaders;

import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The leadership transfers that are queued or in flight. Each broker takes part in only a few at a time, so the rate
 * follows the speed of the brokers, and few of their partitions pause at once. The owner bounds the queue. Not
 * thread-safe.
 */
final class TransferWindow {
    private static final int PER_BROKER_MAX = 4;

    /** @param replyTo empty for a transfer that is part of a plan */
    record Transfer(long id, TopicMetadata topic, LeaderMove move, Optional<ActorRef<ControllerReply>> replyTo) {}

    private final Predicate<Transfer> start;
    private final Map<Long, Transfer> inFlight = new HashMap<>();
    private final Map<Integer, Integer> inFlightByBroker = new HashMap<>();
    /** A transfer waits at one of its brokers whose window is full, so the end of another transfer always wakes it. */
    private final Map<Integer, Deque<Transfer>> waiting = new HashMap<>();

    /** @param start starts a transfer, or returns false to drop it */
    TransferWindow(Predicate<Transfer> start) {
        this.start = start;
    }

    void add(Transfer transfer) {
        int broker = isFull(transfer.move.to()) ? transfer.move.to() : transfer.move.from();
        if (isFull(broker) && transfer.replyTo.isPresent()) {
            waitingAt(broker).addFirst(transfer);
        } else if (isFull(broker)) {
            waitingAt(broker).addLast(transfer);
        } else if (start.test(transfer)) {
            inFlight.put(transfer.id, transfer);
            count(transfer.move, 1);
        }
    }

    /** Passes an ended transfer to {@code onEnd}, and then starts those that waited for it. Ignores an unknown id. */
    void end(long id, Consumer<Transfer> onEnd) {
        Transfer ended = inFlight.remove(id);
        if (ended != null) {
            onEnd.accept(ended);
            count(ended.move, -1);
            for (int broker : List.of(ended.move.to(), ended.move.from())) {
                while (!isFull(broker) && !waitingAt(broker).isEmpty()) {
                    add(waitingAt(broker).remove());
                }
            }
        }
    }

    boolean isEmpty() {
        return inFlight.isEmpty();
    }

    private boolean isFull(int broker) {
        return inFlightByBroker.getOrDefault(broker, 0) >= PER_BROKER_MAX;
    }

    private void count(LeaderMove move, int change) {
        inFlightByBroker.merge(move.from(), change, Integer::sum);
        inFlightByBroker.merge(move.to(), change, Integer::sum);
    }

    private Deque<Transfer> waitingAt(int broker) {
        return waiting.computeIfAbsent(broker, _ -> new ArrayDeque<>());
    }
}
