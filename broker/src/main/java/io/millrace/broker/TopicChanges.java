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
 * A client that sends metadata changes to the active controller. A successful call completes only after this broker's
 * metadata includes the change, so the caller's next request to this broker sees it.
 */
public final class TopicChanges {
    /** How much earlier the controller times out than the caller, so that the caller gets a specific error. */
    private static final Duration MARGIN = Duration.ofMillis(500);

    /** The topic name for changes that do not concern a single topic. */
    static final String NO_TOPIC = "";

    private static final Duration ASK_AGAIN_AFTER = Duration.ofSeconds(5);
    private static final Duration LOOK_AGAIN_AFTER = Duration.ofMillis(5);
    /** The limit on checks of the local metadata. One or two are normally enough, but the metadata may be stalled. */
    private static final int LOOKS_MAX = 400;

    private final ActorSystem<?> system;
    private final ActorRef<ControllerCommand> controller;
    private final LongSupplier appliedIndex;
    private final Duration askAgainAfter;

    /**
     * Creates a client.
     *
     * @param appliedIndex supplies the index of the last metadata entry that this broker has applied
     */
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
     * Creates a topic. Returns it once the creation is committed, or fails with an {@link FailureException}.
     *
     * @param assignment the replicas of each partition; if empty, the controller chooses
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
     * Alters a topic. Returns it once the change is committed, or fails with an {@link FailureException}.
     *
     * @param partitions the new partition count, or 0 to keep the current one
     * @param assignment the replicas of each added partition; if empty, the controller chooses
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

    /** Deletes a topic. Completes once the deletion is committed, or fails with an {@link FailureException}. */
    public CompletionStage<Void> delete(String name, Duration timeout) {
        // Bound the topic id on retries. The first attempt may have succeeded, and the topic may have been recreated
        // since.
        return ask(name, timeout, deletion(name, 0), deletion(name, appliedIndex.getAsLong()))
                .thenAccept(reply -> as(ControllerReply.TopicDeleted.class, name, reply));
    }

    private static Request deletion(String name, long idMax) {
        return (millis, replyTo) -> new ControllerCommand.DeleteTopic(name, idMax, millis, replyTo);
    }

    /**
     * Reassigns partitions. Returns the plan once it is committed (at once in a dry run), or fails with an
     * {@link FailureException}.
     */
    public CompletionStage<ControllerReply.MovePlan> reassign(
            List<ControllerCommand.Destination> destinations, boolean replace, boolean dryRun, Duration timeout) {
        return plan(
                timeout,
                (millis, replyTo) ->
                        new ControllerCommand.ReassignPartitions(destinations, replace, dryRun, millis, replyTo));
    }

    /** Changes a topic's replication factor. Completes like {@link #reassign}. */
    public CompletionStage<ControllerReply.MovePlan> setReplicationFactor(
            String topic, int replicationFactor, boolean replace, boolean dryRun, Duration timeout) {
        return plan(
                timeout,
                (millis, replyTo) -> new ControllerCommand.SetReplicationFactor(
                        topic, replicationFactor, replace, dryRun, millis, replyTo));
    }

    /** Starts or stops draining a broker. Completes like {@link #reassign}. */
    public CompletionStage<ControllerReply.MovePlan> setState(
            int brokerId, BrokerState state, boolean dryRun, Duration timeout) {
        return plan(
                timeout,
                (millis, replyTo) -> new ControllerCommand.SetBrokerState(brokerId, state, dryRun, millis, replyTo));
    }

    /**
     * Returns the reassignments that balance the replicas across brokers, or fails with an {@link FailureException}.
     * The mode determines whether they are started.
     */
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

    /** Unregisters a broker. Completes once the change is committed, or fails with an {@link FailureException}. */
    public CompletionStage<Void> unregister(int brokerId, Duration timeout) {
        return ask(
                        NO_TOPIC,
                        timeout,
                        (millis, replyTo) -> new ControllerCommand.UnregisterBroker(brokerId, millis, replyTo))
                .thenAccept(reply -> as(ControllerReply.Changed.class, NO_TOPIC, reply));
    }

    /**
     * Adds or removes a metadata voter. Completes when the new target is committed, with whether it changed; fails with
     * a {@link FailureException}.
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
     * Alters dynamic broker settings. Completes when the change is committed, with whether any setting changed; fails
     * with an {@link FailureException}.
     *
     * @param brokerId the broker, or empty for all brokers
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

    /** Returns the controller's current state, or fails with an {@link FailureException}. */
    public CompletionStage<ControllerReply.Description> describeController(Duration timeout) {
        return AskPattern.<ControllerCommand, ControllerReply>ask(
                        controller, ControllerCommand.DescribeController::new, timeout, system.scheduler())
                .handle((reply, thrown) -> {
                    if (reply instanceof ControllerReply.Description description) {
                        return description;
                    }
                    throw new Failure.ControllerUnavailable("the controller is not responding").asException();
                });
    }

