package io.millrace.broker;

import akka.actor.Cancellable;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import io.millrace.controller.ControllerCommand;
import io.millrace.controller.ControllerReply;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.TopicMetadata;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Asks the controller, wherever it runs, for a change, and says what became of it. What was done it says once this broker's metadata has it as well: so
 * whoever asks this broker next finds it.
 */
public final class TopicChanges {
    /** The controller answers so much before the asker gives up, since an answer says more than silence. */
    private static final Duration MARGIN = Duration.ofMillis(500);

    /** For changes that are not about a single one. */
    static final String NO_TOPIC = "";

    private static final Duration ASK_AGAIN_AFTER = Duration.ofSeconds(5);
    private static final Duration LOOK_AGAIN_AFTER = Duration.ofMillis(5);
    /** Normally one or two are enough; a broker whose metadata stands still never knows. */
    private static final int LOOKS_MAX = 400;

    private final ActorSystem<?> system;
    private final ActorRef<ControllerCommand> controller;
    private final LongSupplier appliedIndex;
    private final Duration askAgainAfter;

    /** @param appliedIndex up to where this broker knows the metadata's log */
    public TopicChanges(ActorSystem<?> system, ActorRef<ControllerCommand> controller, LongSupplier appliedIndex) {
        this(system, controller, appliedIndex, ASK_AGAIN_AFTER);
    }

    TopicChanges(
            ActorSystem<?> system,
            ActorRef<ControllerCommand> controller,
            LongSupplier appliedIndex,
            Duration askAgainAfter) {
        this.system = system;
        this.controller = controller;
        this.appliedIndex = appliedIndex;
        this.askAgainAfter = askAgainAfter;
    }

    /**
     * The topic when its creation is committed; fails with a {@link FailureException}.
     *
     * @param assignment the brokers that shall hold each partition; none: the controller chooses
     */
    public CompletionStage<TopicMetadata> create(
            String name,
            int partitions,
            int replicationFactor,
            List<List<Integer>> assignment,
            Map<String, String> settings,
            Duration timeout) {
        return ask(
                        name,
                        timeout,
                        (millis, replyTo) -> new ControllerCommand.CreateTopic(
                                name, partitions, replicationFactor, assignment, settings, millis, replyTo))
                .thenApply(reply ->
                        as(ControllerReply.TopicCreated.class, name, reply).topic());
    }

    /**
     * The topic as it is when the change is committed; fails with a {@link FailureException}.
     *
     * @param partitions 0: as many as there are
     * @param assignment the brokers that shall hold each partition that is added; none: the controller chooses
     */
    public CompletionStage<TopicMetadata> alter(
            String name,
            Map<String, String> settings,
            List<String> reset,
            int partitions,
            List<List<Integer>> assignment,
            Duration timeout) {
        return ask(
                        name,
                        timeout,
                        (millis, replyTo) -> new ControllerCommand.AlterTopic(
                                name, settings, reset, partitions, assignment, millis, replyTo))
                .thenApply(reply ->
                        as(ControllerReply.TopicAltered.class, name, reply).topic());
    }

    /** When the deletion is committed; fails with a {@link FailureException}. */
    public CompletionStage<Void> delete(String name, Duration timeout) {
        // When it is asked again, it may be done, and somebody may have made another topic of that name.
        return ask(name, timeout, deletion(name, 0), deletion(name, appliedIndex.getAsLong()))
                .thenAccept(reply -> as(ControllerReply.TopicDeleted.class, name, reply));
    }

    private static Request deletion(String name, long idMax) {
        return (millis, replyTo) -> new ControllerCommand.DeleteTopic(name, idMax, millis, replyTo);
    }

    /** What is moved, or would be, when that is committed; fails with a {@link FailureException}. */
    public CompletionStage<ControllerReply.MovePlan> reassign(
            List<ControllerCommand.Destination> destinations, boolean replace, boolean dryRun, Duration timeout) {
        return plan(
                timeout,
                (millis, replyTo) ->
                        new ControllerCommand.ReassignPartitions(destinations, replace, dryRun, millis, replyTo));
    }

