package io.millrace.node.replicas;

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
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.routing.ReplicaId;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The actor that reports to the controller which reassignments the local leaders have completed. It repeats each report
 * until the metadata reflects it (docs/dev/controller.md#replica-reassignment).
 */
public final class ReassignmentReporter extends AbstractBehavior<ReassignmentReporter.Command> {
    /** The delay that batches reassignments which complete at about the same time. */
    private static final Duration REPORT_DELAY = Duration.ofMillis(50);

    private static final int REPORT_SIZE_MAX = 500;

    public sealed interface Command {}

    private record Completed(PartitionControl.Reassigned reassignment) implements Command {}

    private enum Step implements Command {
        REPORT,
        RESPONSE
    }

    private final TimerScheduler<Command> timers;
    private final MetadataView view;
    private final ActorRef<ControllerCommand> controller;
    private final ActorRef<ControllerReply> responses;
    private final Set<PartitionControl.Reassigned> completed = new LinkedHashSet<>();

    public static Behavior<PartitionControl.Reassigned> create(
            MetadataView view, ActorRef<ControllerCommand> controller) {
        Behavior<Command> reporter = Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new ReassignmentReporter(context, timers, view, controller)));
        return Behaviors.transformMessages(
                PartitionControl.Reassigned.class, reporter, messages -> messages.matchAny(Completed::new));
    }

    private ReassignmentReporter(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            MetadataView view,
            ActorRef<ControllerCommand> controller) {
        super(context);
        this.timers = timers;
        this.view = view;
        this.controller = controller;
        this.responses = context.messageAdapter(ControllerReply.class, response -> Step.RESPONSE);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Completed.class, this::onCompleted)
                .onMessageEquals(Step.REPORT, this::onReport)
                .onMessageEquals(Step.RESPONSE, () -> this)
                .build();
    }

    private Behavior<Command> onCompleted(Completed message) {
        if (isInProgress(message.reassignment()) && completed.add(message.reassignment())) {
            timers.startSingleTimer(Step.REPORT, REPORT_DELAY);
        }
        return this;
    }

    private Behavior<Command> onReport() {
        completed.removeIf(reassignment -> !isInProgress(reassignment));
        if (!completed.isEmpty()) {
            List<MetadataCommand.PartitionReassigned> report = completed.stream()
                    .limit(REPORT_SIZE_MAX)
                    .map(it -> new MetadataCommand.PartitionReassigned(
                            it.replica().topic(),
                            it.replica().topicId(),
                            it.replica().partition(),
                            it.index()))
                    .toList();
            controller.tell(
                    new ControllerCommand.CompleteReassignments(report, Backoff.FAULT.delayMillis(), responses));
            timers.startSingleTimer(Step.REPORT, Backoff.FAULT.delay());
        }
        return this;
    }

    private boolean isInProgress(PartitionControl.Reassigned reassignment) {
        ReplicaId replica = reassignment.replica();
        return view.current()
                .topic(replica.topic())
                .filter(topic -> topic.id() == replica.topicId())
                .flatMap(topic -> topic.reassignment(replica.partition()))
                .filter(known -> known.target().isPresent() && known.index() == reassignment.index())
                .isPresent();
    }
}
