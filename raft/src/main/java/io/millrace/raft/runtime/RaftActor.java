package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Dispatchers;
import akka.actor.typed.PostStop;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.persistence.typed.PersistenceId;
import akka.persistence.typed.RecoveryCompleted;
import akka.persistence.typed.RecoveryFailed;
import akka.persistence.typed.SnapshotSelectionCriteria;
import akka.persistence.typed.javadsl.CommandHandler;
import akka.persistence.typed.javadsl.Effect;
import akka.persistence.typed.javadsl.EventHandler;
import akka.persistence.typed.javadsl.EventSourcedBehavior;
import akka.persistence.typed.javadsl.Recovery;
import akka.persistence.typed.javadsl.RetentionCriteria;
import akka.persistence.typed.javadsl.SignalHandler;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SnapshotBuilder;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message.PreVoteRequest;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.runtime.DataLossDetector.Start;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * The actor for one member of a Raft group. It opens and closes the journal and the log, and delegates everything in
 * between to {@link RaftMember}.
 *
 * <p>Term and vote are the actor's persistent state. Messages that depend on them are sent only after they are
 * journaled, because Akka Persistence runs {@code thenRun} after the write. Later commands wait in a
 * {@link CommandBuffer} until then. A {@link LogWriter} writes the log concurrently with replication.
 */
public final class RaftActor extends EventSourcedBehavior<RaftCommand, PersistedHardState, PersistedHardState> {

    record FromLog(LogWriter.Event event) implements RaftCommand.Internal {}

    /** @param last the latest configuration in the log; null on failure */
    private record ConfigurationRead(
            HardState replacement,
            LogWriter.Opened opened,
            @Nullable Configuration last,
            @Nullable Throwable failure) implements RaftCommand.Internal {}

    /** What a command has left for Akka Persistence to do. */
    private record Handled(Effect<PersistedHardState, PersistedHardState> effect) implements RaftCommand.Internal {}

    private enum WriterStopped implements RaftCommand.Internal {
        INSTANCE
    }

    private static final SecureRandom SECURE_RANDOM = new SecureRandom();

    private final ActorContext<RaftCommand> actor;
    private final TimerScheduler<RaftCommand> timers;
    private final CommandBuffer buffer;
    private final RaftGroup group;
    private final RaftContext context;
    private final ActorRef<RaftEvent> parent;
    private final DiskLogLocation location;
    private final ActorRef<LogWriter.Command> writer;

    /** Null until the journal is replayed and the log is open. */
    private @Nullable RaftMember member;

    /**
     * Creates the actor's behavior.
     *
     * @param parent receives the events that its state machine needs; see {@link RaftEvent}
     */
    public static Behavior<RaftCommand> create(RaftGroup group, RaftContext context, ActorRef<RaftEvent> parent) {
        return Behaviors.setup(actor -> Behaviors.withTimers(timers -> {
            RaftActor behavior = new RaftActor(actor, timers, group, context, parent);
            return Behaviors.intercept(() -> behavior.buffer, behavior);
        }));
    }

    private RaftActor(
            ActorContext<RaftCommand> actor,
            TimerScheduler<RaftCommand> timers,
            RaftGroup group,
            RaftContext context,
            ActorRef<RaftEvent> parent) {
        super(PersistenceId.ofUniqueId(group.id().persistenceId()));
        this.actor = actor;
        this.timers = timers;
        this.buffer = new CommandBuffer(actor.getSelf(), parent, this::handleIfRunning);
        this.group = group;
        this.context = context;
        this.parent = parent;
        this.location = new DiskLogLocation(group, context, SECURE_RANDOM::nextLong);
        this.writer = actor.spawn(
                LogWriter.create(
                        location,
                        context.log().flush(),
                        actor.messageAdapter(LogWriter.Event.class, FromLog::new),
                        context.metrics()::fsynced),
                "log",
                RaftContext.logDispatcher(group.id()));
        actor.watchWith(writer, WriterStopped.INSTANCE);
    }

    // Persistent state

    @Override
    public PersistedHardState emptyState() {
        return PersistedHardState.of(HardState.INITIAL);
    }

    @Override
    public EventHandler<PersistedHardState, PersistedHardState> eventHandler() {
        return (state, event) -> event;
    }

    /**
     * Recovers from events only. Each event holds the whole state, and the latest events are always retained. Snapshots
     * exist only because Akka deletes no events without them. Akka does not fsync snapshots, so one may be torn after a
     * power failure.
     */
    @Override
    public Recovery recovery() {
        return Recovery.withSnapshotSelectionCriteria(SnapshotSelectionCriteria.none());
    }

    @Override
    public RetentionCriteria retentionCriteria() {
        return RetentionCriteria.snapshotEvery(100, 2).withDeleteEventsOnSnapshot();
    }