    /** The same, for a topic of which each partition shall have so many replicas. */
    public CompletionStage<ControllerReply.MovePlan> setReplicationFactor(
            String topic, int replicationFactor, boolean replace, boolean dryRun, Duration timeout) {
        return plan(
                timeout,
                (millis, replyTo) -> new ControllerCommand.SetReplicationFactor(
                        topic, replicationFactor, replace, dryRun, millis, replyTo));
    }

    /** The same, for a broker that is to be drained, or not any more. */
    public CompletionStage<ControllerReply.MovePlan> setState(
            int brokerId, BrokerState state, boolean dryRun, Duration timeout) {
        return plan(
                timeout,
                (millis, replyTo) -> new ControllerCommand.SetBrokerState(brokerId, state, dryRun, millis, replyTo));
    }

    /** What will be moved to even out what brokers carry, or would be; fails with a {@link FailureException}. */
    public CompletionStage<ControllerReply.ReplicasPlanned> rebalanceReplicas(
            ControllerCommand.RebalanceReplicas.Mode mode, Duration timeout) {
        return ask(
                        NO_TOPIC,
                        timeout,
                        (millis, replyTo) -> new ControllerCommand.RebalanceReplicas(mode, millis, replyTo))
                .thenApply(reply -> as(ControllerReply.ReplicasPlanned.class, NO_TOPIC, reply));
    }

    private CompletionStage<ControllerReply.MovePlan> plan(Duration timeout, Request request) {
        return ask(NO_TOPIC, timeout, request).thenApply(reply -> as(ControllerReply.MovePlan.class, NO_TOPIC, reply));
    }

    /** When it is committed that there is no such broker any more; fails with a {@link FailureException}. */
    public CompletionStage<Void> unregister(int brokerId, Duration timeout) {
        return ask(
                        NO_TOPIC,
                        timeout,
                        (millis, replyTo) -> new ControllerCommand.UnregisterBroker(brokerId, millis, replyTo))
                .thenAccept(reply -> as(ControllerReply.Changed.class, NO_TOPIC, reply));
    }

    /**
     * Adds or removes a metadata voter. Completes when the new target is committed, with whether it changed; fails with a
     * {@link FailureException}.
     */
    public CompletionStage<Boolean> setVoter(int brokerId, boolean voter, Duration timeout) {
        return ask(
                        NO_TOPIC,
                        timeout,
                        (millis, replyTo) -> new ControllerCommand.SetVoter(brokerId, voter, millis, replyTo))
                .thenApply(reply ->
                        as(ControllerReply.Changed.class, NO_TOPIC, reply).count() > 0);
    }

    /**
     * Whether anything is different when it is committed that one broker, or all, have these settings; fails with a {@link
     * FailureException}.
     *
     * @param brokerId empty: all
     */
    public CompletionStage<Boolean> alterBrokerSettings(
            OptionalInt brokerId, Map<String, String> settings, List<String> reset, Duration timeout) {
        return ask(
                        NO_TOPIC,
                        timeout,
                        (millis, replyTo) ->
                                new ControllerCommand.AlterBrokerSettings(brokerId, settings, reset, millis, replyTo))
                .thenApply(reply ->
                        as(ControllerReply.Changed.class, NO_TOPIC, reply).count() > 0);
    }

    /** How the controller stands now; fails with a {@link FailureException}. */
    public CompletionStage<ControllerReply.Description> describeController(Duration timeout) {
        return AskPattern.<ControllerCommand, ControllerReply>ask(
                        controller, ControllerCommand.DescribeController::new, timeout, system.scheduler())
                .handle((reply, thrown) -> {
                    if (reply instanceof ControllerReply.Description description) {
                        return description;
                    }
                    throw new Failure.ControllerUnavailable("the controller does not answer").asException();
                });
    }

    @FunctionalInterface
    private interface Request {
        ControllerCommand of(long timeoutMillis, ActorRef<ControllerReply> replyTo);
    }

    private CompletionStage<ControllerReply> ask(String topic, Duration timeout, Request request) {
        return ask(topic, timeout, request, request);
    }

