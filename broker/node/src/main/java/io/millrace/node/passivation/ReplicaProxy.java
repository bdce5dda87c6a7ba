package io.millrace.node.passivation;

import akka.actor.typed.ActorRef;
import io.millrace.node.passivation.HeldMessages.Held;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.hosting.ReplicaOwner;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.partition.replica.PendingStatusRequests;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.passivation.IdleState;
import io.millrace.raft.passivation.MemberReport;
import io.millrace.raft.passivation.Passivation;
import io.millrace.raft.passivation.Passivation.Phase;
import io.millrace.raft.passivation.Passivation.WakeReason;
import io.millrace.raft.transport.NamedRef;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The permanent address of one local replica. It forwards messages while the replica runs, responds from the summary
 * while it is passive, and holds all other messages until it has woken. {@link Passivation} makes the decisions.
 *
 * <p>Clients know this object as the partition's leader. An advertised replica that wakes normally wins the election,
 * so the leader's address stays the same, and no request has to be repeated.
 *
 * <p>Thread-safe. It never blocks, and calls no other proxy while it holds its lock.
 */
final class ReplicaProxy extends NamedRef<PartitionCommand> implements ReplicaOwner {
    /** A request that has waited this long gets a retriable error. */
    private static final long HOLD_MILLIS = 10_000;
    /** A waking replica that finds no leader within this time is no longer advertised. */
    private static final long WAKE_MILLIS = 5_000;

    private static final long START_RETRY_MILLIS = 20;

    private record Actors(ActorRef<ReplicaMessage> supervisor, ActorRef<ReplicaMessage> replica) {}

    private record Advertisement(LoadMeter meter, List<Integer> inSync) {}

    final ReplicaId id;
    private final ProxyContext context;
    private final Passivation rules;

    private @Nullable Actors actors;
    /** Present while the replica is passive, and while it is waking and knows no leader yet. */
    private @Nullable ReplicaSummary summary;

    private @Nullable Advertisement advertisement;
    private @Nullable HeldMessages held;
    /** Why the passive replica waits for its turn to wake, if it does. */
    private @Nullable WakeReason wakeReason;

    private PartitionControl.@Nullable Reassign reassignment;
    private @Nullable String corruption;
    /** The term in which the leader directory has this proxy as the leader, or -1. */
    private long claimedTerm = -1;

    private boolean removed;

    ReplicaProxy(ReplicaId id, ProxyContext context, Optional<ReplicaSummary> stored) {
        this.id = id;
        this.context = context;
        this.rules = new Passivation(id.brokerId());
        this.summary = stored.orElse(null);
        rules.onStopped(stored.map(ReplicaSummary::raft));
    }

    @Override
    protected String name() {
        return ReplicaProxies.SERVICE + "/" + id.entityId();
    }

    synchronized Phase phase() {
        return rules.phase();
    }

    /** Returns the summary while the replica is passive or waking. */
    synchronized Optional<ReplicaSummary> summary() {
        return Optional.ofNullable(summary);
    }

    // Messages for the replica

    @Override
    public void tell(PartitionCommand command) {
        if (!send(command)) {
            rejectAsFollower(command);
        }
    }

    /** Returns false if the message was dropped, because the replica cannot be opened now. */
    synchronized boolean send(ReplicaMessage message) {
        if (removed) {
            return false;
        } else if (message instanceof PartitionControl.Reassign request) {
            reassignment = request;
        } else if (message instanceof PartitionCommand.CancelFetch cancel && held != null) {
            held.cancel(cancel);
        }
        if (rules.phase() == Phase.CLOSED) {
            return open(message);
        } else if (rules.phase() == Phase.PASSIVE
                && message instanceof PartitionCommand.TransferLeadership transfer
                && transfer.target().isEmpty()) {
            evacuate(transfer);
        } else if (isForwarding(message)) {
            forward(message);
        } else {
            serveOrHold(message);
        }
        return true;
    }

