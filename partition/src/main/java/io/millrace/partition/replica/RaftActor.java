package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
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
import io.millrace.partition.log.SegmentedLog;
import io.millrace.partition.log.SnapshotFold;
import io.millrace.partition.log.Storage;
import io.millrace.partition.raft.Configuration;
import io.millrace.partition.raft.HardState;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Message.PreVoteRequest;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.ReadOutcome;
import io.millrace.partition.replica.LostDisk.LogFound;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * One member of a Raft group as an actor, from its journal and its log to their end; in between, {@link RaftMember} does the work.
 *
 * <p>Term and vote are its persistent state: what depends on them leaves only after the journal has them, because Akka
 * Persistence runs {@code thenRun} after the write and holds later commands back until then. The log is written by a
 * {@link LogWriter}; replication goes on meanwhile.
 */
public final class RaftActor extends EventSourcedBehavior<RaftCommand, TermAndVote, TermAndVote> {

    record FromLog(LogWriter.Event event) implements RaftCommand.Internal {}

    /** @param last in the log; null if there is a failure */
    private record ConfigurationRead(
            HardState replacement, LogWriter.Opened opened, @Nullable Configuration last, @Nullable Throwable failure)
            implements RaftCommand.Internal {}

    private enum WriterStopped implements RaftCommand.Internal {
        INSTANCE
    }

    /** With fewer, those who are left are no majority. */
    private static final int OTHERS_TO_REBUILD_FROM = 2;

    private static final SecureRandom SECURE_RANDOM = new SecureRandom();

    private final ActorContext<RaftCommand> actor;
    private final TimerScheduler<RaftCommand> timers;
    private final RaftGroup group;
    private final ReplicaContext context;
    private final ActorRef<RaftEvent> owner;
    private final ActorRef<LogWriter.Command> writer;

    /** Null until the journal is replayed and the log open. */
    private @Nullable RaftMember member;

    private boolean deleted;

    /** @param owner hears everything that its state machine must know; see {@link RaftEvent} */
    public static Behavior<RaftCommand> create(RaftGroup group, ReplicaContext context, ActorRef<RaftEvent> owner) {
        return Behaviors.setup(
                actor -> Behaviors.withTimers(timers -> new RaftActor(actor, timers, group, context, owner)));
    }

    private RaftActor(
            ActorContext<RaftCommand> actor,
            TimerScheduler<RaftCommand> timers,
            RaftGroup group,
            ReplicaContext context,
            ActorRef<RaftEvent> owner) {
        super(PersistenceId.ofUniqueId("raft|" + group.id().entityId()));
        this.actor = actor;
        this.timers = timers;
        this.group = group;
        this.context = context;
        this.owner = owner;
        this.writer = actor.spawn(
                LogWriter.create(
                        new Place(),
                        context.log().flush(),
                        actor.messageAdapter(LogWriter.Event.class, FromLog::new),
                        context.metrics()::forced),
                "log",
                DispatcherSelector.fromConfig(ReplicaContext.LOG_DISPATCHER));
        actor.watchWith(writer, WriterStopped.INSTANCE);
    }

    /** Used on the writer's thread. A damaged log is of no use where others have what was in it. */
    private final class Place implements LogWriter.Place {
        @Override
        public LogWriter.Event open() throws IOException {
            Storage storage = context.disk().storageOf(group.id());
            if (!SegmentedLog.isIn(storage)) {
                return new LogWriter.Absent(LogFound.NEVER_BEGUN);
            }
            try {
                return open(storage, false);
            } catch (IOException damage) {
                if (LogDamage.in(damage).isEmpty() || group.others() < OTHERS_TO_REBUILD_FROM) {
                    throw damage;
                }
                actor.getSystem()
                        .log()
                        .error(
                                "{} is damaged: it is set aside, and rebuilt from the other replicas",
                                group.id(),
                                damage);
                setAside();
                return new LogWriter.Absent(LogFound.DAMAGED);
            }
        }

        @Override
        public LogWriter.Opened begin() throws IOException {
            return open(context.disk().storageOf(group.id()), true);
        }

        private LogWriter.Opened open(Storage storage, boolean begun) throws IOException {
            SegmentedLog opened = SegmentedLog.open(storage, context.log(), group.offsets());
            try {
                return new LogWriter.Opened(opened, begun, opened.startSnapshot());
            } catch (IOException | RuntimeException e) {
                opened.close();
                throw e;
            }
        }