    @Override
    public SignalHandler<PersistedHardState> signalHandler() {
        return newSignalHandlerBuilder()
                .onSignal(RecoveryCompleted.instance(), state -> buffer.resume())
                .onSignal(
                        RecoveryFailed.class,
                        (state, failed) ->
                                parent.tell(new RaftEvent.Failed("cannot read term and vote from the journal: "
                                        + failed.getFailure().getMessage())))
                .onSignal(
                        PostStop.class,
                        // only one handler per signal: a second one would replace the first
                        (state, stopped) -> onStop())
                .build();
    }

    private void onStop() {
        context.openLogs().unregister(group.id());
        RaftMember stopping = member;
        if (stopping != null) {
            stopping.stop();
            if (!stopping.isPassivated()) {
                stopping.resign();
            }
        }
    }

    // Commands

    @Override
    public CommandHandler<RaftCommand, PersistedHardState, PersistedHardState> commandHandler() {
        return (state, command) -> command instanceof Handled handled ? handled.effect() : onCommand(state, command);
    }

    /** A running member has its own copy of the state, and needs Akka Persistence only when that changes. */
    private @Nullable RaftCommand handleIfRunning(RaftCommand command) {
        if (member == null) {
            return command;
        }
        Effect<PersistedHardState, PersistedHardState> effect = onCommand(null, command);
        return effect.equals(Effect().none()) ? null : new Handled(effect);
    }

    private Effect<PersistedHardState, PersistedHardState> onCommand(
            @Nullable PersistedHardState state, RaftCommand command) {
        RaftMember running = member;
        boolean quarantined = running != null && running.isQuarantined();
        try {
            if (command instanceof WriterStopped) {
                if (quarantined) {
                    parent.tell(new RaftEvent.Quarantined());
                }
                return Effect().stop();

            } else if (command instanceof FromLog fromLog && fromLog.event() instanceof LogWriter.Failed failed) {
                return fail(failed);
            } else if (quarantined) {
                return Effect().none();
            } else if (command instanceof RaftCommand.SetFlushPolicy change) {
                writer.tell(new LogWriter.SetPolicy(change.policy()));
                return Effect().none();
            } else if (command instanceof RaftCommand.SetSegmentBytes change) {
                writer.tell(new LogWriter.SetSegmentBytes(change.bytes()));
                return Effect().none();
            } else if (command == RaftCommand.RollSegment.INSTANCE) {
                writer.tell(LogWriter.Roll.INSTANCE);
                return Effect().none();
            }
            return running == null
                    ? onCommandWhileStarting(Objects.requireNonNull(state), command)
                    : toEffect(running.on(command));
        } catch (RuntimeException e) {
            actor.getLog().error("{} stops", group.id(), e);
            parent.tell(new RaftEvent.Failed(String.valueOf(e.getMessage())));
            return Effect().stop();
        }
    }

    private Effect<PersistedHardState, PersistedHardState> toEffect(RaftMember.Result result) {
        if (result instanceof RaftMember.Persist persist) {
            return Effect()
                    .persist(persist.state())
                    .thenRun(persisted -> persist.thenRun().run());
        }
        if (member != null && member.isPassivated()) {
            return Effect().stop();
        }
        return result == RaftMember.Done.HANDLED ? Effect().none() : Effect().unhandled();
    }

    private Effect<PersistedHardState, PersistedHardState> onCommandWhileStarting(
            PersistedHardState state, RaftCommand command) {
        if (command instanceof FromLog fromLog && fromLog.event() instanceof LogWriter.Opened opened) {
            return onOpened(state, opened);
        } else if (command instanceof FromLog fromLog && fromLog.event() instanceof LogWriter.Absent absent) {
            return checkForDataLoss(state, absent, null);
        } else if (command instanceof ConfigurationRead read) {
            return recoverFromLog(read);
        } else if (command instanceof RaftCommand.Propose propose) {
            parent.tell(new RaftEvent.ProposalRejected(propose.proposalId(), propose.term()));
        } else if (command instanceof RaftCommand.ReadIndex read) {
            parent.tell(new RaftEvent.ReadIndexResult(
                    read.readId(), new ReadOutcome.Rejected(ReadOutcome.Reason.NO_LEADER)));
        } else if (command instanceof RaftCommand.SetMembers
                || command instanceof RaftCommand.SetTarget
                || command instanceof RaftCommand.TransferLeadership
                || command instanceof RaftCommand.Campaign
                || command instanceof RaftCommand.GetStatus
                || command instanceof RaftCommand.ReportCorruption
                || isFromCandidate(command)) {
            buffer.defer(command);
        }
        return Effect().none(); // peers retransmit
    }