    private boolean open(ReplicaMessage message) {
        if (message instanceof PartitionCommand.GetStatus request) {
            // A health check asks all replicas, and must not start them.
            PendingStatusRequests.respond(request, PartitionStatus.notRunning(id, "RECOVERING", null, 0));
            return true;
        }
        return context.mayOpen(id, message instanceof ReplicaMessage.PeerMessage) && context.start(id, message);
    }

    /**
     * A passive replica need not wake to give up its leadership. A drain reassigns it later, which wakes it in its
     * turn.
     */
    private void evacuate(PartitionCommand.TransferLeadership request) {
        if (context.isBrokerStopping()) {
            rules.resign();
            context.report(this);
            update();
        }
        rejectAsFollower(request);
    }

    private boolean isForwarding(ReplicaMessage message) {
        return rules.phase() == Phase.RUNNING
                && actors != null
                && (advertisement == null || !(message instanceof PartitionCommand));
    }

    private void forward(ReplicaMessage message) {
        Actors running = Objects.requireNonNull(actors);
        (message instanceof PartitionCommand ? running.replica() : running.supervisor()).tell(message);
    }

    private void serveOrHold(ReplicaMessage message) {
        Held waiting = new Held(message, context.nowMillis(), context.round());
        if (tryServe(waiting)) {
            return;
        }
        held = held == null ? new HeldMessages(context.heldBytes()) : held;
        if (held.add(waiting)) {
            startTimer(waiting);
            if (message instanceof PartitionCommand.GetOffsets) {
                context.report(this); // The responses confirm the summary.
            }
        }
    }

    /** Returns false if the message must wait. */
    private boolean tryServe(Held waiting) {
        ReplicaMessage message = waiting.message;
        if (isForwarding(message)) {
            forward(
                    message instanceof PartitionCommand.Fetch fetch && fetch.maxWaitMillis() > 0
                            ? fetch.afterWaiting(waitedMillis(waiting))
                            : message);
            return true;
        } else if (summary == null) {
            return false;
        } else if (message instanceof PartitionCommand.GetStatus request) {
            PendingStatusRequests.respond(request, status(summary));
            return true;
        } else if (message instanceof PartitionCommand.Request request) {
            return tryServeFrom(summary, request, waiting);
        } else if (message instanceof ReplicaMessage.PeerMessage) {
            requestWake(WakeReason.PEER);
            return false;
        } else if (message instanceof PartitionControl.Reassign request
                && !(context.isEligible(id)
                        && request.brokers().equals(Set.copyOf(summary.raft().voters())))) {
            requestWake(WakeReason.CLIENT);
        }
        return true; // A starting replica reads its settings, and gets the latest reassignment.
    }

    private boolean tryServeFrom(ReplicaSummary log, PartitionCommand.Request request, Held waiting) {
        long start = log.startOffset();
        long end = log.endOffset();
        if (advertisement == null) {
            rejectAsFollower(request);
            return true;
        } else if (request instanceof PartitionCommand.Fetch fetch && waitsAtEnd(fetch)) {
            boolean isDue = fetch.minBytes() <= 0 || waitedMillis(waiting) >= fetch.maxWaitMillis();
            if (isDue) {
                fetch.replyTo().tell(new PartitionReply.Fetched(fetch.requestId(), LogSlice.EMPTY, start, end, end));
            }
            return isDue;
        } else if (request instanceof PartitionCommand.GetOffsets get
                && (get.timestampMillis().isEmpty() || start == end)) {
            boolean isKnown = !get.mode().linearizable() || rules.isConfirmedAfter(waiting.round);
            if (isKnown) {
                get.replyTo().tell(new PartitionReply.Offsets(get.requestId(), start, end, end, Optional.empty()));
            }
            return isKnown;
        }
        requestWake(WakeReason.CLIENT);
        return false;
    }