    /** @param again what is asked from the second time on */
    private CompletionStage<ControllerReply> ask(String topic, Duration timeout, Request request, Request again) {
        Call call = new Call(topic, System.nanoTime() + timeout.toNanos(), again);
        Cancellable end = system.scheduler()
                .scheduleOnce(
                        timeout,
                        () -> call.answer.completeExceptionally(
                                unknown(topic, "the controller has not answered in time")),
                        system.executionContext());
        call.ask(request, true);
        call.checkLater();
        return call.answer
                .whenComplete((reply, thrown) -> end.cancel())
                .thenCompose(reply -> reply instanceof ControllerReply.Committed done
                        ? whenKnownHere(done, call.deadlineNanos)
                        : CompletableFuture.completedStage(reply));
    }

    /** When this broker's metadata has it, or after {@link #LOOKS_MAX} looks: it is done in any case. */
    private CompletionStage<ControllerReply> whenKnownHere(ControllerReply.Committed done, long deadlineNanos) {
        CompletableFuture<ControllerReply> known = new CompletableFuture<>();
        lookWhetherKnown(done, LOOKS_MAX, deadlineNanos, known);
        return known;
    }

    private void lookWhetherKnown(
            ControllerReply.Committed done,
            int looksLeft,
            long deadlineNanos,
            CompletableFuture<ControllerReply> known) {
        if (appliedIndex.getAsLong() >= done.metadataIndex()
                || looksLeft == 0
                || System.nanoTime() - deadlineNanos >= 0) {
            known.complete(done);
        } else {
            system.scheduler()
                    .scheduleOnce(
                            LOOK_AGAIN_AFTER,
                            () -> lookWhetherKnown(done, looksLeft - 1, deadlineNanos, known),
                            system.executionContext());
        }
    }

    /**
     * One change, requested until it is answered. A controller that has died answers nothing, so now and then the current one is asked whether it
     * still has the request. Only if it has not, or if nobody knows the outcome, is the change requested again: done twice, it might undo what
     * somebody else has done in between.
     *
     * <p>The first answer counts; but one to a repeated request may only reflect the success of the original: then the outcome is unknown.
     */
    private final class Call {
        private final String topic;
        private final long deadlineNanos;
        private final Request again;
        private final CompletableFuture<ControllerReply> answer = new CompletableFuture<>();
        /** Where the latest question is to be answered to; null if that was of no use. */
        private final AtomicReference<@Nullable ActorRef<ControllerReply>> latest = new AtomicReference<>();

        Call(String topic, long deadlineNanos, Request again) {
            this.topic = topic;
            this.deadlineNanos = deadlineNanos;
            this.again = again;
        }

        private boolean isOver() {
            return answer.isDone() || deadlineNanos - System.nanoTime() <= 0;
        }

        void ask(Request request, boolean first) {
            if (isOver()) {
                return;
            }
            Duration left = Duration.ofNanos(deadlineNanos - System.nanoTime());
            long forController =
                    Math.max(left.toMillis() / 2, left.minus(MARGIN).toMillis());
            var unused = AskPattern.<ControllerCommand, ControllerReply>ask(
                            controller,
                            replyTo -> {
                                latest.set(replyTo);
                                return request.of(forController, replyTo);
                            },
                            left,
                            system.scheduler())
                    .whenComplete((reply, thrown) -> onReply(first, reply, thrown));
        }

        void checkLater() {
            system.scheduler().scheduleOnce(askAgainAfter, this::check, system.executionContext());
        }

        private void check() {
            ActorRef<ControllerReply> question = latest.get();
            if (isOver()) {
                return;
            }
            checkLater();
            if (question == null) {
                ask(again, false);
                return;
            }
            // Twice: an answer that the controller gave just before the first look may still be on its way.
            var unused = hasNoSuchRequest(question)
                    .thenCompose(gone -> hasNoSuchRequest(question))
                    .thenAccept(gone -> {
                        if (latest.compareAndSet(question, null)) {
                            ask(again, false);
                        }
                    });
        }

        /** Completes only if the controller does not have the request; otherwise it fails, since nobody answers. */
        private CompletionStage<ControllerReply> hasNoSuchRequest(ActorRef<ControllerReply> question) {
            return AskPattern.ask(
                    controller,
                    replyTo -> new ControllerCommand.FindRequest(question, replyTo),
                    askAgainAfter,
                    system.scheduler());
        }

