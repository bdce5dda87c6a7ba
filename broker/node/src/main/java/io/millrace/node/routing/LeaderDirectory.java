package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.common.pacing.Backoff;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.transport.PeerMessaging;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The actor that tracks the leader and the in-sync replicas of each partition, on every broker.
 *
 * <p>Local replicas report what they observe. A directory forwards only first-hand information to other brokers: that a
 * <em>local</em> replica leads in a term, or no longer leads. A newly discovered directory gets all current claims, and
 * each claim is resent until it is acknowledged ({@link PendingLeaderUpdates}).
 *
 * <p>A higher term always supersedes a lower one. A term has one leader, whose claims arrive in the order in which its
 * broker sent them. The last writer of the highest term therefore wins, regardless of the order between brokers.
 *
 * <p>The exception is a passive partition, whose replicas are all advertised with the term of the last leader. When one
 * takes over from another, their messages can arrive in either order. The first claim stays until it is withdrawn.
 *
 * <p>The directory is only a hint, and safety never depends on it. A replica that is not the leader rejects the
 * request.
 */
public final class LeaderDirectory extends AbstractBehavior<LeaderDirectory.Command> {
    private static final String SERVICE = "leader-directory";

    public sealed interface Command {}

    /** An observation from a local replica. */
    public record Observed(LeaderObserved observed) implements Command {}

    /** Subscribes an actor to all future changes, until it stops. */
    public record Subscribe(ActorRef<LeaderChanged> subscriber) implements Command {}

    /**
     * Removes the entries of every topic that was ever deleted. A broker that applies a deletion later than this one
     * can still send a claim for that topic, which the next removal then finds.
     */
    public record RemoveTopics(LongPredicate isDeleted) implements Command {}

    /** The directories of the other live brokers, by broker id. A restarted broker has a different reference. */
    record Peers(Map<Integer, ActorRef<Command>> directories) implements Command {}

    /** Reports that messages to or from a broker may have been lost. */
    record MessagesLost(int brokerId) implements Command {}

    /** A batch of claims from another broker's directory, which expects an acknowledgement. */
    @SerialName("leader-directory.update")
    record Claims(long batchNumber, List<Claim> claims, int from) implements Command, JacksonSerializable {
        Claims {
            claims = List.copyOf(claims);
        }
    }

    /**
     * A claim of leadership.
     *
     * @param ref the leader's actor, or null if that replica no longer leads in this term
     */
    record Claim(
            long topicId,
            int partition,
            long term,
            int brokerId,
            @Nullable ActorRef<PartitionCommand> ref,
            List<Integer> inSync) {
        PartitionKey key() {
            return new PartitionKey(topicId, partition);
        }
    }

    /** The acknowledgement of a batch of claims. */
    @SerialName("leader-directory.ack")
    record ClaimsAck(long batchNumber, int from) implements Command, JacksonSerializable {}

    private enum Resend implements Command {
        INSTANCE
    }

    private record Unsubscribed(ActorRef<LeaderChanged> subscriber) implements Command {}

    private final int brokerId;
    private final LeaderView view;
    private final Map<PartitionKey, Leader> leaders;
    /** The last claim of each local replica that has led. Withdrawals stay, because a peer may have missed them. */
    private final Map<PartitionKey, Claim> ownClaims = new HashMap<>();

    /** The claims of other brokers than the known leader's, in the same term, by partition and broker. */
    private final Map<PartitionKey, NavigableMap<Integer, Leader>> rivals = new HashMap<>();

    private Map<Integer, ActorRef<Command>> directories = Map.of();
    private final List<ActorRef<LeaderChanged>> subscribers = new ArrayList<>();
    private final Map<ActorRef<Command>, PendingLeaderUpdates> peers = new HashMap<>();
    /** The sequence number of the last batch of claims that was sent. */
    private long lastBatchNumber;

    private final TimerScheduler<Command> timers;