    private boolean waitsAtEnd(ReplicaMessage message) {
        return summary != null
                && message instanceof PartitionCommand.Fetch fetch
                && fetch.offset() == summary.endOffset()
                && !fetch.mode().linearizable();
    }

    private PartitionStatus status(ReplicaSummary log) {
        return PartitionStatus.passive(
                id, log, context.leaderOf(id), advertisement == null ? List.of() : advertisement.inSync());
    }

    private long waitedMillis(Held waiting) {
        return context.nowMillis() - waiting.arrivalMillis;
    }

    private void startTimer(Held waiting) {
        long leftMillis = waiting.message instanceof PartitionCommand.Fetch fetch
                ? fetch.maxWaitMillis() - waitedMillis(waiting)
                : 0;
        waiting.timer = context.schedule(
                leftMillis > 0 ? Math.min(leftMillis, HOLD_MILLIS) : HOLD_MILLIS, () -> onTimer(waiting));
    }

    private synchronized void onTimer(Held waiting) {
        if (held == null || !held.contains(waiting)) {
            return;
        } else if (tryServe(waiting)) {
            held.remove(waiting);
        } else if (waitsAtEnd(waiting.message) || waitedMillis(waiting) < HOLD_MILLIS) {
            startTimer(waiting);
        } else {
            held.remove(waiting);
            rejectAfterTimeout(waiting.message);
        }
    }

    /** After NotLeader, the router would send a write here again, behind the later writes that are already waiting. */
    private static void rejectAfterTimeout(ReplicaMessage message) {
        if (message instanceof PartitionCommand.Produce) {
            HeldMessages.reject(message, requestId -> new PartitionReply.Overloaded(requestId, 0));
        } else {
            rejectAsFollower(message);
        }
    }

    private static boolean rejectAsFollower(ReplicaMessage message) {
        HeldMessages.reject(message, requestId -> new PartitionReply.NotLeader(requestId, OptionalInt.empty()));
        return true;
    }

    /** @param handler returns whether the message no longer waits */
    private void releaseHeld(Predicate<Held> handler) {
        if (held != null) {
            held.all().stream().filter(handler).forEach(held::remove);
            held = held.isEmpty() ? null : held;
        }
    }

    // The other members

    synchronized MemberReport report() {
        return removed ? MemberReport.UNKNOWN : rules.report();
    }

    synchronized void onReport(int broker, MemberReport report, long round) {
        Optional<LogPosition> before = rules.stopPosition();
        rules.onReport(broker, report, round);
        if (!rules.stopPosition().equals(before)) {
            stopIfDue(); // After a refusal, only the periodic check asks again.
        }
        update();
    }

    /** Brings the advertisement and the waiting messages in line with the rules. */
    synchronized void update() {
        if (removed) {
            return;
        } else if (rules.phase() == Phase.PASSIVE) {
            rules.wakeReason().ifPresent(this::requestWake);
            // A replica that is about to start keeps its advertisement, because it will probably be elected.
            boolean startsSoon = wakeReason == WakeReason.PEER && context.mayOpen(id, true);
            if (rules.isAdvertised()) {
                advertise(Objects.requireNonNull(summary));
            } else if (!startsSoon) {
                withdraw();
            }
        }
        releaseHeld(this::tryServe);
    }

    private void advertise(ReplicaSummary log) {
        List<Integer> inSync = rules.inSync();
        if (advertisement != null && advertisement.inSync().equals(inSync)) {
            return;
        }
        LoadMeter meter = advertisement == null ? new LoadMeter() : advertisement.meter();
        advertisement = new Advertisement(meter, List.copyOf(inSync));
        meter.setPassiveBytes(log.sizeBytes());
        meter.setLogStartOffset(log.startOffset());
        meter.setLaggingMembers(log.raft().voters().size() - inSync.size());
        meter.offsets()
                .publish(new PublishedOffsets.Offsets(
                        log.term(), log.raft().last().index(), log.startOffset(), log.endOffset(), log.endOffset()));
        context.ledPartitions().add(id, meter);
        claim(log.term(), advertisement.inSync());
    }

