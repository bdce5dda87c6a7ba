package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.LongFunction;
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
 *  waiting   send window to that broker is full   waiting
 *  waiting   deadline                             no leader
 *  sent      response                             success or error, as the leader reports
 *  sent      "not leader"                         waiting
 *  sent      the route to the leader was lost     waiting if retriable, otherwise outcome unknown
 *  sent      the leader has changed               waiting if retriable, otherwise outcome unknown after 250 ms
 *  sent      deadline                             outcome unknown for a write, no leader for a read
 * </pre>
 *
 * <p>A request with a required leader is neither retried nor held for another leader. It fails instead, and its client
 * finds the leader itself.
 */
public final class RequestRouter extends AbstractBehavior<RequestRouter.Command> {

    public sealed interface Command {}

    record Route(PartitionCall call) implements Command {}

    record Cancel(PartitionCall call) implements Command {}

    private record Replied(PartitionReply reply) implements Command {}

    private record Changed(PartitionKey partition, boolean messagesLost) implements Command {}

    private record Retry(PartitionKey partition) implements Command {}

    /** The end of the wait for a former leader's response, and the key of its timer. */
    private record ResponseOverdue(long attemptId) implements Command {}

    private enum DeadlineReached implements Command {
        INSTANCE
    }

    /** A request in the router. Only the router modifies it. */
    private static final class Pending {
        final long id;
        final PartitionCall call;

        /** The id on the wire. A late response to an earlier attempt is ignored, because a repeat may have undone it. */
        long attemptId;

        /** Whether the request is at the local replica, and therefore in no queue. */
        boolean atLocalReplica;
        /** The leader that the request was sent to, or null while it waits. */
        @Nullable ActorRef<PartitionCommand> sentTo;
        /** The failure that the last leader reported, if any. */
        @Nullable String problem;

        Pending(long id, PartitionCall call) {
            this.id = id;
            this.attemptId = id;
            this.call = call;
        }

        long deadlineMillis() {
            return call.deadlineMillis();
        }

