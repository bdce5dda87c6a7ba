package io.millrace.broker.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.replica.PartitionCommand;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.replica.PartitionStatus;
import io.millrace.partition.replica.PeerRouter;
import io.millrace.partition.replica.ReplicaId;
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
 * on the data path. At most {@value #OPEN_MAX} queries per broker are in flight, so a slow broker delays only its own
 * replicas.
 */
public final class ReplicaInspector extends AbstractBehavior<ReplicaInspector.Command> {
    /** The maximum number of queries in flight to one broker, per inspection. */
    static final int OPEN_MAX = 256;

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
            CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> answer)
            implements Command {
        public Inspect {
            replicas = List.copyOf(replicas);
        }
    }

    private record Replied(PartitionReply reply) implements Command {}

    private record TimedOut(Look look) implements Command {}

    /** An inspection in progress, with the results so far. */
    private static final class Look {
        private final Map<ReplicaId, Optional<PartitionStatus>> statuses = new HashMap<>();
        private final CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> answer;
        /** The number of replicas that have neither responded nor been found unreachable. */
        private int unknown;

        Look(Inspect wanted) {
            this.answer = wanted.answer();
            wanted.replicas().forEach(replica -> statuses.put(replica, Optional.empty()));
            this.unknown = statuses.size();
        }
    }

    /** The replicas on one broker that an inspection still has to query. */
    private record Lane(Look look, Iterator<ReplicaId> rest) {}

    private record Open(Lane lane, ReplicaId replica) {}

    private final TimerScheduler<Command> timers;
    private final PeerRouter replicas;
    private final ActorRef<PartitionReply> replies;
    private final Map<Long, Open> open = new HashMap<>();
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
        Look look = new Look(message);
        timers.startSingleTimer(look, new TimedOut(look), message.timeout());
        Map<Integer, List<ReplicaId>> byBroker =
                look.statuses.keySet().stream().collect(Collectors.groupingBy(ReplicaId::brokerId));
        for (List<ReplicaId> ofBroker : byBroker.values()) {
            Lane lane = new Lane(look, ofBroker.iterator());
            for (int i = 0; i < OPEN_MAX; i++) {
                askNext(lane);
            }
        }
        return endIfKnown(look);
    }

    private void askNext(Lane lane) {
        while (lane.rest.hasNext()) {
            ReplicaId replica = lane.rest.next();
            long id = ++lastId;
            if (replicas.tell(replica, new PartitionCommand.GetStatus(id, replies))) {
                open.put(id, new Open(lane, replica));
                return;
            }
            lane.look.unknown--;
        }
    }

    private Behavior<Command> onReplied(Replied message) {
        Open answered = open.remove(message.reply().requestId());
        if (answered == null) {
            return this; // the inspection has timed out
        }
        Look look = answered.lane.look;
        if (message.reply() instanceof PartitionReply.Status status) {
            look.statuses.put(answered.replica, Optional.of(status.status()));
        }
        look.unknown--;
        askNext(answered.lane);
        return endIfKnown(look);
    }

    private Behavior<Command> endIfKnown(Look look) {
        if (look.unknown == 0) {
            timers.cancel(look);
            look.answer.complete(look.statuses);
        }
        return this;
    }

    private Behavior<Command> onTimedOut(TimedOut message) {
        open.values().removeIf(one -> one.lane.look == message.look());
        message.look().answer.complete(message.look().statuses);
        return this;
    }
}