    public static Behavior<Command> create(int brokerId, LeaderView view) {
        return Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new LeaderDirectory(context, timers, brokerId, view)));
    }

    /** Connects a directory to those of the other brokers. */
    public static void connect(ActorRef<Command> directory, PeerMessaging messaging) {
        messaging.register(SERVICE, Command.class, directory::tell);
        messaging.<Command>subscribe(SERVICE, directories -> directory.tell(new Peers(directories)));
        messaging.onPossibleLoss(brokerId -> directory.tell(new MessagesLost(brokerId)));
    }

    private LeaderDirectory(
            ActorContext<Command> context, TimerScheduler<Command> timers, int brokerId, LeaderView view) {

        super(context);

        this.timers = timers;
        this.brokerId = brokerId;
        this.view = view;
        this.leaders = view.leaders();
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Observed.class, this::onObserved)
                .onMessage(Claims.class, this::onClaims)
                .onMessage(ClaimsAck.class, this::onAcknowledged)
                .onMessageEquals(Resend.INSTANCE, this::onResend)
                .onMessage(Peers.class, this::onPeers)
                .onMessage(MessagesLost.class, this::onMessagesLost)
                .onMessage(RemoveTopics.class, this::onRemoveTopics)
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
        // When a partition wakes, its advertised leader is elected in a new term, and still holds the same requests.
        boolean isReelected = view.readyLeaderOf(key)
                .filter(known -> known.broker().equals(broker))
                .isPresent();
        boolean isLessInformative = ref == null && (isReelected || isKnownToLeadIn(observed.term(), key));
        boolean changed = !isLessInformative && merge(key, new Leader(observed.term(), broker, ref, observed.inSync()));
        if (ref != null) {
            Claim claim = new Claim(key.topicId(), key.partition(), observed.term(), brokerId, ref, observed.inSync());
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
        Claim claim = ownClaims.get(key);
        if (claim != null && claim.ref() != null) {
            Claim withdrawal = new Claim(claim.topicId(), claim.partition(), claim.term(), brokerId, null, List.of());
            ownClaims.put(key, withdrawal);
            sendToPeers(withdrawal);
            if (isKnownToLeadIn(claim.term(), key) && removeClaim(key, claim.term(), brokerId)) {
                notifySubscribers(key);
            }
        }
    }

    private boolean isKnownToLeadIn(long term, PartitionKey key) {
        Leader known = leaders.get(key);
        return known != null && known.term() == term && known.readyRef() != null;
    }

    private Behavior<Command> onClaims(Claims message) {
        ActorRef<Command> sender = directories.get(message.from());
        if (sender == null) {
            return this; // The sender repeats the batch.
        }
        for (Claim claim : message.claims()) {
            if (claim.brokerId() != brokerId && apply(claim)) {
                notifySubscribers(claim.key());
            }
        }
        sender.tell(new ClaimsAck(message.batchNumber(), brokerId));
        return this;
    }

    private boolean apply(Claim claim) {
        return claim.ref() == null
                ? removeClaim(claim.key(), claim.term(), claim.brokerId())
                : merge(
                        claim.key(),
                        new Leader(claim.term(), OptionalInt.of(claim.brokerId()), claim.ref(), claim.inSync()));
    }

    /** Removes a broker's claim, and returns whether that has changed the partition's leader. */
    private boolean removeClaim(PartitionKey key, long term, int broker) {
        Leader none = new Leader(term, OptionalInt.empty(), null);
        if (!isKnownToLeadIn(term, key)) {
            return merge(key, none);
        }
        NavigableMap<Integer, Leader> others = Objects.requireNonNullElseGet(rivals.remove(key), TreeMap::new);
        others.remove(broker);
        boolean wasLeader = Objects.requireNonNull(leaders.get(key)).broker().equals(OptionalInt.of(broker));
        if (wasLeader) {
            leaders.put(key, others.isEmpty() ? none : others.pollFirstEntry().getValue());
        }
        if (!others.isEmpty()) {
            rivals.put(key, others);
        }
        return wasLeader;
    }

    private boolean merge(PartitionKey key, Leader leader) {
        Leader known = leaders.get(key);
        if (known != null && known.term() > leader.term()) {
            return false;
        } else if (known == null || known.term() < leader.term()) {
            rivals.remove(key);
        } else if (known.readyRef() != null && !known.broker().equals(leader.broker())) {
            rivals.computeIfAbsent(key, any -> new TreeMap<>())
                    .put(leader.broker().orElseThrow(), leader);
            return false;
        }
        leaders.put(key, leader);
        return !leader.equals(known);
    }

    private Behavior<Command> onPeers(Peers message) {
        directories.forEach((broker, directory) -> {
            if (!directory.equals(message.directories().get(broker))) {
                peers.remove(directory);
                forgetLeadersOn(broker);
            }
        });
        directories = message.directories();
        directories.values().stream()
                .filter(directory -> !peers.containsKey(directory))
                .forEach(this::sendAllClaims);
        return this;
    }

    private void forgetLeadersOn(int broker) {
        leaders.forEach((key, leader) -> {
            if ((leader.broker().equals(OptionalInt.of(broker)) || rivals.containsKey(key))
                    && removeClaim(key, leader.term(), broker)) {
                notifySubscribers(key);
            }
        });
    }

    /** The other broker may have considered this one unreachable, and forgotten its claims. */
    private Behavior<Command> onMessagesLost(MessagesLost message) {
        Optional.ofNullable(directories.get(message.brokerId())).ifPresent(this::sendAllClaims);
        leaders.forEach((key, leader) -> {
            if (leader.broker().equals(OptionalInt.of(message.brokerId()))) {
                subscribers.forEach(subscriber -> subscriber.tell(new LeaderChanged(key, true)));
            }
        });
        return this;
    }

    private void sendAllClaims(ActorRef<Command> peer) {
        PendingLeaderUpdates claims = new PendingLeaderUpdates(ownClaims.values(), () -> ++lastBatchNumber);
        peers.put(peer, claims);
        sendNextBatch(peer, claims);
    }

    private Behavior<Command> onRemoveTopics(RemoveTopics message) {
        ownClaims.keySet().removeIf(key -> message.isDeleted().test(key.topicId()));
        rivals.keySet().removeIf(key -> message.isDeleted().test(key.topicId()));
        leaders.keySet().removeIf(key -> {
            boolean deleted = message.isDeleted().test(key.topicId());
            if (deleted) {
                notifySubscribers(key);
            }
            return deleted;
        });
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
        peer.tell(new Claims(claims.number(), claims.inFlight(), brokerId));
        if (!timers.isTimerActive(Resend.INSTANCE)) {
            timers.startSingleTimer(Resend.INSTANCE, Backoff.FAULT.delay());
        }
    }

    private Behavior<Command> onAcknowledged(ClaimsAck message) {
        ActorRef<Command> peer = directories.get(message.from());
        PendingLeaderUpdates claims = peers.get(peer);
        if (peer != null && claims != null) {
            claims.acknowledge(message.batchNumber());
            sendNextBatch(peer, claims);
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
        subscribers.forEach(subscriber -> subscriber.tell(new LeaderChanged(key, false)));
    }
}
