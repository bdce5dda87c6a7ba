package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * An actor that queries the status of replicas, whether they lead or not. It serves administrative requests and is not
 * on the data path. At most {@value #IN_FLIGHT_MAX} queries per broker are in flight, so a slow broker delays only its own
 * replicas.
 */
public final class ReplicaInspector extends AbstractBehavior<ReplicaInspector.Command> {
    /** The maximum number of queries in flight to one broker, per inspection. */
    static final int IN_FLIGHT_MAX = 256;

    public sealed interface Command {}

    /**
     * A request for the status of replicas.
     *
     * @param result completed with each replica's status, which is empty if it is unreachable or does not respond in
     *     time; never fails
     */
    public record Inspect(
            Collection<ReplicaId> replicas,
            Duration timeout,
            CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result)
            implements Command {
        public Inspect {
            replicas = List.copyOf(replicas);
        }
    }

    private record Replied(PartitionReply reply) implements Command {}

    private record TimedOut(Inspection inspection) implements Command {}

    /** An inspection in progress, with the results so far. */
    private static final class Inspection {
        private final Map<ReplicaId, Optional<PartitionStatus>> statuses = new HashMap<>();
        private final CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result;
        /** The number of replicas that have neither responded nor been found unreachable. */
        private int outstanding;

        Inspection(Inspect request) {
            this.result = request.result();
            request.replicas().forEach(replica -> statuses.put(replica, Optional.empty()));
            this.outstanding = statuses.size();
        }
    }

    /** The replicas on one broker that an inspection still has to query. */
    private record BrokerQueue(Inspection inspection, Iterator<ReplicaId> remaining) {}

    private record Query(BrokerQueue queue, ReplicaId replica) {}

    private final TimerScheduler<Command> timers;
    private final PeerRouter replicas;
    private final ActorRef<PartitionReply> replies;
    private final Map<Long, Query> inFlight = new HashMap<>();
    private long lastId;

    public static Behavior<Command> create(PeerRouter replicas) {
        return Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new ReplicaInspector(context, timers, replicas)));
    }

    private ReplicaInspector(ActorContext<Command> context, TimerScheduler<Command> timers, PeerRouter replicas) {
        super(context);
        this.timers = timers;
        this.replicas = replicas;
        this.replies = context.messageAdapter(PartitionReply.class, Replied::new);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Inspect.class, this::onInspect)
                .onMessage(Replied.class, this::onReplied)
                .onMessage(TimedOut.class, this::onTimedOut)
                .build();
    }

    private Behavior<Command> onInspect(Inspect message) {
        Inspection inspection = new Inspection(message);
        timers.startSingleTimer(inspection, new TimedOut(inspection), message.timeout());
        Map<Integer, List<ReplicaId>> byBroker =
                inspection.statuses.keySet().stream().collect(Collectors.groupingBy(ReplicaId::brokerId));
        for (List<ReplicaId> ofBroker : byBroker.values()) {
            BrokerQueue queue = new BrokerQueue(inspection, ofBroker.iterator());
            for (int i = 0; i < IN_FLIGHT_MAX; i++) {
                queryNext(queue);
            }
        }
        return finishIfComplete(inspection);
    }

    private void queryNext(BrokerQueue queue) {
        while (queue.remaining.hasNext()) {
            ReplicaId replica = queue.remaining.next();
            long id = ++lastId;
            if (replicas.send(replica, new PartitionCommand.GetStatus(id, replies))) {
                inFlight.put(id, new Query(queue, replica));
                return;
            }
            queue.inspection.outstanding--;
        }
    }

    private Behavior<Command> onReplied(Replied message) {
        Query query = inFlight.remove(message.reply().requestId());
        if (query == null) {
            return this; // the inspection has timed out
        }
        Inspection inspection = query.queue.inspection;
        if (message.reply() instanceof PartitionReply.Status status) {
            inspection.statuses.put(query.replica, Optional.of(status.status()));
        }
        inspection.outstanding--;
        queryNext(query.queue);
        return finishIfComplete(inspection);
    }

    private Behavior<Command> finishIfComplete(Inspection inspection) {
        if (inspection.outstanding == 0) {
            timers.cancel(inspection);
            inspection.result.complete(inspection.statuses);
        }
        return this;
    }

    private Behavior<Command> onTimedOut(TimedOut message) {
        inFlight.values().removeIf(one -> one.queue.inspection == message.inspection());
        message.inspection().result.complete(message.inspection().statuses);
        return this;
    }
}
