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
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SnapshotBuilder;
import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.log.table.RowKind;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message.PreVoteRequest;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.DataLossDetector.LogState;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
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
            HardState replacement, LogWriter.Opened opened, @Nullable Configuration last, @Nullable Throwable failure)
            implements RaftCommand.Internal {}

    /** What a command has left for Akka Persistence to do. */
    private record Handled(Effect<PersistedHardState, PersistedHardState> effect) implements RaftCommand.Internal {}

    private enum WriterStopped implements RaftCommand.Internal {
        INSTANCE
    }

    /** With fewer other members, the remaining ones do not form a quorum. */
    private static final int REBUILD_PEERS_MIN = 2;

    private static final String ACCEPT_LOSS_REMEDY = "To continue with the intact part, stop the broker, keep a copy of"
            + " its data directory, and run 'millrace log accept-loss DATA_DIR'";

    private static final SecureRandom SECURE_RANDOM = new SecureRandom();

    private final ActorContext<RaftCommand> actor;
    private final TimerScheduler<RaftCommand> timers;
    private final CommandBuffer buffer;
    private final RaftGroup group;
    private final RaftContext context;
    private final ActorRef<RaftEvent> owner;
    private final DiskLogLocation location = new DiskLogLocation();
    private final ActorRef<LogWriter.Command> writer;

    /** Null until the journal is replayed and the log is open. */
    private @Nullable RaftMember member;

    /**
     * Creates the actor's behavior.
     *
     * @param owner receives the events that its state machine needs; see {@link RaftEvent}
     */
    public static Behavior<RaftCommand> create(RaftGroup group, RaftContext context, ActorRef<RaftEvent> owner) {
        return Behaviors.setup(actor -> Behaviors.withTimers(timers -> {
            RaftActor behavior = new RaftActor(actor, timers, group, context, owner);
            return Behaviors.intercept(() -> behavior.buffer, behavior);
        }));
    }

    private RaftActor(
            ActorContext<RaftCommand> actor,
            TimerScheduler<RaftCommand> timers,
            RaftGroup group,
            RaftContext context,
            ActorRef<RaftEvent> owner) {
        super(PersistenceId.ofUniqueId(group.id().persistenceId()));
        this.actor = actor;
        this.timers = timers;
        this.buffer = new CommandBuffer(actor.getSelf(), owner, this::handleIfRunning);
        this.group = group;
        this.context = context;
        this.owner = owner;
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

    /** Used on the writer's thread. Quarantines a corrupted log if it can be rebuilt from other members. */
    private final class DiskLogLocation implements LogWriter.LogLocation {
        private volatile LossMark lossMark = LossMark.NONE;

        @Override
        public LogWriter.Event open() throws IOException {
            bound().clearSummary();
            Storage storage = context.disk().storageOf(group.id());
            if (!SegmentedLog.exists(storage)) {
                return new LogWriter.Absent(bound().hasEntries() ? LogState.MISSING : LogState.NEVER_CREATED);
            }
            try {
                return open(storage, false);
            } catch (IOException error) {
                if (error instanceof LogCorruptedException && group.otherMembers() < REBUILD_PEERS_MIN) {
                    return new LogWriter.Failed(
                            "cannot open the log: " + error.getMessage() + " " + ACCEPT_LOSS_REMEDY, false);
                } else if (LogCorruption.find(error).isEmpty() || group.otherMembers() < REBUILD_PEERS_MIN) {
                    throw error;
                }
                actor.getSystem()
                        .log()
                        .error(
                                "{} has a corrupted log; quarantining it and rebuilding from the other replicas",
                                group.id(),
                                error);
                quarantine();
                return new LogWriter.Absent(LogState.CORRUPTED);
            }
        }

        @Override
        public LogWriter.Opened create() throws IOException {
            return open(context.disk().storageOf(group.id()), true);
        }

        private LogWriter.Opened open(Storage storage, boolean created) throws IOException {
            // The metadata group must not queue behind records.
            RedoLog.Handle redo = context.openLogs()
                    .redoLog()
                    .filter(any -> !group.id().isMetadata())
                    .map(shared -> shared.handle(
                            group.id().group(), () -> context.disk().space() == DiskSpace.NORMAL))
                    .orElse(null);

            SegmentedLog opened = SegmentedLog.openShared(storage, context.log(), group.offsets(), redo, bound());
            try {
                lossMark = LossMark.read(storage);
                return new LogWriter.Opened(opened, created, opened.startSnapshot());
            } catch (IOException | RuntimeException e) {
                opened.close();
                throw e;
            }
        }

        private LogBound bound() {
            return context.openLogs().boundOf(group.id());
        }

        @Override
        public void deleteProducerSnapshots() throws IOException {
            group.derivedFiles().deleteAll(context.disk().storageOf(group.id()));
        }

        @Override
        public void clearLossMark() throws IOException {
            LossMark.clear(context.disk().storageOf(group.id()));
        }

        @Override
        public void quarantine() throws IOException {
            context.disk().quarantine(group.id());
        }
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
                                owner.tell(new RaftEvent.Failed("cannot read term and vote from the journal: "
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
                    owner.tell(new RaftEvent.Quarantined());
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
            owner.tell(new RaftEvent.Failed(String.valueOf(e.getMessage())));
            return Effect().stop();
        }
    }

    private Effect<PersistedHardState, PersistedHardState> toEffect(RaftMember.Result result) {
        if (result instanceof RaftMember.Persist persist) {
            return Effect().persist(persist.state()).thenRun(persisted -> persist.thenRun()
                    .run());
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
            return checkForDataLoss(state, absent.found(), null);
        } else if (command instanceof ConfigurationRead read) {
            return recoverFromLog(read);
        } else if (command instanceof RaftCommand.Propose propose) {
            owner.tell(new RaftEvent.ProposalRejected(propose.proposalId(), propose.term()));
        } else if (command instanceof RaftCommand.ReadIndex read) {
            owner.tell(new RaftEvent.ReadIndexResult(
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
        if (location.lossMark == LossMark.NONE) {
            return checkForDataLoss(state, LogState.PRESENT, opened);
        } else if (location.lossMark == LossMark.SUSPECTED && group.otherMembers() == 0) {
            return fail(new LogWriter.Failed(
                    "its log may lack acknowledged entries, and there is no other replica. " + ACCEPT_LOSS_REMEDY,
                    false));
        }
        return checkForDataLoss(state, LogState.INCOMPLETE, opened);
    }

    /** Starts with the journaled hard state, or with a replacement if data loss is detected. */
    private Effect<PersistedHardState, PersistedHardState> checkForDataLoss(
            PersistedHardState state, LogState found, LogWriter.@Nullable Opened opened) {
        LogPosition last = opened == null ? LogPosition.ZERO : opened.log().lastPosition();
        Configuration atLogStart = Optional.ofNullable(opened)
                .flatMap(LogWriter.Opened::start)
                .map(Snapshot::configuration)
                .orElse(Configuration.bootstrap(group.bootstrapMembership()));
        DataLossDetector.Found onDisk =
                new DataLossDetector.Found(state.toHardState(), journalLacksEvents(), found, last, atLogStart);
        Optional<HardState> replacement = DataLossDetector.replacementHardState(
                onDisk, group.isBootstrapMember(), () -> SECURE_RANDOM.nextLong() | 1);
        if (replacement.isEmpty()) {
            if (state.recovering()) {
                reportDataLoss("it had not caught up when its broker stopped");
            }
            startOrCreateLog(state, opened);
            return Effect().none();
        }
        if (group.otherMembers() == 0 && opened != null && (last.index() > 0 || found == LogState.INCOMPLETE)) {
            readConfiguration(replacement.get(), opened);
            return Effect().none();
        }
        if (group.otherMembers() == 0) {
            return fail(new LogWriter.Failed(
                    "its log is missing, and there is no other replica to rebuild it from. To continue without its records, see"
                            + " 'millrace recover --help'",
                    false));
        }
        Optional<String> loss = DataLossDetector.describeLoss(onDisk);
        if (loss.isPresent() || group.bootstrapMembership().isVoter(group.self())) {
            reportDataLoss(loss.orElse("it has no local data"));
        }
        return persistAndStart(replacement.get(), opened);
    }

    private boolean journalLacksEvents() {
        return context.openLogs()
                .table()
                .map(table ->
                        table.row(RowKind.JOURNAL, group.id().persistenceId()).get())
                .filter(durable -> durable.position() > lastSequenceNumber(actor))
                .isPresent();
    }

    private void reportDataLoss(String loss) {
        actor.getLog()
                .warn("{} cannot vote until it has caught up from the other replicas, because {}", group.id(), loss);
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

    /**
     * Reads the group's configuration from the log. If the metadata lists this member as the only replica, no other
     * member can readmit it, so it must recover its identity from its log. A replica that is still being copied would
     * have an outdated configuration, but such a replica is never the only one.
     */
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
        Set<NodeId> voters = last.membership().voters();
        if (!voters.contains(group.self()) || voters.size() > 2) {
            return persistAndStart(read.replacement(), read.opened());
        }
        // The lost vote does not matter. Either there is no other voter, or there is one joining voter, which is needed
        // for any quorum and remembers its own vote. However, this member may have been leader in the term after its
        // last entry and sent that voter entries that it never flushed. So skip that term.
        actor.getLog().warn("{} has lost its journal or its last entries; continuing with its log", group.id());
        HardState recovered = new HardState(
                read.replacement().term() + 1,
                Optional.empty(),
                last.membership().incarnationOf(group.self()),
                false,
                List.of(last));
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
        member = new RaftMember(environment, buffer, group, context, owner, writer, state, found);
        buffer.redeliverDeferred();
        if (location.lossMark != LossMark.NONE && !state.recovering()) {
            writer.tell(LogWriter.ClearLossMark.INSTANCE); // A recovering member does this when it has caught up.
        }
    }

    private Effect<PersistedHardState, PersistedHardState> fail(LogWriter.Failed failed) {
        owner.tell(new RaftEvent.Failed(failed.problem(), failed.ioError()));
        return Effect().stop();
    }
}