        @Override
        public void forgetHistory() throws IOException {
            group.derivedFiles().deleteAll(context.disk().storageOf(group.id()));
        }

        @Override
        public void setAside() throws IOException {
            context.disk().setAside(group.id());
        }
    }

    // --------------------------------------------------------------------------------------------- persistent state

    @Override
    public TermAndVote emptyState() {
        return TermAndVote.of(HardState.INITIAL);
    }

    @Override
    public EventHandler<TermAndVote, TermAndVote> eventHandler() {
        return (state, event) -> event;
    }

    /**
     * Each event is the whole state, and the last ones are always kept. Snapshots are taken only since Akka deletes no events without them: it
     * does not force them to disk, so that one may be torn when the power has failed.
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
    public SignalHandler<TermAndVote> signalHandler() {
        return newSignalHandlerBuilder()
                .onSignal(RecoveryCompleted.instance(), state -> actor.getLog()
                        .debug("{} recovered {}", group.id(), state))
                .onSignal(
                        RecoveryFailed.class,
                        (state, failed) ->
                                owner.tell(new RaftEvent.Failed("cannot read term and vote from the journal: "
                                        + failed.getFailure().getMessage())))
                .onSignal(
                        PostStop.class,
                        (state, stopped) -> onStop()) // one for each signal: a second one would replace it
                .build();
    }

    private void onStop() {
        context.openLogs().closed(group.id());
        RaftMember stopping = member;
        if (stopping != null) {
            stopping.stop();
            if (!deleted) {
                stopping.resign();
            }
        }
    }

    // ------------------------------------------------------------------------------------------------------ commands

    @Override
    public CommandHandler<RaftCommand, TermAndVote, TermAndVote> commandHandler() {
        return this::onCommand;
    }

    private Effect<TermAndVote, TermAndVote> onCommand(TermAndVote state, RaftCommand command) {
        RaftMember running = member;
        boolean setAside = running != null && running.isSetAside();
        try {
            if (command instanceof RaftCommand.Delete) {
                writer.tell(LogWriter.Delete.INSTANCE);
                deleted = true;
                return Effect().none();
            } else if (command instanceof WriterStopped) {
                if (setAside) {
                    owner.tell(new RaftEvent.SetAside());
                }
                return Effect().stop();
            } else if (deleted) {
                return Effect().none();
            } else if (command instanceof FromLog fromLog && fromLog.event() instanceof LogWriter.Failed failed) {
                return fail(failed);
            } else if (setAside) {
                return Effect().none();
            } else if (command instanceof RaftCommand.SetFlush change) {
                writer.tell(new LogWriter.SetPolicy(change.policy()));
                return Effect().none();
            }
            return running == null ? whileStarting(state, command) : running.on(command);
        } catch (RuntimeException e) {
            actor.getLog().error("{} stops", group.id(), e);
            owner.tell(new RaftEvent.Failed(String.valueOf(e.getMessage())));
            return Effect().stop();
        }
    }

    private Effect<TermAndVote, TermAndVote> whileStarting(TermAndVote state, RaftCommand command) {
        if (command instanceof FromLog fromLog && fromLog.event() instanceof LogWriter.Opened opened) {
            return onOpened(state, opened);
        } else if (command instanceof FromLog fromLog && fromLog.event() instanceof LogWriter.Absent absent) {
            return beginWith(state, absent.found(), null);
        } else if (command instanceof ConfigurationRead read) {
            return goOnWithLog(read);
        } else if (command instanceof RaftCommand.Propose propose) {
            owner.tell(new RaftEvent.ProposalRefused(propose.proposalId(), propose.term()));
        } else if (command instanceof RaftCommand.ReadIndex read) {
            owner.tell(new RaftEvent.ReadIndexAnswered(
                    read.readId(), new ReadOutcome.Refused(ReadOutcome.Reason.NO_LEADER)));
        } else if (command instanceof RaftCommand.SetMembers
                || command instanceof RaftCommand.SetTarget
                || command instanceof RaftCommand.TransferLeadership
                || command instanceof RaftCommand.Campaign
                || command instanceof RaftCommand.GetStatus
                || isFromCandidate(command)) {
            return Effect().stash();
        }
        return Effect().none(); // peers say everything again
    }

    /** Who stands for election would wait for another timeout before it asks again: for a new partition that is most of the time until it can be used. */
    private static boolean isFromCandidate(RaftCommand command) {
        return command instanceof RaftCommand.Deliver deliver
                && deliver.message().message() instanceof PreVoteRequest;
    }