    private void claim(long term, List<Integer> inSync) {
        claimedTerm = term;
        context.observe(new LeaderObserved(id, term, OptionalInt.of(id.brokerId()), Optional.of(this), inSync));
    }

    private void withdraw() {
        if (claimedTerm >= 0) {
            context.observe(new LeaderObserved(id, claimedTerm, OptionalInt.empty(), Optional.empty(), List.of()));
            claimedTerm = -1;
        }
        removeAdvertisement();
    }

    private void removeAdvertisement() {
        if (advertisement != null) {
            context.ledPartitions().remove(id, advertisement.meter());
            advertisement.meter().offsets().publish(null);
            advertisement = null;
        }
    }

    // Waking

    synchronized void requestWake(WakeReason reason) {
        if (rules.phase() == Phase.PASSIVE && (wakeReason == null || reason.compareTo(wakeReason) < 0)) {
            wakeReason = reason;
            context.requestWake(this, reason);
        }
    }

    /** @param settings the fingerprint of the topic's current settings, or empty if its replicas must run */
    synchronized void wakeIfCleanupIsDue(long nowMillis, DiskSpace space, OptionalLong settings) {
        // Without a leader, the replica could clean nothing and would never passivate again.
        if (summary != null
                && rules.reachesMajority()
                && (settings.isEmpty()
                        || summary.isCleanupDue(nowMillis, advertisement != null, space)
                        || (summary.endOffset() > summary.startOffset()
                                && summary.cleanupSettings() != settings.getAsLong()))) {
            requestWake(WakeReason.MAINTENANCE);
        }
    }

    /**
     * Reports damage that was found while the replica had this summary.
     *
     * @param problem null if the replica will find the damage when it opens its log
     */
    synchronized void onDamage(ReplicaSummary checked, @Nullable String problem) {
        if (rules.phase() == Phase.PASSIVE && checked.equals(summary)) {
            corruption = problem;
            requestWake(WakeReason.MAINTENANCE);
        }
    }

    /** Starts the replica, or returns false if it no longer waits to wake. */
    synchronized boolean wake() {
        ReplicaSummary woken = summary;
        if (removed || wakeReason == null || woken == null) {
            return false;
        }
        wakeReason = null;
        context.schedule(WAKE_MILLIS, () -> onWakeTimeout(woken));
        markRunning();
        startEntity(START_RETRY_MILLIS);
        return true;
    }

    /** Repeats the request, because the shard drops it if it has not yet noticed that the previous entity stopped. */
    private synchronized void startEntity(long retryMillis) {
        if (!removed && rules.phase() == Phase.RUNNING && actors == null) {
            context.start(id, ReplicaMessage.Open.INSTANCE);
            context.schedule(retryMillis, () -> startEntity(Math.min(2 * retryMillis, WAKE_MILLIS / 10)));
        }
    }

    private void markRunning() {
        rules.onStarting();
        context.onRunning(this, true);
        context.report(this);
    }

    /** Returns whether the shard may start the replica. A late message must not start a passive one. */
    synchronized boolean onEntityStarting() {
        if (!removed && rules.phase() == Phase.CLOSED) {
            markRunning();
        }
        return !removed && rules.phase() == Phase.RUNNING;
    }

    @Override
    public synchronized void onStarted(ActorRef<ReplicaMessage> supervisor, ActorRef<ReplicaMessage> replica) {
        actors = new Actors(supervisor, replica);
        if (reassignment != null) {
            supervisor.tell(reassignment);
        }
        if (corruption != null) {
            supervisor.tell(new PartitionControl.ReportCorruption(corruption));
            corruption = null;
        }
        update();
    }

