package io.millrace.broker;

import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.common.supervision.ComponentFailure;
import java.time.Duration;

/**
 * The actor that limits the last step of a shutdown, which Akka performs without a timeout.
 *
 * <p>When the broker's own actors have stopped, Akka waits for the streams of its remoting to complete. On rare
 * occasions, one with a TLS connection never does. The broker would then neither exit cleanly nor restart within its
 * process. This actor stops Akka's remaining actors, as Akka itself does after that wait. That also closes their ports.
 *
 * <p>It also reports a guardian that has stopped outside of a shutdown.
 */
final class SystemTerminator {
    /** Remoting needs up to a second to flush its last messages. */
    private static final Duration REMOTING_TIMEOUT = Duration.ofSeconds(3);

    private enum Command {
        GUARDIAN_STOPPED,
        TIMED_OUT
    }

    private SystemTerminator() {}

    /** Starts it as a system actor, so that it outlives the broker's guardian. */
    static void start(ActorSystem<?> system) {
        system.systemActorOf(create((ExtendedActorSystem) system.classicSystem()), "terminator", Props.empty());
    }

    private static Behavior<Command> create(ExtendedActorSystem system) {
        return Behaviors.setup(context -> {
            context.watchWith(Adapter.toTyped(system.guardian()), Command.GUARDIAN_STOPPED);
            return Behaviors.receive(Command.class)
                    .onMessageEquals(Command.GUARDIAN_STOPPED, () -> {
                        ComponentFailure.ofActor("/user", null).escalate(context.getSystem());
                        context.setReceiveTimeout(REMOTING_TIMEOUT, Command.TIMED_OUT);
                        return Behaviors.same();
                    })
                    .onMessageEquals(Command.TIMED_OUT, () -> {
                        context.getLog().info("Closing the remaining connections of the cluster port");
                        system.stop(system.systemGuardian());
                        return Behaviors.stopped();
                    })
                    .build();
        });
    }
}
