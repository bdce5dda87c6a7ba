package io.millrace.node.lifecycle;

import io.millrace.common.pacing.Backoff;
import io.millrace.node.lifecycle.LifecycleState.Absent;
import io.millrace.node.lifecycle.LifecycleState.Closed;
import io.millrace.node.lifecycle.LifecycleState.Deleting;
import io.millrace.node.lifecycle.LifecycleState.Draining;
import io.millrace.node.lifecycle.LifecycleState.Failed;
import io.millrace.node.lifecycle.LifecycleState.Idle;
import io.millrace.node.lifecycle.LifecycleState.Passivating;
import io.millrace.node.lifecycle.LifecycleState.Passive;
import io.millrace.node.lifecycle.LifecycleState.Running;
import io.millrace.node.lifecycle.LifecycleState.Starting;
import io.millrace.node.lifecycle.LifecycleState.Stopping;
import io.millrace.node.lifecycle.LifecycleState.Suspended;
import io.millrace.node.lifecycle.LifecycleState.Waking;
import io.millrace.node.lifecycle.LifecycleState.WithActor;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.IdleState;
import io.millrace.raft.model.LogPosition;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The lifecycle of one local replica, as a part of the {@link LifecycleCore}. Each event records what has happened, and
 * {@link #advance} then takes the decisions of the current {@link LifecycleState}.
 *
 * <p>For Raft, every stop is a shutdown, and every start is a restart that is followed by an ordinary election. Both are
 * therefore safe at any time. A group passivates in three steps, so that no member takes a stop for a failure:
 *
 * <ol>
 *   <li>The leader reports that it is idle, with the end of its log.
 *   <li>Each follower whose log ends there stops, and reports that it is passive.
 *   <li>The leader stops when no follower runs.
 * </ol>
 */
final class ReplicaLifecycle {
    /** A replica that finds no leader within this time is no longer advertised, and can be evicted. */
    private static final long WAKE_MILLIS = 5_000;

    /** How long a group may take to passivate. An idle leader then runs on, and an evicted replica stops alone. */
    private static final long PASSIVATION_MILLIS = 2_000;

    /** The shortest interval between the checks of a running replica. */
    private static final long CHECK_MILLIS = 250;

    private static final Assignment UNASSIGNED =
            new Assignment(Assignment.Kind.ORDINARY, List.of(), false, 0, Optional.empty(), PartitionRecovery.NONE, "");

    final ReplicaId id;
    private final LifecycleContext context;
    private final GroupReports group;
    private final RequestGate gate;
    private LifecycleState state = new Absent();
    private Assignment assignment = UNASSIGNED;
    private boolean removed;

    /** The generation of the current run or summary. */
    private int generation;

    private TimerQueue.@Nullable Timer timer;

    /** The damage that was found while the replica was passive. */
    private LifecycleEvent.@Nullable DamageFound damage;

    // The backoff of the starts and stops that no client and no peer has asked for. It grows while they do not help.
    private Duration retryDelay = Duration.ZERO;
    private long retryAtMillis;

    // The current run, or the last one.
    private OptionalInt leader = OptionalInt.empty();
    private long turnStartMillis;
    private long nextCheckMillis;
    private boolean checksCleanupAtStart;

    ReplicaLifecycle(ReplicaId id, LifecycleContext context) {
        this.id = id;
        this.context = context;
        this.group = new GroupReports(id.brokerId(), context);
        this.gate = new RequestGate(id, context, group);
        this.retryAtMillis = context.nowMillis;
    }

    // Events

    void onAssigned(LifecycleEvent.Assigned event) {
        if (event.reconfigure()) {
            gate.onMessage(PartitionControl.Reconfigure.INSTANCE);
        }
        Assignment before = assignment;
        if (event.assignment().equals(before) && !removed) {
            return;
        }
        assignment = event.assignment();
        removed = false;
        group.setBrokers(assignment.brokers());
        context.exchange.report(id, group.brokers());
        if (state instanceof Absent) {
            retryAtMillis = context.nowMillis;
            generation = assignment.recovery().generation();
            transitionTo(event.stored()
                    .filter(assignment::isCurrent)
                    .<LifecycleState>map(Passive::new)
                    .orElse(new Closed(StartReason.OPEN)));
        } else if (!assignment.reassignment().equals(before.reassignment())) {
            assignment.reassignment().ifPresent(gate::onMessage);
        }
        advance();
    }

    void onRemoved() {
        removed = true;
        advance();
    }

    /** See {@link GroupReports#onReport}. */
    void onReport(int broker, MemberReport report, long round) {
        boolean wasRunning = group.hasRunningPeer();
        if (group.onReport(broker, report, round)) {
            nextCheckMillis = context.nowMillis;
            if (report.kind() == MemberReport.Kind.ACTIVE && !wasRunning) {
                // An election follows, but its first Raft message comes only after that member has opened its log. A
                // group that was already running may be quiesced, and its leader would then never contact this member.
                join();
            } else if (group.isResting(broker) && !group.has(MemberReport.Kind.ACTIVE)) {
                context.queue.withdrawJoin(id);
            } else if (!group.has(MemberReport.Kind.ACTIVE)) {
                context.queue.suspendJoin(id);
            }
        }
        advance();
    }

    void on(LifecycleEvent.ForReplica event) {
        switch (event) {
            case LifecycleEvent.MessageArrived arrived -> {
                onMessage(arrived.message());
                return;
            }
            case LifecycleEvent.RaftMessageArrived arrived -> {
                onRaftMessage(arrived.message());
                return;
            }
            case LifecycleEvent.Started _ -> onStarted();
            case LifecycleEvent.LeaderChanged changed -> onLeaderChanged(changed.observed());
            case LifecycleEvent.FoundIdle idle -> onFoundIdle(idle.state());
            case LifecycleEvent.PassivationRefused _ -> onPassivationRefused();
            case LifecycleEvent.RunFailed failed -> stop(Optional.of(failed.failure()));
            case LifecycleEvent.Stopped stopped -> onStopped(stopped.summary());
            case LifecycleEvent.DamageFound found ->
                damage = state.equals(new Passive(found.summary())) ? found : damage;
            case LifecycleEvent.MemoryNeeded _ -> {
                if (state instanceof Running && needsSlot()) {
                    evict();
                }
            }
            case LifecycleEvent.FilesDeleted _
            when removed -> {
                transitionTo(new Absent());
                context.replicas.remove(id);
                return;
            }
            case LifecycleEvent.FilesDeleted _ -> {
                transitionTo(new Closed(StartReason.OPEN)); // It was reassigned to this broker again.
            }
        }
        advance();
    }

    private void onMessage(ReplicaMessage message) {
        if (!(message instanceof ReplicaMessage.Open)) {
            gate.onMessage(message);
            return;
        }
        // A client has found no leader. A passive replica does not wake for that if it only waits for reports.
        boolean isNeeded = state instanceof Passive passive
                ? group.mustWakeForCatchUp(passive.stored().raft())
                        && !group.isInEqualMajority(passive.stored().raft())
                : state instanceof Closed;
        if (isNeeded && canElect() && needsSlot()) {
            context.queue.request(id, StartReason.CLIENT);
        }
    }

    /** An idle leader may still send heartbeats, and they can arrive after it has stopped. Those start nothing. */
    private void onRaftMessage(Message message) {
        if (message instanceof Message.Quiesce quiesce
                && state instanceof Passive passive
                && passive.stored().raft().last().equals(quiesce.last())) {
            context.queue.withdrawJoin(id); // The leader needs nothing from this member, and will not contact it again.
        } else if (!group.isResting(message.from().value()) && !returnsAsMaintenance()) {
            join();
        }
        // Raft repeats all messages, but a candidate would first wait for a timeout.
        if (message instanceof Message.PreVoteRequest) {
            gate.onMessage(new ReplicaMessage.PeerMessage(message));
        }
    }

    /**
     * The group of a replica that was evicted without a summary usually keeps running. If its messages started the
     * replica again, groups that cannot passivate would evict each other without any pacing. A member that a reassignment
     * is still adding gets no reports, and so depends on those messages.
     */
    private boolean returnsAsMaintenance() {
        return state.equals(new Closed(StartReason.MAINTENANCE))
                && group.brokers().contains(id.brokerId());
    }

    private void onStarted() {
        transitionTo(new Waking(state.summary(), context.nowMillis + WAKE_MILLIS));
        forward(PartitionControl.Reconfigure.INSTANCE); // The settings may have changed since the actor read them.
        assignment.reassignment().ifPresent(this::forward);
        if (damage != null) {
            damage.corruption().map(PartitionControl.ReportCorruption::new).ifPresent(this::forward);
            damage = null;
        }
    }

    private void onLeaderChanged(LeaderObserved observed) {
        leader = observed.leader();
        boolean serves = observed.leaderRef().isPresent();
        boolean endsElection = serves || (leader.isPresent() && !isLeader());
        if (state instanceof Stopping || (state.summary().isPresent() && !endsElection)) {
            return; // Clients need not know of the election that ends a wake-up.
        }
        gate.publish(observed);
        if (state instanceof Waking && endsElection) {
            beginTurn();
        } else if (state instanceof Idle && !serves) {
            transitionTo(new Running(context.nowMillis));
        } else if (state instanceof Draining draining && !serves) {
            transitionTo(new Draining(Optional.empty(), draining.deadlineMillis()));
        }
    }

    /** The result may be out of date. That is harmless, because the replica checks again before it passivates. */
    private void onFoundIdle(IdleState log) {
        if (state instanceof Draining && !assignment.allows(log)) {
            stop(Optional.empty());
        } else if (state instanceof Draining draining) {
            transitionTo(new Draining(Optional.of(log), draining.deadlineMillis()));
        } else if (state instanceof Running
                && isLeader()
                && assignment.allows(log)
                && context.nowMillis >= idleAtMillis()
                && context.slots.allowsLeaving()) {
            transitionTo(new Idle(log, context.nowMillis));
        }
    }

    private void onPassivationRefused() {
        if (!(state instanceof Passivating passivating)) {
            return; // The replica has failed or was removed in the meantime.
        } else if (passivating.previous() instanceof Draining draining) {
            transitionTo(new Draining(Optional.empty(), draining.deadlineMillis()));
        } else if (passivating.previous() instanceof Idle) {
            transitionTo(new Running(context.nowMillis));
        } else if (canAppend()) {
            transitionTo(passivating.previous());
        } else {
            stop(Optional.empty()); // This follower cannot catch up, and must not keep its leader running.
        }
    }

    private void onStopped(Optional<ReplicaSummary> summary) {
        boolean ranLong = context.nowMillis - turnStartMillis
                > 2 * Backoff.REPLICA_RESTART.delayMax().toMillis();
        retryDelay = Backoff.REPLICA_RESTART.after(ranLong ? Duration.ZERO : retryDelay);
        retryAtMillis = context.nowMillis + retryDelay.toMillis();
        if (state instanceof Passivating && summary.isPresent()) {
            transitionTo(new Passive(summary.get()));
            return;
        }
        gate.withdrawClaim();
        ReplicaFailure failure = state instanceof Stopping
                ? state.failure().orElse(null)
                : new ReplicaFailure(
                        ReplicaFailure.Kind.TRANSIENT, "it has stopped unexpectedly; see the broker's log");
        if (failure == null) {
            transitionTo(new Closed(StartReason.MAINTENANCE));
        } else if (failure.kind() == ReplicaFailure.Kind.NEEDS_RESTART) {
            retryAtMillis = context.nowMillis;
            transitionTo(new Closed(StartReason.OPEN));
        } else {
            transitionTo(new Failed(failure));
        }
    }

    // The decisions of the core

    /** Starts the replica, which has been given a slot or needs none. */
    void start() {
        leader = OptionalInt.empty();
        turnStartMillis = context.nowMillis;
        nextCheckMillis = context.nowMillis;
        checksCleanupAtStart = isCleanupDue() || !canAppend();
        transitionTo(new Starting(state.summary()));
        gate.update(state);
        context.effects.add(new LifecycleEffect.Start(id, firstCampaign()));
    }

    /** Makes a running replica give up its slot. */
    void evict() {
        nextCheckMillis = context.nowMillis;
        transitionTo(new Draining(Optional.empty(), context.nowMillis + PASSIVATION_MILLIS));
        advance();
    }

    // The decisions of each state

    /** Takes all decisions that are due, and sets the timer for the next one. It may be called at any time. */
    void advance() {
        LifecycleState before;
        do {
            before = state;
            context.timers.cancel(timer);
            timer = null;
            decide();
        } while (!state.equals(before));
        gate.update(state);
    }

    private void decide() {
        if (removed) {
            whenRemoved();
        } else if (state instanceof Suspended) {
            whenSuspended();
        } else if (assignment.recovery().stopped()
                || generation != assignment.recovery().generation()) {
            whenRecovering();
        } else {
            decideByState();
        }
    }

    private void decideByState() {
        switch (state) {
            case Passive passive -> whenPassive(passive.stored());
            case Closed closed -> whenClosed(closed.reason());
            case Waking waking -> whenWaking(waking);
            case Running _ when assignment.mayPassivate() -> whenRunning();
            case Idle idle -> whenIdle(idle);
            case Draining draining -> whenDraining(draining);
            case Failed failed -> whenFailed(failed.cause());
            case Absent _, Starting _, Running _, Passivating _, Stopping _, Suspended _, Deleting _ -> {}
        }
    }

    private void whenRemoved() {
        if (ensureStopped()) {
            transitionTo(new Deleting());
            context.effects.add(new LifecycleEffect.DeleteFiles(id));
        }
    }

    /** A broker that has missed the first step of a recovery suspends the replica too, but only for a moment. */
    private void whenRecovering() {
        if (ensureStopped()) {
            transitionTo(new Suspended());
        }
    }

    /** Stops the replica if it runs. Returns whether it had already ended, so that nothing uses its files. */
    private boolean ensureStopped() {
        gate.withdrawClaim();
        if (state instanceof WithActor && !(state instanceof Stopping)) {
            stop(Optional.empty());
            return false;
        }
        return !state.takesSlot() && !(state instanceof Deleting);
    }

    private void whenSuspended() {
        if (!assignment.recovery().stopped()) {
            generation = assignment.recovery().generation();
            retryAtMillis = context.nowMillis;
            transitionTo(new Closed(StartReason.OPEN));
        }
    }

    private void whenPassive(ReplicaSummary summary) {
        IdleState log = summary.raft();
        if (log.leader() == id.brokerId() && group.has(MemberReport.Kind.ACTIVE)) {
            join(); // A quiesced follower sends nothing, because it believes that this replica still leads.
        }
        // A replica that is about to start keeps its claim, because it will probably be elected.
        boolean keepsClaim = gate.hasClaim() && context.queue.isQueued(id);
        if (group.isAdvertised(log) || (keepsClaim && !gate.isAdvertised())) {
            gate.advertise(summary);
        } else if (!keepsClaim) {
            gate.withdrawClaim();
        }
        if (!assignment.allows(log) && canElect()) {
            context.queue.request(id, StartReason.OPEN);
        }
        boolean hasWork = isCleanupDue() || group.mustWakeForCatchUp(log);
        requestMaintenanceIf(damage != null || (hasWork && canElect()));
        if (!hasWork && !group.hasUnequalPeer(log)) {
            retryDelay = Duration.ZERO;
            retryAtMillis = context.nowMillis;
        }
    }

    private void whenClosed(StartReason reason) {
        if (!needsSlot()) {
            if (context.conditions.mayStart()) {
                start();
            }
        } else if (reason == StartReason.MAINTENANCE) {
            requestMaintenanceIf(canElect() && (canAppend() || !group.hasEqualMajorityOfPeers()));
        } else if (isDueOrSchedule(retryAtMillis)) {
            context.queue.request(id, reason);
        }
    }

    private void whenWaking(Waking waking) {
        if (!canElect() || isDueOrSchedule(waking.deadlineMillis())) {
            gate.withdrawClaim();
            beginTurn();
        }
    }

    private void whenRunning() {
        GroupReports.Peer idleLeader = isLeader() ? null : group.idleLeader().orElse(null);
        if (idleLeader != null) {
            boolean urgent = !canAppend()
                    || context.exchange.statusOf(idleLeader.broker()).crowded();
            if ((urgent || isDueOrSchedule(idleAtMillis()))
                    && isCheckDue(urgent ? LifecycleContext.POLL_MILLIS : CHECK_MILLIS)) {
                passivate(idleLeader.report().last(), urgent);
            }
        } else if ((checksCleanupAtStart && !hasHadItsTurn()) || (isLeader() && isDueOrSchedule(idleAtMillis()))) {
            // Each check starts the next step of a cleanup. The checks become rarer while the replica fails them.
            long overdueMillis = Math.min(
                    context.nowMillis - idleAtMillis(),
                    Backoff.REPLICA_RESTART.delayMax().toMillis());
            if (isCheckDue(Math.max(CHECK_MILLIS, context.slots.allowsLeaving() ? overdueMillis / 4 : 0))) {
                context.effects.add(new LifecycleEffect.Check(id, false, group.brokersAllowedToLag()));
            }
        }
    }

    private void whenIdle(Idle idle) {
        if (context.probes.lastUseMillis(id) >= idle.sinceMillis() || !assignment.allows(idle.log())) {
            transitionTo(new Running(context.nowMillis));
        } else if (!group.hasRunningPeer() && group.isInEqualMajority(idle.log())) {
            passivate(idle.log().last(), true);
        } else if (isDueOrSchedule(idle.sinceMillis() + PASSIVATION_MILLIS)) {
            // A follower keeps refusing, for example because its compaction fails.
            retryDelay = Backoff.REPLICA_RESTART.after(retryDelay);
            nextCheckMillis = context.nowMillis + retryDelay.toMillis();
            transitionTo(new Running(context.nowMillis));
        } else {
            advanceAt(context.nowMillis + LifecycleContext.POLL_MILLIS);
        }
    }

    private void whenDraining(Draining draining) {
        if (draining.log().isPresent() && !(isLeader() && group.hasRunningPeer())) {
            passivate(draining.log().get().last(), true);
        } else if (leader.isEmpty() || isDueOrSchedule(draining.deadlineMillis())) {
            stop(Optional.empty());
        } else if (isCheckDue(LifecycleContext.POLL_MILLIS)) {
            context.effects.add(new LifecycleEffect.Check(id, true, Set.copyOf(group.brokers())));
        }
    }

    private void whenFailed(ReplicaFailure failure) {
        if (failure.kind() != ReplicaFailure.Kind.PERMANENT
                && context.conditions.diskWorks()
                && isDueOrSchedule(retryAtMillis)) {
            transitionTo(new Closed(StartReason.OPEN));
        }
    }

    // Actions

    private void transitionTo(LifecycleState next) {
        if (!state.mayBecome(next)) {
            throw new IllegalStateException("Illegal transition of " + id + " from " + state + " to " + next);
        }
        if (needsSlot()) {
            context.slots.onTransition(this, state, next);
        }
        if (state instanceof Waking || next instanceof Deleting || next instanceof Suspended) {
            context.queue.remove(id);
        }
        if (!reportOf(state).equals(reportOf(next))) {
            context.exchange.report(id, group.brokers());
        }
        state = next;
        context.effects.add(new LifecycleEffect.StateChanged(id, next));
    }

    private void join() {
        if (needsSlot() && (state instanceof Closed || state instanceof Passive)) {
            context.queue.requestJoin(id, context.nowMillis);
        }
    }

    private void requestMaintenanceIf(boolean isNeeded) {
        if (isNeeded && isDueOrSchedule(retryAtMillis)) {
            context.queue.request(id, StartReason.MAINTENANCE);
        } else {
            context.queue.withdraw(id, StartReason.MAINTENANCE);
        }
    }

    private void beginTurn() {
        turnStartMillis = context.nowMillis;
        transitionTo(new Running(context.nowMillis));
    }

    private void passivate(LogPosition position, boolean urgent) {
        transitionTo(new Passivating(state));
        context.effects.add(new LifecycleEffect.Passivate(
                new LifecycleEffect.Check(id, urgent, Set.copyOf(group.brokers())), position));
    }

    private void stop(Optional<ReplicaFailure> failure) {
        transitionTo(new Stopping(failure));
        gate.withdrawClaim();
        forward(ReplicaMessage.Stop.INSTANCE);
    }

    private void forward(ReplicaMessage message) {
        context.effects.add(new LifecycleEffect.Forward(id, message));
    }

    /** Returns whether the time has come. If it has not, the replica advances again at that time. */
    private boolean isDueOrSchedule(long millis) {
        if (millis > context.nowMillis) {
            advanceAt(millis);
        }
        return millis <= context.nowMillis;
    }

    /** Like {@link #isDueOrSchedule}, for a check that is repeated with this interval. */
    private boolean isCheckDue(long intervalMillis) {
        boolean isDue = context.nowMillis >= nextCheckMillis;
        nextCheckMillis = isDue ? context.nowMillis + intervalMillis : nextCheckMillis;
        advanceAt(nextCheckMillis);
        return isDue;
    }

    private void advanceAt(long millis) {
        if (timer == null || millis < timer.deadlineMillis()) {
            context.timers.cancel(timer);
            timer = context.timers.schedule(millis, this::advance);
        }
    }

    // Queries

    MemberReport report() {
        return reportOf(state);
    }

    private MemberReport reportOf(LifecycleState reported) {
        return switch (reported) {
            case Passive passive ->
                new MemberReport(
                        MemberReport.Kind.PASSIVE, passive.stored().raft().last());
            case Passivating passivating -> reportOf(passivating.previous());
            case Idle idle ->
                new MemberReport(MemberReport.Kind.IDLE_LEADER, idle.log().last());
            case Draining draining
            when draining.log().filter(log -> log.leader() == id.brokerId()).isPresent() ->
                new MemberReport(
                        MemberReport.Kind.IDLE_LEADER, draining.log().get().last());
            default ->
                reported.takesSlot() && !(reported instanceof Stopping) ? MemberReport.ACTIVE : MemberReport.UNKNOWN;
        };
    }

    boolean hasPeerOn(int broker) {
        return group.brokers().contains(broker);
    }

    /** Returns whether the replica is passive, and must run in order to delete or compact records. */
    boolean isCleanupDue() {
        if (!(state instanceof Passive passive)) {
            return false;
        }
        ReplicaSummary log = passive.stored();
        return log.isCleanupDue(context.clusterMillis, gate.isAdvertised(), context.conditions.space())
                || (log.endOffset() > log.startOffset() && log.cleanupSettings() != assignment.cleanupSettings());
    }

    /** Returns the last use of a running replica. A tiered one counts as used later than all others. */
    long lastUseMillis() {
        if (isTiered()) {
            return context.nowMillis + 1;
        }
        return Math.max(((Running) state).sinceMillis(), Math.min(context.probes.lastUseMillis(id), context.nowMillis));
    }

    String owner() {
        return assignment.owner();
    }

    boolean isTiered() {
        return assignment.kind() == Assignment.Kind.TIERED;
    }

    boolean hasHadItsTurn() {
        return context.nowMillis - turnStartMillis >= Slots.TURN_MILLIS;
    }

    /** Once one member has given up its slot or wants to, the others follow as soon as they are not in use. */
    private long idleAtMillis() {
        boolean follows = group.has(MemberReport.Kind.PASSIVE)
                || group.has(MemberReport.Kind.IDLE_LEADER)
                || group.hasPeerWithoutSlot();
        long idleMillis = context.conditions.idleMillis();
        return lastUseMillis() + (follows ? Math.min(idleMillis, Slots.TURN_MILLIS) : idleMillis);
    }

    private ReplicaSupervisor.FirstCampaign firstCampaign() {
        if (gate.isAdvertised()) {
            return ReplicaSupervisor.FirstCampaign.AT_ONCE;
        } else if (state.summary().isPresent() && context.probes.leaderOf(id).isPresent()) {
            return ReplicaSupervisor.FirstCampaign.POSTPONED; // Clients have sent their requests to that leader.
        }
        boolean isFirst =
                state.summary().map(log -> log.raft().leader() == id.brokerId()).orElse(assignment.isPreferredLeader());
        return isFirst
                ? ReplicaSupervisor.FirstCampaign.AT_ONCE
                : ReplicaSupervisor.FirstCampaign.AFTER_ELECTION_TIMEOUT;
    }

    /** During a reassignment, only the group itself knows its voters. */
    private boolean canElect() {
        return assignment.kind() == Assignment.Kind.REASSIGNING || group.isMajorityConnected();
    }

    private boolean canAppend() {
        return context.conditions.space().followersAcceptRecords();
    }

    private boolean isLeader() {
        return leader.equals(OptionalInt.of(id.brokerId()));
    }

    private boolean needsSlot() {
        return assignment.kind() != Assignment.Kind.INTERNAL;
    }
}
