package io.millrace.broker.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.broker.Failure;
import io.millrace.partition.replica.PartitionCommand;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.state.ProducerBatch;
import io.millrace.partition.state.SequenceVerdict;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An actor that sends requests to their partitions' leaders and tracks the outcome of each. A read that allows
 * followers goes to the local replica first, if there is one. If that replica cannot serve it, it is routed like any
 * other request.
 *
 * <p>The states of a request:
 *
 * <pre>
 *  state     event                                result
 *  waiting   a leader is ready                    sent
 *  waiting   deadline                             no leader
 *  sent      response                             success or error, as the leader reports
 *  sent      "not leader"                         waiting
 *  sent      leader replaced or unreachable       waiting if retriable, otherwise outcome unknown
 *  sent      deadline                             outcome unknown for a write, no leader for a read
 * </pre>
 */
public final class RequestRouter extends AbstractBehavior<RequestRouter.Command> {
    /** The retry delay after a "not leader" response while the directory knows no other leader. */
    static final Duration RETRY_AFTER = Duration.ofMillis(50);

    public sealed interface Command {}

    record Route(Call call) implements Command {}

    record Cancel(Call call) implements Command {}

    private record Replied(PartitionReply reply) implements Command {}

    private record Changed(PartitionKey partition) implements Command {}

    private record Retry(PartitionKey partition) implements Command {}

    private enum DeadlineReached implements Command {
        INSTANCE
    }

    /** A request in the router. Only the router modifies it. */
    private static final class Pending {
        final long id;
        final Call call;
        /** Whether the request is at the local replica, and therefore in no queue. */
        boolean isHere;
        /** The leader that the request was sent to, or null while it waits. */
        @Nullable ActorRef<PartitionCommand> sentTo;
        /** The failure that the last leader reported, if any. */
        @Nullable String problem;

        Pending(long id, Call call) {
            this.id = id;
            this.call = call;
        }

        long deadlineMillis() {
            return call.deadlineMillis();
        }

        boolean mayBeRepeated() {
            return call.request().mayBeRepeated();
        }
    }

    /** The replicas on this broker. */
    @FunctionalInterface
    public interface LocalReplicas {
        /** No local replica that can be read. */
        LocalReplicas NONE = (partition, command) -> false;

        /** Sends the command to the partition's local replica, and returns whether there is one. */
        boolean tell(PartitionTarget partition, PartitionCommand command);
    }

    /** The pending requests of one partition, in arrival order. */
    private static final class Lane {
        final TreeMap<Long, Pending> requests = new TreeMap<>();
        /** The number of requests that are not at a leader. */
        int waiting;
        /** The leader that has all the other requests, as far as is known. */
        @Nullable ActorRef<PartitionCommand> leader;
    }

    private final TimerScheduler<Command> timers;
    private final LeaderView view;
    private final LocalReplicas here;
    private final IntFunction<Optional<String>> clientAddressOf;
    private final LongSupplier clockMillis;
    private final ActorRef<PartitionReply> replies;

    private final Map<Long, Pending> pending = new HashMap<>();
    private final Map<Call, Pending> byCall = new HashMap<>();
    /** The queues of the partitions that have pending requests. */
    private final Map<PartitionKey, Lane> lanes = new HashMap<>();

    private final TreeSet<Pending> byDeadline =
            new TreeSet<>(Comparator.comparingLong(Pending::deadlineMillis).thenComparingLong(p -> p.id));
    private long lastId;
    private long timerAtMillis = Long.MAX_VALUE;

    /**
     * Creates the behavior.
     *
     * @param localReplicas serves the reads that need no leader
     * @param clientAddressOf returns a broker's client address as host:port
     * @param clockMillis a monotonic clock
     */
    public static Behavior<Command> create(
            LeaderView view,
            ActorRef<LeaderDirectory.Command> directory,
            LocalReplicas here,
            IntFunction<Optional<String>> clientAddressOf,
            LongSupplier clockMillis) {
        return Behaviors.setup(context -> Behaviors.withTimers(
                timers -> new RequestRouter(context, timers, view, directory, here, clientAddressOf, clockMillis)));
    }