    @FunctionalInterface
    private interface Request {
        ControllerCommand of(long timeoutMillis, ActorRef<ControllerReply> replyTo);
    }

    private CompletionStage<ControllerReply> ask(String topic, Duration timeout, Request request) {
        return ask(topic, timeout, request, request);
    }

    /**
     * Sends a request to the controller.
     *
     * @param retryRequest the request for all attempts after the first
     */
    private CompletionStage<ControllerReply> ask(String topic, Duration timeout, Request request, Request again) {
        Call call = new Call(topic, System.nanoTime() + timeout.toNanos(), again);
        Cancellable end = system.scheduler()
                .scheduleOnce(
                        timeout,
                        () -> call.answer.completeExceptionally(
                                unknown(topic, "the controller did not respond in time")),
                        system.executionContext());
        call.ask(request, true);
        call.checkLater();
        return call.answer
                .whenComplete((reply, thrown) -> end.cancel())
                .thenCompose(reply -> reply instanceof ControllerReply.Committed done
                        ? whenKnownHere(done, call.deadlineNanos)
                        : CompletableFuture.completedStage(reply));
    }

    /**
     * Completes when the local metadata includes the change, or after {@link #LOOKS_MAX} checks. The change is
     * committed either way.
     */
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
     * A single change, retried until the controller responds.
     *
     * <p>A controller that has crashed never responds, so the call periodically asks the active controller whether it
     * still has the request. The request is resent only if it does not, or if the outcome is unknown. Applying a change
     * twice might undo another client's change in between.
     *
     * <p>The first response wins. However, an error in response to a retry may be caused by the success of the original
     * request. The outcome is then reported as unknown.
     */
    private final class Call {
        private final String topic;
        private final long deadlineNanos;
        private final Request again;
        private final CompletableFuture<ControllerReply> answer = new CompletableFuture<>();
        /** The reply address of the latest attempt, or null if that attempt was inconclusive. */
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
            // Check twice, because a response sent just before the first check may still be in flight.
            var unused = hasNoSuchRequest(question)
                    .thenCompose(gone -> hasNoSuchRequest(question))
                    .thenAccept(gone -> {
                        if (latest.compareAndSet(question, null)) {
                            ask(again, false);
                        }
                    });
        }

        /**
         * Succeeds only if the controller does not have the request. Otherwise the controller stays silent and the
         * stage times out.
         */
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
                        unknown(topic, "the controller changed during the request, and the topic is now in the requested state"));
            } else if (reply instanceof ControllerReply.Unavailable && !first) {
                latest.set(null); // the next controller may know the outcome of the original request
            } else if (reply instanceof ControllerReply.OutcomeUnknown
                    && deadlineNanos - System.nanoTime() > askAgainAfter.toNanos()) {
                latest.set(null); // the response to the next attempt may reveal the outcome
            } else if (reply != null) {
                answer.complete(reply);
            } else if (thrown != null && !(FailureException.unwrap(thrown) instanceof TimeoutException)) {
                answer.completeExceptionally(new IllegalStateException(thrown));
            }
        }
    }

    /** Returns whether this response to a retry could be caused by the success of an earlier attempt. */
    private static boolean maySpeakOfItsOwnSuccess(ControllerReply reply) {
        return reply instanceof ControllerReply.TopicExists
                || reply instanceof ControllerReply.Refused
                || reply instanceof ControllerReply.UnknownTopic
                || reply instanceof ControllerReply.UnknownBroker;
    }

    private static FailureException unknown(String topic, String why) {
        return new Failure.OutcomeUnknown(topic, OptionalInt.empty(), why).asException();
    }

    /**
     * Casts a reply to the expected type.
     *
     * @throws FailureException if the reply is an error
     */
    private static <T extends ControllerReply> T as(Class<T> success, String topic, ControllerReply reply) {
        if (success.isInstance(reply)) {
            return success.cast(reply);
        }
        throw failureOf(topic, reply).asException();
    }

    /**
     * Converts an error reply of the controller.
     *
     * @param topic the topic to report if the outcome is unknown, or {@link #NO_TOPIC}
     */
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
                    topic, OptionalInt.empty(), "the controller lost its quorum before the change was committed");
        } else if (reply instanceof ControllerReply.InvalidBrokerSettings r) {
            return new Failure.InvalidRequest("settings", r.problem());
        } else if (reply instanceof ControllerReply.InvalidRequest r) {
            return new Failure.InvalidRequest("request", r.problem());
        }
        throw new IllegalStateException("unexpected reply: " + reply);
    }
}
