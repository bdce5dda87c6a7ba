package io.millrace.node.cluster.membership;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.controller.api.ControllerCommand;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * The sender of this broker's commands to the controller. It holds them while no controller is known. Unlike Akka's
 * singleton proxy, it works across a broken link and on a detached broker. Thread-safe.
 */
public final class ControllerProxy {
    /** On overflow the oldest command is dropped, and its sender times out or repeats it. */
    private static final int WAITING_MAX = 1_024;

    /** How long a command without a timeout of its own is held. */
    private static final long WAIT_MILLIS_DEFAULT = 5_000;

    private record Waiting(ControllerCommand command, long deadlineMillis) {}

    private final LongSupplier monotonicMillis;
    private final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
    private Optional<ActorRef<ControllerCommand>> controller = Optional.empty();
    private long neededUntilMillis = Long.MIN_VALUE;

    public ControllerProxy(LongSupplier monotonicMillis) {
        this.monotonicMillis = monotonicMillis;
    }

    /** Returns the behavior of an actor that passes its messages to this proxy. */
    public Behavior<ControllerCommand> behavior() {
        return Behaviors.receiveMessage(command -> {
            send(command);
            return Behaviors.same();
        });
    }

    synchronized void send(ControllerCommand command) {
        if (controller.isPresent()) {
            controller.get().tell(command);
        } else if (!(command instanceof ControllerCommand.UpdateLoad)) {
            long deadlineMillis = monotonicMillis.getAsLong()
                    + (command instanceof ControllerCommand.Request request
                            ? request.timeoutMillis()
                            : WAIT_MILLIS_DEFAULT);
            neededUntilMillis = Math.max(neededUntilMillis, deadlineMillis);
            if (!(command instanceof ControllerCommand.FindRequest)) { // which its sender repeats
                waiting.add(new Waiting(command, deadlineMillis));
            }
            if (waiting.size() > WAITING_MAX) {
                waiting.remove();
            }
        }
    }

    /** Sends the waiting commands, except those whose senders have given up. */
    synchronized void setController(Optional<ActorRef<ControllerCommand>> current) {
        controller = current;
        waiting.removeIf(held -> held.deadlineMillis <= monotonicMillis.getAsLong());
        current.ifPresent(found -> {
            waiting.forEach(held -> found.tell(held.command));
            waiting.clear();
            neededUntilMillis = Long.MIN_VALUE;
        });
    }

    synchronized boolean needsController() {
        return monotonicMillis.getAsLong() < neededUntilMillis;
    }
}