    private RequestRouter(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            LeaderView view,
            ActorRef<LeaderDirectory.Command> directory,
            LocalReplicas here,
            IntFunction<Optional<String>> clientAddressOf,
            LongSupplier clockMillis) {
        super(context);
        this.timers = timers;
        this.view = view;
        this.here = here;
        this.clientAddressOf = clientAddressOf;
        this.clockMillis = clockMillis;
        this.replies = context.messageAdapter(PartitionReply.class, Replied::new);
        directory.tell(new LeaderDirectory.Subscribe(
                context.messageAdapter(LeaderChanged.class, changed -> new Changed(changed.partition()))));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Route.class, this::onRoute)
                .onMessage(Replied.class, this::onReplied)
                .onMessage(Changed.class, this::onChanged)
                .onMessage(Retry.class, this::onRetry)
                .onMessage(Cancel.class, this::onCancel)
                .onMessageEquals(DeadlineReached.INSTANCE, this::onDeadlineReached)
                .build();
    }

    private Behavior<Command> onRoute(Route message) {
        Call call = message.call();
        if (call.isCancelled()) {
            call.drop();
            return this;
        }
        long now = clockMillis.getAsLong();
        if (call.deadlineMillis() <= now) {
            call.fail(new Failure.DeadlinePassed());
            return this;
        }
        Pending request = new Pending(++lastId, call);
        pending.put(request.id, request);
        byCall.put(call, request);
        byDeadline.add(request);
        armTimer();
        if (call.request().mayAskAnyReplica()
                && here.tell(call.target(), call.request().command(request.id, now, replies))) {
            request.isHere = true;
        } else {
            queue(request, now);
        }
        return this;
    }

    private void queue(Pending request, long now) {
        PartitionKey key = request.call.target().key();
        Lane lane = lanes.computeIfAbsent(key, k -> new Lane());
        lane.requests.put(request.id, request);
        lane.waiting++;
        ActorRef<PartitionCommand> leader = readyLeader(key);
        // To keep the order, a request waits if an earlier one is waiting.
        if (leader != null && lane.waiting == 1) {
            if (leader.equals(lane.leader)) {
                send(lane, request, leader, now);
            } else {
                sendWaiting(key);
            }
        }
    }

    private Behavior<Command> onReplied(Replied message) {
        PartitionReply reply = message.reply();
        Pending request = pending.get(reply.requestId());
        if (request == null) {
            return this; // Already ended by its deadline, a cancellation or a leader change.
        }
        PartitionTarget target = request.call.target();
        if (request.isHere
                && (reply instanceof PartitionReply.NotLeader || reply instanceof PartitionReply.ReplicaFailed)) {
            request.isHere = false;
            queue(request, clockMillis.getAsLong());
        } else if (reply instanceof PartitionReply.NotLeader) {
            waitForAnother(request, null);
        } else if (reply instanceof PartitionReply.ReplicaFailed failed) {
            waitForAnother(request, failed.problem());
        } else if (reply instanceof PartitionReply.OutcomeUnknown && request.mayBeRepeated()) {
            waitForAnother(request, null);
        } else if (reply instanceof PartitionReply.OutcomeUnknown) {
            fail(request, outcomeUnknown(target, "the leader lost leadership before the write was committed"));
        } else if (reply instanceof PartitionReply.Overloaded overloaded) {
            fail(request, new Failure.Overloaded("the queue of " + target + " is full", overloaded.limitBytes()));
        } else if (reply instanceof PartitionReply.DiskFull) {
            fail(request, new Failure.DiskFull(target.topic(), target.partition()));
        } else if (reply instanceof PartitionReply.NotEnoughReplicas few) {
            fail(
                    request,
                    new Failure.NotEnoughReplicas(target.topic(), target.partition(), few.inSync(), few.required()));
        } else if (reply instanceof PartitionReply.SequenceRefused refused) {
            fail(request, failureOf(refused, target));
        } else if (reply instanceof PartitionReply.OffsetOutOfRange range
                && request.call.request() instanceof Request.Fetch fetch) {
            fail(
                    request,
                    new Failure.OffsetOutOfRange(
                            target.topic(), target.partition(), fetch.offset(), range.earliest(), range.latest()));
        } else {
            end(request);
            request.call.succeed(reply);
        }
        return this;
    }

    /**
     * Requeues a request that is safe to send again. It goes to another leader, or to the same one when that is ready.
     */
    private void waitForAnother(Pending request, @Nullable String problem) {
        ActorRef<PartitionCommand> refusedBy = request.sentTo;
        request.problem = problem;
        PartitionKey key = request.call.target().key();
        if (request.call.isCancelled()) {
            drop(request);
        } else {
            backToWaiting(lanes.get(key), request);
        }
        ActorRef<PartitionCommand> leader = readyLeader(key);
        if (leader != null && !leader.equals(refusedBy)) {
            sendWaiting(key);
        } else if (leader != null && !timers.isTimerActive(key)) {
            timers.startSingleTimer(key, new Retry(key), RETRY_AFTER);
        }
    }

    private Behavior<Command> onChanged(Changed message) {
        Lane lane = lanes.get(message.partition());
        if (lane == null) {
            return this;
        }
        ActorRef<PartitionCommand> leader = readyLeader(message.partition());
        for (Pending request : List.copyOf(lane.requests.values())) {
            if (request.sentTo != null && !request.sentTo.equals(leader)) {
                if (!request.mayBeRepeated()) {
                    fail(request, outcomeUnknown(request.call.target(), "the leader was lost"));
                } else {
                    backToWaiting(lane, request);
                }
            }
        }
        sendWaiting(message.partition());
        return this;
    }

    private Behavior<Command> onRetry(Retry message) {
        sendWaiting(message.partition());
        return this;
    }

    private Behavior<Command> onCancel(Cancel message) {
        Pending request = byCall.get(message.call());
        if (request != null && (request.sentTo == null || !request.call.hasRecords())) {
            letGo(request);
            drop(request);
        }
        return this;
    }

    private void drop(Pending request) {
        end(request);
        request.call.drop();
    }

    /** Cancels a fetch at its replica, where it would otherwise occupy a slot until its wait expires. */
    private void letGo(Pending request) {
        if (request.call.request() instanceof Request.Fetch) {
            PartitionCommand abandon = new PartitionCommand.AbandonFetch(request.id, replies);
            if (request.isHere) {
                here.tell(request.call.target(), abandon);
            } else if (request.sentTo != null) {
                request.sentTo.tell(abandon);
            }
        }
    }

    private Behavior<Command> onDeadlineReached() {
        timerAtMillis = Long.MAX_VALUE;
        long now = clockMillis.getAsLong();
        while (!byDeadline.isEmpty() && byDeadline.first().deadlineMillis() <= now) {
            Pending request = byDeadline.first();
            fail(request, failureAtDeadline(request));
        }
        armTimer();
        return this;
    }

    private Failure failureAtDeadline(Pending request) {
        PartitionTarget target = request.call.target();
        if (request.sentTo != null && request.call.request().isChange()) {
            return outcomeUnknown(target, "the request timed out before the leader responded");
        }
        if (request.problem != null) {
            return new Failure.ReplicaFailed(target.topic(), target.partition(), request.problem);
        }
        OptionalInt leader = view.leaderOf(target.key()).map(Leader::broker).orElse(OptionalInt.empty());
        Optional<String> address = leader.isPresent() ? clientAddressOf.apply(leader.getAsInt()) : Optional.empty();
        return new Failure.NoLeader(target.topic(), target.partition(), leader, address);
    }

    private static Failure outcomeUnknown(PartitionTarget target, String problem) {
        return new Failure.OutcomeUnknown(target.topic(), OptionalInt.of(target.partition()), problem);
    }

    private static Failure failureOf(PartitionReply.SequenceRefused refused, PartitionTarget target) {
        ProducerBatch batch = refused.batch();
        long producerId = batch.producerId();
        if (refused.verdict() instanceof SequenceVerdict.Fenced fenced) {
            return new Failure.ProducerFenced(
                    target.topic(), target.partition(), producerId, batch.epoch(), fenced.currentEpoch());
        } else if (refused.verdict() instanceof SequenceVerdict.OutOfOrder gap) {
            return new Failure.OutOfOrderSequence(
                    target.topic(), target.partition(), producerId, batch.baseSequence(), gap.expectedSequence());
        } else if (refused.verdict() instanceof SequenceVerdict.DuplicateTooOld) {
            return new Failure.DuplicateTooOld(target.topic(), target.partition(), producerId, batch.baseSequence());
        }
        return new Failure.UnknownProducer(target.topic(), target.partition(), producerId);
    }

    private void sendWaiting(PartitionKey key) {
        Lane lane = lanes.get(key);
        ActorRef<PartitionCommand> leader = readyLeader(key);
        if (lane != null && leader != null) {
            long now = clockMillis.getAsLong();
            lane.leader = null;
            for (Pending request : lane.requests.values()) {
                if (request.sentTo == null) {
                    send(lane, request, leader, now);
                } else if (!request.sentTo.equals(leader)) {
                    return; // the old leader may still reject it, and it must then be resent first
                }
            }
            lane.leader = leader;
        }
    }

    private static void backToWaiting(@Nullable Lane lane, Pending request) {
        if (lane != null && request.sentTo != null) {
            request.sentTo = null;
            lane.waiting++;
        }
    }

    private void send(Lane lane, Pending request, ActorRef<PartitionCommand> leader, long nowMillis) {
        request.sentTo = leader;
        lane.waiting--;
        leader.tell(request.call.request().command(request.id, nowMillis, replies));
    }

    private @Nullable ActorRef<PartitionCommand> readyLeader(PartitionKey key) {
        return view.leaderOf(key).map(Leader::readyRef).orElse(null);
    }

    private void fail(Pending request, Failure failure) {
        end(request);
        request.call.fail(failure);
    }

    private void end(Pending request) {
        pending.remove(request.id);
        byCall.remove(request.call);
        byDeadline.remove(request);
        PartitionKey key = request.call.target().key();
        Lane lane = lanes.get(key);
        if (lane != null && lane.requests.remove(request.id) != null) {
            lane.waiting -= request.sentTo == null ? 1 : 0;
            if (lane.requests.isEmpty()) {
                lanes.remove(key);
                timers.cancel(key);
            }
        }
    }

    /**
     * Sets the single timer for the earliest deadline. The timer is not reset when that request ends, so most requests
     * cause no timer operation.
     */
    private void armTimer() {
        if (!byDeadline.isEmpty() && byDeadline.first().deadlineMillis() < timerAtMillis) {
            timerAtMillis = byDeadline.first().deadlineMillis();
            long delay = Math.max(1, timerAtMillis - clockMillis.getAsLong());
            timers.startSingleTimer(DeadlineReached.INSTANCE, Duration.ofMillis(delay));
        }
    }
}
