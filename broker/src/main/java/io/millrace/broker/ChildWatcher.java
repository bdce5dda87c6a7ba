package io.millrace.broker;

import akka.actor.typed.Behavior;
import akka.actor.typed.BehaviorInterceptor;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.Signal;
import akka.actor.typed.Terminated;
import akka.actor.typed.TypedActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.broker.BrokerGuardian.Command;
import io.millrace.common.supervision.ComponentFailure;
import java.util.regex.Pattern;

/**
 * The interceptor that makes the broker exit when a child of the {@link BrokerGuardian} ends. It watches all children
 * after each of the guardian's steps, so the code that spawns a child cannot forget to do so.
 */
final class ChildWatcher extends BehaviorInterceptor<Command, Command> {
    /** The names of the children that stop when their work is done. The broker still exits if one of them fails. */
    private static final Pattern MAY_STOP = Pattern.compile("cluster-formation|catch-up|registrar-\\d+");

    ChildWatcher() {
        super(Command.class);
    }

    @Override
    public Behavior<Command> aroundStart(TypedActorContext<Command> context, PreStartTarget<Command> target) {
        Behavior<Command> next = target.start(context);
        watchChildren(context);
        return next;
    }

    @Override
    public Behavior<Command> aroundReceive(
            TypedActorContext<Command> context, Command message, ReceiveTarget<Command> target) {
        Behavior<Command> next = target.apply(context, message);
        watchChildren(context);
        return next;
    }

    @Override
    public Behavior<Command> aroundSignal(
            TypedActorContext<Command> context, Signal signal, SignalTarget<Command> target) {
        if (signal instanceof Terminated terminated) {
            boolean isDone = !(signal instanceof ChildFailed)
                    && MAY_STOP.matcher(terminated.getRef().path().name()).matches();
            return isDone ? Behaviors.same() : ComponentFailure.onTerminated(context.asJava(), terminated);
        }
        return target.apply(context, signal);
    }

    private static void watchChildren(TypedActorContext<Command> context) {
        context.asJava().getChildren().forEach(context.asJava()::watch);
    }
}