    @Override
    public synchronized FirstCampaign firstCampaign(boolean isPreferredLeader) {
        if (summary == null) {
            return ReplicaOwner.super.firstCampaign(isPreferredLeader);
        } else if (advertisement != null) {
            return FirstCampaign.AT_ONCE;
        }
        return context.leaderOf(id) != null
                ? FirstCampaign.POSTPONED
                : ReplicaOwner.super.firstCampaign(summary.raft().leader() == id.brokerId());
    }

    @Override
    public synchronized void onLeaderObserved(LeaderObserved observed) {
        boolean serves = observed.leaderRef().isPresent();
        boolean follows = observed.leader().stream().anyMatch(leader -> leader != id.brokerId());
        if (summary != null && !serves && !follows) {
            return; // Clients need not know of the election that ends a wake-up.
        } else if (serves) {
            claim(observed.term(), observed.inSync());
        } else {
            claimedTerm = -1;
            context.observe(observed);
            if (rules.phase() == Phase.RUNNING) {
                setIdle(Optional.empty());
            }
        }
        finishWaking();
    }

    private synchronized void onWakeTimeout(ReplicaSummary woken) {
        if (rules.phase() == Phase.RUNNING && woken.equals(summary)) {
            onFailed();
        }
    }

    @Override
    public synchronized void onFailed() {
        if (summary != null) {
            withdraw();
            finishWaking();
        }
    }

    private void finishWaking() {
        if (summary != null) {
            summary = null;
            removeAdvertisement();
            context.onWoken(this);
            update();
        }
    }

    // Passivating

    /** Asks a running replica whether it is idle. */
    synchronized void check() {
        if (mayPassivate()) {
            forward(context.newCheck(Optional.empty()));
        } else if (rules.phase() == Phase.RUNNING) {
            setIdle(Optional.empty());
        }
    }

    private boolean mayPassivate() {
        return !removed
                && rules.phase() == Phase.RUNNING
                && actors != null
                && summary == null
                && context.isEligible(id);
    }

    @Override
    public synchronized void onChecked(PassivationCheck check, Optional<IdleState> idle) {
        if (rules.phase() == (check.stopAt().isPresent() ? Phase.STOPPING : Phase.RUNNING)) {
            setIdle(idle.filter(state -> Set.copyOf(state.voters()).equals(Set.copyOf(context.brokersOf(id)))));
            update();
            if (idle.isPresent()) {
                stopIfDue();
            }
        }
    }

    private void setIdle(Optional<IdleState> idle) {
        MemberReport before = rules.report();
        rules.onChecked(idle);
        if (!rules.report().equals(before)) {
            context.report(this);
        }
    }

    /** The check passes through the supervisor, and so arrives after every message that was forwarded before it. */
    private void stopIfDue() {
        Optional<LogPosition> position = rules.stopPosition();
        if (position.isPresent() && mayPassivate()) {
            rules.onStopping();
            forward(context.newCheck(position));
        }
    }

    @Override
    public void onReturned(PartitionCommand request) {
        tell(request);
    }

    @Override
    public synchronized void onStopped(Optional<ReplicaSummary> stored) {
        boolean wasStopping = rules.phase() == Phase.STOPPING;
        actors = null;
        finishWaking();
        summary = stored.orElse(null);
        rules.onStopped(stored.map(ReplicaSummary::raft));
        context.onRunning(this, false);
        context.report(this);
        if (stored.isEmpty() && !removed) {
            withdraw();
            if (wasStopping) {
                markRunning(); // The log was not closed cleanly, so it needs a recovery.
                startEntity(START_RETRY_MILLIS);
            }
        }
        update();
    }

    /** Forgets a replica that no longer belongs on this broker. Returns whether it runs and is not stopping. */
    synchronized boolean remove() {
        removed = true;
        if (context.brokersOf(id).isEmpty()) {
            claimedTerm = -1; // The leader directory has forgotten the deleted topic.
        }
        withdraw();
        releaseHeld(waiting -> rejectAsFollower(waiting.message));
        context.onWoken(this);
        context.onRunning(this, false);
        return rules.phase() == Phase.RUNNING && actors != null;
    }
}
