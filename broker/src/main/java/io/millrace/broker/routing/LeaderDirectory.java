package io.millrace.broker.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.actor.typed.receptionist.Receptionist;
import akka.actor.typed.receptionist.ServiceKey;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.serialization.JacksonSerializable;
import io.millrace.partition.serialization.SerialName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The actor that tracks the leader of each partition, on every broker.
 *
 * <p>Local replicas report what they observe. A directory forwards only first-hand information to other brokers: that a
 * <em>local</em> replica leads in a term, or no longer leads. A newly discovered directory gets all current claims, and
 * each claim is resent until it is acknowledged ({@link PendingLeaderUpdates}).
 *
 * <p>A higher term always supersedes a lower one. A term has one leader, whose claims arrive in the order in which its
 * broker sent them. The last writer of the highest term therefore wins, regardless of the order between brokers.
 *
 * <p>The directory is only a hint, and safety never depends on it. A replica that is not the leader rejects the
 * request.
 */
public final class LeaderDirectory extends AbstractBehavior<LeaderDirectory.Command> {
    static final ServiceKey<Command> KEY = ServiceKey.create(Command.class, "millrace-leader-directory");
    private static final Duration RESEND_DELAY = Duration.ofSeconds(1);

    public sealed interface Command {}

    /** An observation from a local replica. */
    public record Observed(LeaderObserved observed) implements Command {}

    /** Subscribes an actor to all future changes, until it stops. */
    public record Subscribe(ActorRef<LeaderChanged> subscriber) implements Command {}

    /** Removes the entries of deleted topics. */
    public record RemoveTopics(Set<Long> topicIds) implements Command {
        public RemoveTopics {
            topicIds = Set.copyOf(topicIds);
        }
    }

    /** A change of reachability, from the failure detector or the membership. */
    public record Reachability(int brokerId, boolean reachable) implements Command {}

    /** A broker has left or was replaced by a new incarnation, so its actors no longer exist. */
    public record BrokerRemoved(int brokerId) implements Command {}

    /** A batch of claims from another broker's directory, which expects an acknowledgement. */
    @SerialName("leader-directory.update")
    record Claims(String clusterId, long batchNumber, List<Claim> claims, ActorRef<Command> from)
            implements Command, JacksonSerializable {
        Claims {
            claims = List.copyOf(claims);
        }
    }

    /**
     * A claim of leadership.
     *
     * @param ref the leader's actor, or null if that replica no longer leads in this term
     */
    record Claim(long topicId, int partition, long term, int brokerId, @Nullable ActorRef<PartitionCommand> ref) {
        PartitionKey key() {
            return new PartitionKey(topicId, partition);
        }
    }

    /** The acknowledgement of a batch of claims. */
    @SerialName("leader-directory.ack")
    record ClaimsAck(long batchNumber, ActorRef<Command> from) implements Command, JacksonSerializable {}

    private enum Resend implements Command {
        INSTANCE
    }

    private record Unsubscribed(ActorRef<LeaderChanged> subscriber) implements Command {}

    private record Listing(Set<ActorRef<Command>> directories) implements Command {}

    private final int brokerId;
    private final Supplier<String> clusterId;
    private final LeaderView view;
    private final Map<PartitionKey, Leader> leaders;
    /** The claims of the local replicas that currently lead. */
    private final Map<PartitionKey, Claim> ownClaims = new HashMap<>();

    private final Set<Integer> unreachable = new HashSet<>();
    private final List<ActorRef<LeaderChanged>> subscribers = new ArrayList<>();
    private final Map<ActorRef<Command>, PendingLeaderUpdates> peers = new HashMap<>();
    /** The sequence number of the last batch of claims that was sent. */
    private long lastBatchNumber;

    private final TimerScheduler<Command> timers;