        boolean isRetriable() {
            return call.request().isRetriable();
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
    private static final class PartitionQueue {
        final TreeMap<Long, Pending> requests = new TreeMap<>();
        /** The number of requests that are not at a leader. */
        int waiting;
        /** The leader that has all the other requests, as far as is known. */
        @Nullable ActorRef<PartitionCommand> leader;

        /** When a request without a leader may next ask the replicas to start. They can stop again at any time. */
        long nextOpenMillis = Long.MIN_VALUE;
    }

    private final TimerScheduler<Command> timers;
    private final LeaderView view;
    private final LocalReplicas localReplicas;
    private final BiFunction<Integer, String, Optional<String>> clientAddressOf;
    private final LongSupplier clockMillis;
    private final ActorRef<PartitionReply> replies;

    private final Map<Long, Pending> pending = new HashMap<>();
    private final Map<PartitionCall, Pending> byCall = new HashMap<>();
    /** The queues of the partitions that have pending requests. */
    private final Map<PartitionKey, PartitionQueue> queues = new HashMap<>();

    private final TreeSet<Pending> byDeadline =
            new TreeSet<>(Comparator.comparingLong(Pending::deadlineMillis).thenComparingLong(p -> p.id));
    private long lastId;
    private long timerAtMillis = Long.MAX_VALUE;

    /**
     * Creates the behavior.
     *
     * @param localReplicas serves the reads that need no leader
     * @param clientAddressOf returns a broker's address on a listener as host:port
     * @param clockMillis a monotonic clock
     */
    public static Behavior<Command> create(
            LeaderView view,
            ActorRef<LeaderDirectory.Command> directory,
            LocalReplicas localReplicas,
            BiFunction<Integer, String, Optional<String>> clientAddressOf,
            LongSupplier clockMillis) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers ->
                new RequestRouter(context, timers, view, directory, localReplicas, clientAddressOf, clockMillis)));
    }

    private RequestRouter(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            LeaderView view,
            ActorRef<LeaderDirectory.Command> directory,
            LocalReplicas localReplicas,
            BiFunction<Integer, String, Optional<String>> clientAddressOf,
            LongSupplier clockMillis) {
        super(context);
        this.timers = timers;
        this.view = view;
        this.localReplicas = localReplicas;
        this.clientAddressOf = clientAddressOf;
        this.clockMillis = clockMillis;

        this.replies = context.messageAdapter(PartitionReply.class, Replied::new);
        directory.tell(new LeaderDirectory.Subscribe(context.messageAdapter(
                LeaderChanged.class, changed -> new Changed(changed.partition(), changed.messagesLost()))));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Route.class, this::onRoute)
                .onMessage(Replied.class, this::onReplied)
                .onMessage(Changed.class, this::onChanged)
                .onMessage(Retry.class, this::onRetry)
                .onMessage(ResponseOverdue.class, this::onResponseOverdue)
                .onMessage(Cancel.class, this::onCancel)
                .onMessageEquals(DeadlineReached.INSTANCE, this::onDeadlineReached)
                .build();
    }

    private Behavior<Command> onRoute(Route message) {
        PartitionCall call = message.call();
        if (call.isCancelled()) {
            call.drop();
            return this;
        }
        long now = clockMillis.getAsLong();
        if (call.deadlineMillis() <= now) {
            call.fail(new RequestError.RequestTimedOut());
            return this;
        }
        if (lacksRequiredLeader(call)) {
            call.fail(noLeader(call));
            return this;
        }
        Pending request = new Pending(++lastId, call);
        pending.put(request.id, request);
        byCall.put(call, request);
        byDeadline.add(request);
        armTimer();
        if (call.request().allowsFollower()
                && localReplicas.tell(call.target(), call.request().command(request.attemptId, now, replies))) {
            request.atLocalReplica = true;
        } else {
            enqueue(request, now);
        }
        return this;
    }

    private void enqueue(Pending request, long now) {
        PartitionKey key = request.call.target().key();
        PartitionQueue partitionQueue = queues.computeIfAbsent(key, k -> new PartitionQueue());
        partitionQueue.requests.put(request.id, request);
        partitionQueue.waiting++;
        ActorRef<PartitionCommand> leader = readyLeader(key);
        if (leader == null && now >= partitionQueue.nextOpenMillis) {
            partitionQueue.nextOpenMillis = now + Backoff.FAULT.delayMillis();
            view.onLeaderNeeded(request.call.target());
        }
        // To keep the order, a request waits if an earlier one is waiting.
        if (leader != null && partitionQueue.waiting == 1) {
            if (leader.equals(partitionQueue.leader)) {
                send(partitionQueue, request, leader, now);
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
        switch (reply) {
            case PartitionReply.Result result -> {
                remove(request);
                request.call.succeed(result);
            }
            case PartitionReply.NotLeader _, PartitionReply.ReplicaFailed _
            when request.atLocalReplica -> {
                request.atLocalReplica = false;
                if (lacksRequiredLeader(request.call)) {
                    fail(request, noLeader(request.call));
                } else {
                    enqueue(request, clockMillis.getAsLong());
                }
            }
            case PartitionReply.NotLeader _ -> retryLater(request, null);
            case PartitionReply.ReplicaFailed failed -> retryLater(request, failed.problem());
            case PartitionReply.OutcomeUnknown _ when request.isRetriable() -> retryLater(request, null);
            case PartitionReply.OutcomeUnknown _ ->
                fail(request, outcomeUnknown(target, "the leader lost leadership before the write was committed"));
            case PartitionReply.Overloaded overloaded ->
                fail(
                        request,
                        new RequestError.Overloaded("the queue of " + target + " is full", overloaded.limitBytes()));
            case PartitionReply.RemoteReadFailed failed
            when failed.damaged() ->
                fail(
                        request,
                        new PartitionError.RemoteObjectDamaged(target.topic(), target.partition(), failed.problem()));
            case PartitionReply.RemoteReadFailed failed ->
                fail(
                        request,
                        new PartitionError.RemoteStorageUnavailable(
                                target.topic(), target.partition(), failed.problem(), failed.localStartOffset()));
            case PartitionReply.Fenced _ -> {
                // The API has admitted the request, so one of the two brokers is about to learn of a new role.
                fail(request, ClusterError.BrokerNotReady.ROLE_CHANGING);
            }
            case PartitionReply.ProducerStateFull _ ->
                fail(
                        request,
                        new RequestError.Overloaded(
                                "a broker of " + target
                                        + " has no more producer_state_bytes for new producers, transactions"
                                        + " or deduplication hashes, or the deduplication window is full. Retry later, reuse"
                                        + " producers, or give the brokers more heap. If deduplication.window.records or"
                                        + " millrace.producer-state-heap-percent is set, raise it",
                                0));
            case PartitionReply.DiskFull _ ->
                fail(request, new PartitionError.DiskFull(target.topic(), target.partition()));
            case PartitionReply.NotEnoughReplicas notEnough ->
                fail(
                        request,
                        new PartitionError.NotEnoughReplicas(
                                target.topic(), target.partition(), notEnough.inSync(), notEnough.required()));
            case PartitionReply.SequenceRejected refused -> fail(request, SequenceErrors.of(refused, target));
            case PartitionReply.OffsetOutOfRange range -> fail(request, outOfRange(request.call, range));
            case PartitionReply.LeadershipTransferred _, PartitionReply.TransferFailed _, PartitionReply.Status _ ->
                fail(request, unexpected(reply, target));
        }
        return this;
    }

    private ApiError outOfRange(PartitionCall call, PartitionReply.OffsetOutOfRange range) {
        PartitionTarget target = call.target();
        LongFunction<ApiError> at = offset -> new PartitionError.OffsetOutOfRange(
                target.topic(), target.partition(), offset, range.earliest(), range.latest());
        return switch (call.request()) {
            case PartitionRequest.Fetch fetch -> at.apply(fetch.offset());
            case PartitionRequest.DeleteRecords delete -> at.apply(delete.offset());
            default -> unexpected(range, target);
        };
    }

    private ApiError unexpected(PartitionReply reply, PartitionTarget target) {
        getContext().getLog().error("Unexpected reply from {}: {}", target, reply);
        return new RequestError.InternalServerError("reply from " + target);
    }

    /**
     * Requeues a request that is safe to send again. It goes to another leader, or to the same one when that is ready.
     */
    private void retryLater(Pending request, @Nullable String problem) {
        ActorRef<PartitionCommand> rejectedBy = request.sentTo;
        request.problem = problem;
        PartitionKey key = request.call.target().key();
        if (request.call.isCancelled()) {
            drop(request);
        } else if (request.call.requiredLeader().isPresent()) {
            fail(request, unavailable(request));
        } else {
            backToWaiting(queues.get(key), request);
        }
        ActorRef<PartitionCommand> leader = readyLeader(key);
        if (leader != null && !leader.equals(rejectedBy)) {
            sendWaiting(key);
        } else if (leader != null) {
            scheduleRetry(key);
        }
    }

    private void scheduleRetry(PartitionKey key) {
        if (!timers.isTimerActive(key)) {
            timers.startSingleTimer(key, new Retry(key), Backoff.PROPAGATION.delay());
        }
    }

    private Behavior<Command> onChanged(Changed message) {
        PartitionQueue partitionQueue = queues.get(message.partition());
        if (partitionQueue == null) {
            return this;
        }
        ActorRef<PartitionCommand> leader = readyLeader(message.partition());
        for (Pending request : List.copyOf(partitionQueue.requests.values())) {
            if (request.sentTo != null && (message.messagesLost() || !request.sentTo.equals(leader))) {
                if (request.isRetriable()) {
                    backToWaiting(partitionQueue, request);
                } else if (message.messagesLost()) {
                    fail(request, outcomeUnknown(request.call.target(), "the leader was lost"));
                } else {
                    awaitFormerLeader(request);
                }
            }
            if (request.sentTo == null && lacksRequiredLeader(request.call)) {
                fail(request, noLeader(request.call));
            }
        }
        sendWaiting(message.partition());
        return this;
    }

    /**
     * Waits briefly for the former leader's response, and then fails the write with an unknown outcome. After a leadership
     * transfer, the former leader responds to every write, but the router can learn of the new leader first. Failing the
     * write at that moment would make routine leader balancing visible to clients that cannot retry.
     */
    private void awaitFormerLeader(Pending request) {
        ResponseOverdue overdue = new ResponseOverdue(request.attemptId);
        if (!timers.isTimerActive(overdue)) {
            timers.startSingleTimer(overdue, Backoff.ELECTION.delay());
        }
    }

    private Behavior<Command> onResponseOverdue(ResponseOverdue message) {
        Pending request = pending.get(message.attemptId());
        if (request != null) {
            fail(request, outcomeUnknown(request.call.target(), "the leader was lost"));
            sendWaiting(request.call.target().key());
        }
        return this;
    }

    private Behavior<Command> onRetry(Retry message) {
        sendWaiting(message.partition());
        return this;
    }

    private Behavior<Command> onCancel(Cancel message) {
        Pending request = byCall.get(message.call());
        if (request != null && (request.sentTo == null || !request.call.hasRecords())) {
            abandonFetch(request);
            drop(request);
        }
        return this;
    }

    private void drop(Pending request) {
        remove(request);
        request.call.drop();
    }

    /** Cancels a fetch at its replica, where it would otherwise occupy a slot until its wait expires. */
    private void abandonFetch(Pending request) {
        if (request.call.request() instanceof PartitionRequest.Fetch) {
            PartitionCommand abandon = new PartitionCommand.CancelFetch(request.attemptId, replies);
            if (request.atLocalReplica) {
                localReplicas.tell(request.call.target(), abandon);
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
            fail(request, timeoutError(request));
        }
        armTimer();
        return this;
    }

    private ApiError timeoutError(Pending request) {
        PartitionTarget target = request.call.target();
        if (request.sentTo != null && request.call.request().isChange()) {
            return outcomeUnknown(target, "the request timed out before the leader responded");
        }
        return unavailable(request);
    }

    private ApiError unavailable(Pending request) {
        PartitionTarget target = request.call.target();
        return request.problem == null
                ? noLeader(request.call)
                : new PartitionError.ReplicaFailed(target.topic(), target.partition(), request.problem);
    }

    private boolean lacksRequiredLeader(PartitionCall call) {
        return call.requiredLeader().isPresent()
                && view.readyLeaderOf(call.target().key())
                        .filter(leader -> leader.broker().equals(call.requiredLeader()))
                        .isEmpty();
    }

    private ApiError noLeader(PartitionCall call) {
        PartitionTarget target = call.target();
        OptionalInt leader = view.leaderOf(target.key()).map(Leader::broker).orElse(OptionalInt.empty());
        Optional<String> address =
                leader.isPresent() ? clientAddressOf.apply(leader.getAsInt(), call.clientListener()) : Optional.empty();
        return new PartitionError.NoLeader(target.topic(), target.partition(), leader, address);
    }

    private static ApiError outcomeUnknown(PartitionTarget target, String problem) {
        return new RequestError.OutcomeUnknown(target.topic(), OptionalInt.of(target.partition()), problem);
    }

    private void sendWaiting(PartitionKey key) {
        PartitionQueue partitionQueue = queues.get(key);
        ActorRef<PartitionCommand> leader = readyLeader(key);
        if (partitionQueue != null && leader != null) {
            long now = clockMillis.getAsLong();
            partitionQueue.leader = null;
            for (Pending request : partitionQueue.requests.values()) {
                if (request.sentTo == null) {
                    if (!send(partitionQueue, request, leader, now)) {
                        return;
                    }
                } else if (!request.sentTo.equals(leader)) {
                    scheduleRetry(key);
                    return; // the old leader may still reject it, and it must then be resent first
                }
            }
            partitionQueue.leader = leader;
        }
    }

    private void backToWaiting(@Nullable PartitionQueue partitionQueue, Pending request) {
        if (partitionQueue != null && request.sentTo != null) {
            request.sentTo = null;
            pending.remove(request.attemptId);
            request.attemptId = ++lastId;
            pending.put(request.attemptId, request);
            partitionQueue.waiting++;
        }
    }

    /** Returns false if too many bytes are queued for the leader's broker. The request then keeps waiting. */
    private boolean send(
            PartitionQueue partitionQueue, Pending request, ActorRef<PartitionCommand> leader, long nowMillis) {
        PartitionCommand command = request.call.request().command(request.attemptId, nowMillis, replies);
        if (!PeerMessaging.tryTell(leader, command, payloadBytes(command))) {
            scheduleRetry(request.call.target().key());
            return false;
        }
        request.sentTo = leader;
        partitionQueue.waiting--;
        return true;
    }

    private static int payloadBytes(PartitionCommand command) {
        if (command instanceof PartitionCommand.Produce produce) {
            return produce.sizeBytes();
        }
        return command instanceof PartitionCommand.Coordinate coordinate
                ? coordinate.request().sizeBytes()
                : 0;
    }

    private @Nullable ActorRef<PartitionCommand> readyLeader(PartitionKey key) {
        return view.leaderOf(key).map(Leader::readyRef).orElse(null);
    }

    private void fail(Pending request, ApiError error) {
        remove(request);
        request.call.fail(error);
    }

    private void remove(Pending request) {
        pending.remove(request.attemptId);
        byCall.remove(request.call);
        byDeadline.remove(request);
        PartitionKey key = request.call.target().key();
        PartitionQueue partitionQueue = queues.get(key);
        if (partitionQueue != null && partitionQueue.requests.remove(request.id) != null) {
            partitionQueue.waiting -= request.sentTo == null ? 1 : 0;
            if (partitionQueue.requests.isEmpty()) {
                queues.remove(key);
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