    /**
     * Pre-vote requests are deferred during startup. Otherwise the candidate would retry only after an election
     * timeout, which would dominate the time until a new group is usable.
     */
    private static boolean isFromCandidate(RaftCommand command) {
        return command instanceof RaftCommand.Deliver deliver && deliver.message() instanceof PreVoteRequest;
    }

    private Effect<PersistedHardState, PersistedHardState> onOpened(PersistedHardState state, LogWriter.Opened opened) {
        if (opened.created()) {
            start(state, opened);
            return Effect().none();
        }
        return checkForDataLoss(state, opened, opened);
    }

    private Effect<PersistedHardState, PersistedHardState> checkForDataLoss(
            PersistedHardState state, LogWriter.Event log, LogWriter.@Nullable Opened opened) {
        DataLossDetector.Found found = location.describe(state.toHardState(), lastSequenceNumber(actor), log);
        Start start = DataLossDetector.decide(group, found, location.lossMark(), () -> SECURE_RANDOM.nextLong() | 1);
        switch (start) {
            case Start.Resume resume -> {
                resume.loss().ifPresent(this::reportDataLoss);
                startOrCreateLog(state, opened);
            }
            case Start.Replace replace -> {
                replace.loss().ifPresent(this::reportDataLoss);
                return persistAndStart(replace.hardState(), opened);
            }
            case Start.RecoverFromLog recover ->
                readConfiguration(recover.replacement(), Objects.requireNonNull(opened));
            default -> {
                return fail(new LogWriter.Failed(((Start.Refuse) start).problem(), false));
            }
        }
        return Effect().none();
    }

    private void reportDataLoss(String loss) {
        actor.getLog()
                .warn("{} cannot vote until it has caught up from the other replicas, because {}", group.id(), loss);
        if (group.id().isMetadata()) {
            actor.getLog()
                    .warn("This broker starts when the metadata voters that have their data are a majority. If they"
                            + " are not, see docs/guides/recovery.md");
        }
        context.openLogs().onDataLoss(group.id(), loss);
    }

    private Effect<PersistedHardState, PersistedHardState> persistAndStart(
            HardState hardState, LogWriter.@Nullable Opened opened) {
        buffer.pause();
        return Effect().persist(PersistedHardState.of(hardState)).thenRun((PersistedHardState state) -> {
            buffer.resume();
            startOrCreateLog(state, opened);
        });
    }

    private void startOrCreateLog(PersistedHardState state, LogWriter.@Nullable Opened opened) {
        if (opened == null) {
            writer.tell(LogWriter.Create.INSTANCE);
        } else {
            start(state, opened);
        }
    }

    private void readConfiguration(HardState replacement, LogWriter.Opened opened) {
        SegmentedLog log = opened.log();
        CompletableFuture<Configuration> last = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return SnapshotBuilder.latestConfiguration(
                                log, Configuration.bootstrap(group.bootstrapMembership()));
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                },
                actor.getSystem().dispatchers().lookup(DispatcherSelector.fromConfig(RaftContext.SNAPSHOT_DISPATCHER)));
        actor.pipeToSelf(last, (found, failure) -> new ConfigurationRead(replacement, opened, found, failure));
    }

    private Effect<PersistedHardState, PersistedHardState> recoverFromLog(ConfigurationRead read) {
        Configuration last = read.last();
        if (last == null) {
            return fail(new LogWriter.Failed("has lost its journal and cannot read its log: " + read.failure(), false));
        }
        HardState recovered = DataLossDetector.recoverFromLog(group, read.replacement(), last);
        if (!recovered.equals(read.replacement())) {
            actor.getLog().warn("{} has lost its journal or its last entries; continuing with its log", group.id());
        }
        return persistAndStart(recovered, read.opened());
    }

    private void start(PersistedHardState state, LogWriter.Opened found) {
        Dispatchers dispatchers = actor.getSystem().dispatchers();
        var environment = new RaftMember.Environment(
                new ActorHost.Akka<>(actor, timers),
                dispatchers.lookup(RaftContext.logDispatcher(group.id())),
                dispatchers.lookup(DispatcherSelector.fromConfig(RaftContext.SNAPSHOT_DISPATCHER)),
                new Random(),
                (input, output) -> {});
        member = new RaftMember(environment, buffer, group, context, parent, writer, state, found);
        buffer.redeliverDeferred();
        if (location.lossMark() != LossMark.NONE && !state.recovering()) {
            writer.tell(LogWriter.ClearLossMark.INSTANCE); // A recovering member does this when it has caught up.
        }
    }

    private Effect<PersistedHardState, PersistedHardState> fail(LogWriter.Failed failed) {
        parent.tell(new RaftEvent.Failed(failed.problem(), failed.ioError()));
        return Effect().stop();
    }
}