    /**
     * Creates the behavior.
     *
     * @param clusterId supplies this broker's cluster id; claims from another cluster are dropped
     */
    public static Behavior<Command> create(int brokerId, Supplier<String> clusterId, LeaderView view) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new LeaderDirectory(context, timers, brokerId, clusterId, view)));
    }

    private LeaderDirectory(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            int brokerId,
            Supplier<String> clusterId,
            LeaderView view) {
        super(context);
        this.clusterId = clusterId;
        this.timers = timers;
        this.brokerId = brokerId;
        this.view = view;
        this.leaders = view.leaders();
        ActorRef<Receptionist.Listing> listings = context.messageAdapter(
                Receptionist.Listing.class, listing -> new Listing(listing.getServiceInstances(KEY)));
        ActorRef<Receptionist.Command> receptionist = context.getSystem().receptionist();
        receptionist.tell(Receptionist.register(KEY, context.getSelf()));
        receptionist.tell(Receptionist.subscribe(KEY, listings));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Observed.class, this::onObserved)
                .onMessage(Claims.class, this::onClaims)
                .onMessage(ClaimsAck.class, this::onAcknowledged)
                .onMessageEquals(Resend.INSTANCE, this::onResend)
                .onMessage(Reachability.class, this::onReachability)
                .onMessage(BrokerRemoved.class, this::onBrokerRemoved)
                .onMessage(RemoveTopics.class, this::onRemoveTopics)
                .onMessage(Listing.class, this::onListing)
                .onMessage(Subscribe.class, this::onSubscribe)
                .onMessage(Unsubscribed.class, this::onUnsubscribed)
                .build();
    }

    private Behavior<Command> onObserved(Observed message) {
        LeaderObserved observed = message.observed();
        PartitionKey key = new PartitionKey(
                observed.replica().topicId(), observed.replica().partition());
        ActorRef<PartitionCommand> ref = observed.leaderRef().orElse(null);
        OptionalInt broker = ref == null ? observed.leader() : OptionalInt.of(brokerId);
        // A local follower learns the leader's id but not its actor, and may briefly lose track of the leader. Neither
        // must overwrite the leader's own claim. If that claim was from the local replica, withdraw() handles it.
        boolean isLessInformative = ref == null && isKnownToLeadIn(observed.term(), key);
        boolean changed = !isLessInformative && merge(key, observed.term(), broker, ref);
        if (ref != null) {
            Claim claim = new Claim(key.topicId(), key.partition(), observed.term(), brokerId, ref);
            ownClaims.put(key, claim);
            sendToPeers(claim);
        } else {
            withdraw(key);
        }
        if (changed) {
            notifySubscribers(key);
        }
        return this;
    }

    /** Withdraws the claim of a local replica that has stepped down, so that routers wait for the next leader. */
    private void withdraw(PartitionKey key) {
        Claim claim = ownClaims.remove(key);
        if (claim != null) {
            sendToPeers(new Claim(claim.topicId(), claim.partition(), claim.term(), brokerId, null));
            if (isKnownToLeadIn(claim.term(), key)) {
                leaders.put(key, new Leader(claim.term(), OptionalInt.empty(), null, true));
                notifySubscribers(key);
            }
        }
    }

    private boolean isKnownToLeadIn(long term, PartitionKey key) {
        Leader known = leaders.get(key);
        return known != null && known.term() == term && known.ref() != null;
    }

    private Behavior<Command> onClaims(Claims message) {
        if (!message.clusterId().equals(clusterId.get())) {
            return this;
        }
        for (Claim claim : message.claims()) {
            OptionalInt broker = claim.ref() == null ? OptionalInt.empty() : OptionalInt.of(claim.brokerId());
            if (claim.brokerId() != brokerId && merge(claim.key(), claim.term(), broker, claim.ref())) {
                notifySubscribers(claim.key());
            }
        }
        message.from().tell(new ClaimsAck(message.batchNumber(), getContext().getSelf()));
        return this;
    }

    private boolean merge(PartitionKey key, long term, OptionalInt broker, @Nullable ActorRef<PartitionCommand> ref) {
        Leader known = leaders.get(key);
        if (known != null && known.term() > term) {
            return false;
        }
        boolean reachable = broker.isEmpty() || !unreachable.contains(broker.getAsInt());
        Leader leader = new Leader(term, broker, ref, reachable);
        leaders.put(key, leader);
        return !leader.equals(known);
    }

    private Behavior<Command> onReachability(Reachability message) {
        boolean changed =
                message.reachable() ? unreachable.remove(message.brokerId()) : unreachable.add(message.brokerId());
        if (changed) {
            leaders.forEach((key, leader) -> {
                if (leader.broker().equals(OptionalInt.of(message.brokerId()))) {
                    leaders.put(key, leader.reachable(message.reachable()));
                    notifySubscribers(key);
                }
            });
        }
        return this;
    }

    private Behavior<Command> onBrokerRemoved(BrokerRemoved message) {
        unreachable.remove(message.brokerId());
        leaders.forEach((key, leader) -> {
            if (leader.broker().equals(OptionalInt.of(message.brokerId()))) {
                leaders.put(key, new Leader(leader.term(), OptionalInt.empty(), null, true));
                notifySubscribers(key);
            }
        });
        return this;
    }

    private Behavior<Command> onRemoveTopics(RemoveTopics message) {
        ownClaims.keySet().removeIf(key -> message.topicIds().contains(key.topicId()));
        leaders.keySet().removeIf(key -> {
            boolean deleted = message.topicIds().contains(key.topicId());
            if (deleted) {
                notifySubscribers(key);
            }
            return deleted;
        });
        return this;
    }

    private Behavior<Command> onListing(Listing message) {
        Set<ActorRef<Command>> others = new HashSet<>(message.directories());
        others.remove(getContext().getSelf());
        peers.keySet().retainAll(others);
        others.forEach(peer -> peers.computeIfAbsent(
                peer, added -> new PendingLeaderUpdates(ownClaims.values(), () -> ++lastBatchNumber)));
        peers.forEach(this::sendNextBatch);
        return this;
    }

    private Behavior<Command> onSubscribe(Subscribe message) {
        subscribers.add(message.subscriber());
        getContext().watchWith(message.subscriber(), new Unsubscribed(message.subscriber()));
        return this;
    }

    private Behavior<Command> onUnsubscribed(Unsubscribed message) {
        subscribers.remove(message.subscriber());
        return this;
    }

    private void sendToPeers(Claim claim) {
        peers.forEach((peer, claims) -> {
            claims.add(claim);
            sendNextBatch(peer, claims);
        });
    }

    private void sendNextBatch(ActorRef<Command> peer, PendingLeaderUpdates claims) {
        if (claims.startNextBatch()) {
            send(peer, claims);
        }
    }

    private void send(ActorRef<Command> peer, PendingLeaderUpdates claims) {
        peer.tell(new Claims(
                clusterId.get(),
                claims.number(),
                claims.inFlight(),
                getContext().getSelf()));
        if (!timers.isTimerActive(Resend.INSTANCE)) {
            timers.startSingleTimer(Resend.INSTANCE, RESEND_DELAY);
        }
    }

    private Behavior<Command> onAcknowledged(ClaimsAck message) {
        PendingLeaderUpdates claims = peers.get(message.from());
        if (claims != null) {
            claims.acknowledge(message.batchNumber());
            sendNextBatch(message.from(), claims);
        }
        return this;
    }

    private Behavior<Command> onResend() {
        peers.forEach((peer, claims) -> {
            if (claims.hasBatchInFlight()) {
                send(peer, claims);
            }
        });
        return this;
    }

    private void notifySubscribers(PartitionKey key) {
        view.onChanged(key);
        subscribers.forEach(subscriber -> subscriber.tell(new LeaderChanged(key)));
    }
}