    private Effect<TermAndVote, TermAndVote> onOpened(TermAndVote state, LogWriter.Opened opened) {
        if (opened.begun()) {
            start(state, opened);
            return Effect().unstashAll();
        }
        return beginWith(state, LogFound.THERE, opened);
    }

    /** Goes on with what the journal says, or with what must replace it because the disk, or part of it, is lost. */
    private Effect<TermAndVote, TermAndVote> beginWith(
            TermAndVote state, LogFound found, LogWriter.@Nullable Opened opened) {
        LogPosition last = opened == null ? LogPosition.ZERO : opened.log().lastPosition();
        Optional<HardState> replacement = LostDisk.replacement(
                state.toHardState(), found, last, group.foundedHere(), () -> SECURE_RANDOM.nextLong() | 1);
        if (replacement.isEmpty()) {
            begin(state, opened);
            return Effect().unstashAll();
        }
        if (group.others() == 0 && opened != null && last.index() > 0) {
            readConfiguration(replacement.get(), opened);
            return Effect().none();
        }
        if (group.others() == 0) {
            return fail(new LogWriter.Failed(
                    "its log is gone, and there is no other replica that has what was in it", false));
        }
        if (group.founding().isVoter(group.self())) {
            boolean isEmpty =
                    found == LogFound.NEVER_BEGUN && state.toHardState().equals(HardState.INITIAL);
            actor.getLog()
                    .warn(
                            "{} {}: it has no vote until the others have given it what it lacks",
                            group.id(),
                            isEmpty
                                    ? "finds nothing here, since it is back on this broker or the disk was lost"
                                    : "has lost its journal or its log");
        }
        return beginAs(replacement.get(), opened);
    }

    private Effect<TermAndVote, TermAndVote> beginAs(HardState known, LogWriter.@Nullable Opened opened) {
        return Effect()
                .persist(TermAndVote.of(known))
                .thenRun((TermAndVote state) -> begin(state, opened))
                .thenUnstashAll();
    }

    private void begin(TermAndVote state, LogWriter.@Nullable Opened opened) {
        if (opened == null) {
            writer.tell(LogWriter.Begin.INSTANCE);
        } else {
            start(state, opened);
        }
    }

    /**
     * Nobody can take in again whom the metadata names as the only one to hold the partition: its log must tell who it is. The log of a
     * replica that is just being copied would tell what was true long ago; but then there are others.
     */
    private void readConfiguration(HardState replacement, LogWriter.Opened opened) {
        SegmentedLog log = opened.log();
        CompletableFuture<Configuration> last = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return SnapshotFold.configurationIn(log, Configuration.founding(group.founding()));
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                },
                actor.getSystem().dispatchers().lookup(DispatcherSelector.fromConfig(ReplicaContext.TRIM_DISPATCHER)));
        actor.pipeToSelf(last, (found, failure) -> new ConfigurationRead(replacement, opened, found, failure));
    }

    private Effect<TermAndVote, TermAndVote> goOnWithLog(ConfigurationRead read) {
        Configuration last = read.last();
        if (last == null) {
            return fail(
                    new LogWriter.Failed("has lost its journal, and cannot read its log: " + read.failure(), false));
        }
        Set<NodeId> voters = last.membership().voters();
        if (!voters.contains(group.self()) || voters.size() > 2) {
            return beginAs(read.replacement(), read.opened());
        }
        // Whom it has voted for is of no weight: nobody else votes, or one more who is joining, without whom
        // nobody leads and who remembers. It may have led in the term after that of its last entry, though, and told
        // that one what never came to its disk.
        actor.getLog().warn("{} has lost its journal, and goes on with its log", group.id());
        HardState alone = new HardState(
                read.replacement().term() + 1,
                Optional.empty(),
                last.membership().incarnationOf(group.self()),
                false,
                List.of(last));
        return beginAs(alone, read.opened());
    }

    private void start(TermAndVote state, LogWriter.Opened found) {
        member = new RaftMember(actor, timers, Effect(), group, context, owner, writer, state, found);
    }

    private Effect<TermAndVote, TermAndVote> fail(LogWriter.Failed failed) {
        owner.tell(new RaftEvent.Failed(failed.problem(), failed.outOfSpace()));
        return Effect().stop();
    }
}
