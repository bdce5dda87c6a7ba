package io.millrace.node.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.common.pacing.Backoff;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.errors.RequestError;
import java.time.Duration;

/**
 * An actor that registers this broker with the controller, and retries until the registration is accepted or refused.
 *
 * <p>Some failures are temporary at startup: there may be no controller or no metadata quorum, or the cluster may still
 * list the previous incarnation of this broker.
 */
public final class Registrar extends AbstractBehavior<Registrar.Command> {
    private static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(5);
    /**
     * How long to retry while the broker id is in use. After a crash and an immediate restart, the previous incarnation
     * may stay Up until its failure is detected.
     */
    private static final Duration DUPLICATE_ID_TIMEOUT = Duration.ofSeconds(20);

    sealed interface Command {}

    private record Replied(ControllerReply reply) implements Command {}

    private enum Attempt implements Command {
        INSTANCE
    }

    private enum AttemptTimedOut implements Command {
        INSTANCE
    }

    /** The result of the registration. */
    public sealed interface Outcome {}

    /**
     * The broker is registered.
     *
     * @param index the metadata log index that includes the registration
     */
    public record Registered(long index) implements Outcome {}

    /**
     * The broker will not be registered, and must not run.
     *
     * @param permanent whether a restart with the same configuration is certain to be refused too
     */
    public record Refused(String reason, boolean permanent) implements Outcome {}

    /** A factory for registration requests. */
    interface RequestFactory {
        ControllerCommand create(long timeoutMillis, ActorRef<ControllerReply> replyTo);
    }

    private final TimerScheduler<Command> timers;
    private final ActorRef<ControllerCommand> controller;
    private final RequestFactory requestFactory;
    private final ActorRef<Outcome> listener;
    private final ActorRef<ControllerReply> replies;
    private Duration retryDelay = Backoff.ADMISSION.delay();
    private Duration waitedForId = Duration.ZERO;
    private String lastProblem = "";

    static Behavior<Command> create(
            ActorRef<ControllerCommand> controller, RequestFactory requestFactory, ActorRef<Outcome> listener) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new Registrar(context, timers, controller, requestFactory, listener)));
    }

    private Registrar(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            ActorRef<ControllerCommand> controller,
            RequestFactory requestFactory,
            ActorRef<Outcome> listener) {
        super(context);
        this.timers = timers;
        this.controller = controller;
        this.requestFactory = requestFactory;
        this.listener = listener;
        this.replies = context.messageAdapter(ControllerReply.class, Replied::new);
        context.getSelf().tell(Attempt.INSTANCE);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Attempt.INSTANCE, this::onAttempt)
                .onMessageEquals(AttemptTimedOut.INSTANCE, () -> retry("the controller is not responding"))
                .onMessage(Replied.class, this::onReplied)
                .build();
    }

    private Behavior<Command> onAttempt() {
        timers.startSingleTimer(AttemptTimedOut.INSTANCE, ATTEMPT_TIMEOUT);
        controller.tell(requestFactory.create(ATTEMPT_TIMEOUT.toMillis() * 4 / 5, replies));
        return this;
    }

    private Behavior<Command> onReplied(Replied message) {
        ControllerReply reply = message.reply();
        return switch (reply) {
            case ControllerReply.BrokerRegistered registered -> {
                listener.tell(new Registered(registered.metadataIndex()));
                yield Behaviors.stopped();
            }
            case ControllerReply.WrongCluster wrong ->
                refuse("this broker's data belongs to cluster " + wrong.actual()
                        + ", but the brokers found are cluster " + wrong.expected()
                        + ": check millrace.data-dir and millrace.cluster.seeds");
            case ControllerReply.BrokerIdTaken taken -> onIdTaken(taken);
            case ControllerReply.Failed failed
            when failed.error() instanceof RequestError.InvalidRequest invalid ->
                refuse("the controller rejected this broker: " + invalid.problem());
            case ControllerReply.Unavailable unavailable -> retry(unavailable.problem());
            default -> retry("the outcome of the registration is unknown");
        };
    }

    private Behavior<Command> onIdTaken(ControllerReply.BrokerIdTaken taken) {
        String problem = "broker id " + taken.brokerId() + " is used by another broker, at " + taken.address();
        if (waitedForId.compareTo(DUPLICATE_ID_TIMEOUT) >= 0) {
            listener.tell(new Refused(problem + ": set millrace.broker-id to a unique number", false));
            return Behaviors.stopped();
        }
        waitedForId = waitedForId.plus(retryDelay);
        return retry(problem);
    }

    private Behavior<Command> refuse(String reason) {
        listener.tell(new Refused(reason, true));
        return Behaviors.stopped();
    }

    private Behavior<Command> retry(String problem) {
        if (!problem.equals(lastProblem)) {
            lastProblem = problem;
            getContext().getLog().info("Not registered yet: {}", problem);
        }
        timers.cancel(AttemptTimedOut.INSTANCE);
        timers.startSingleTimer(Attempt.INSTANCE, retryDelay);
        retryDelay = Backoff.ADMISSION.after(retryDelay);
        return this;
    }
}