        private void onReply(boolean first, @Nullable ControllerReply reply, @Nullable Throwable thrown) {
            if (reply != null && !first && maySpeakOfItsOwnSuccess(reply)) {
                answer.completeExceptionally(
                        unknown(topic, "the controller changed meanwhile, and now the topic is as it was to become"));
            } else if (reply instanceof ControllerReply.Unavailable && !first) {
                latest.set(null); // what became of the original, the next controller may tell
            } else if (reply instanceof ControllerReply.OutcomeUnknown
                    && deadlineNanos - System.nanoTime() > askAgainAfter.toNanos()) {
                latest.set(null); // so may the answer to the next question
            } else if (reply != null) {
                answer.complete(reply);
            } else if (thrown != null && !(FailureException.unwrap(thrown) instanceof TimeoutException)) {
                answer.completeExceptionally(new IllegalStateException(thrown));
            }
        }
    }

    /** To a question that was asked before, this may well be the trace of its own success. */
    private static boolean maySpeakOfItsOwnSuccess(ControllerReply reply) {
        return reply instanceof ControllerReply.TopicExists
                || reply instanceof ControllerReply.Refused
                || reply instanceof ControllerReply.UnknownTopic
                || reply instanceof ControllerReply.UnknownBroker;
    }

    private static FailureException unknown(String topic, String why) {
        return new Failure.OutcomeUnknown(topic, OptionalInt.empty(), why).asException();
    }

    /** @throws FailureException if it is another reply than that of success */
    private static <T extends ControllerReply> T as(Class<T> success, String topic, ControllerReply reply) {
        if (success.isInstance(reply)) {
            return success.cast(reply);
        }
        throw failureOf(topic, reply).asException();
    }

    /** @param topic that was to be changed, for an outcome that is unknown; {@link #NO_TOPIC} if it was none */
    static Failure failureOf(String topic, ControllerReply reply) {
        if (reply instanceof ControllerReply.InvalidTopicName r) {
            return new Failure.InvalidTopicName(r.name(), r.problem());
        } else if (reply instanceof ControllerReply.InvalidPartitions r) {
            return new Failure.InvalidPartitions(r.partitions(), r.limit());
        } else if (reply instanceof ControllerReply.InvalidReplicationFactor r) {
            return r.replicationFactor() > r.brokers()
                    ? new Failure.TooFewBrokers(r.replicationFactor(), r.brokers())
                    : new Failure.InvalidReplicationFactor(r.replicationFactor(), r.brokers());
        } else if (reply instanceof ControllerReply.InvalidTopicSettings r) {
            return new Failure.InvalidRequest("settings", r.problem());
        } else if (reply instanceof ControllerReply.InvalidAssignment r) {
            return new Failure.InvalidRequest("assignment", r.problem());
        } else if (reply instanceof ControllerReply.TopicExists r) {
            return new Failure.TopicAlreadyExists(r.name());
        } else if (reply instanceof ControllerReply.UnknownTopic r) {
            return new Failure.UnknownTopic(r.name());
        } else if (reply instanceof ControllerReply.UnknownPartition r) {
            return new Failure.UnknownPartition(r.topic(), r.partition(), r.partitions());
        } else if (reply instanceof ControllerReply.UnknownBroker r) {
            return new Failure.UnknownBroker(r.brokerId());
        } else if (reply instanceof ControllerReply.Refused r) {
            return new Failure.ReassignmentRefused(r.problem());
        } else if (reply instanceof ControllerReply.VoterChangeRefused r) {
            return new Failure.VoterChangeRefused(r.problem());
        } else if (reply instanceof ControllerReply.Unavailable r) {
            return new Failure.ControllerUnavailable(r.problem());
        } else if (reply instanceof ControllerReply.OutcomeUnknown) {
            return new Failure.OutcomeUnknown(
                    topic, OptionalInt.empty(), "the controller lost its majority before it was committed");
        } else if (reply instanceof ControllerReply.InvalidBrokerSettings r) {
            return new Failure.InvalidRequest("settings", r.problem());
        } else if (reply instanceof ControllerReply.InvalidRequest r) {
            return new Failure.InvalidRequest("request", r.problem());
        }
        throw new IllegalStateException("not an answer to this: " + reply);
    }
}
