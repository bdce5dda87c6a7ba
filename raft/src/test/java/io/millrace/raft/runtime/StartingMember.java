package io.millrace.raft.runtime;

import io.millrace.raft.core.RaftCore;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SnapshotBuilder;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.runtime.DataLossDetector.Start;
import io.millrace.raft.sim.environment.NodeClock;
import io.millrace.raft.sim.environment.Timeline;
import java.io.IOException;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One run of a member in virtual time, from the opening of its files. Unlike {@link MemberHarness}, it includes the
 * production start: {@link DiskLogLocation} and {@link DataLossDetector}. It stands in for {@link RaftActor}, and is in
 * this package because those classes are not public.
 */
public final class StartingMember {
    /** The member's part of the journal. */
    public interface Journal {
        HardState state();

        /** Returns the sequence number of the last event. */
        long events();

        /** Runs the callback in a later event, when the state is durable. */
        void write(HardState state, Runnable onDurable);
    }

    private static final long DISK_MICROS_MAX = 4_000;

    private record Persisted(Runnable thenRun) implements RaftCommand.Internal {}

    private final Timeline timeline;
    private final RaftGroup group;
    private final RaftContext context;
    private final Journal journal;
    private final Random random;
    private final Consumer<RaftEvent> parent;
    private final SimulatedActor<RaftCommand> memberActor;
    private final SimulatedActor<LogWriter.Command> writerActor;
    private final CommandBuffer buffer;
    private final DiskLogLocation location;
    private final LogWriter writer;
    private LogWriter.@Nullable Opened opened;
    private @Nullable RaftMember member;
    private boolean stopped;

    /** @param parent receives events after this constructor has returned. It must not stop the member in that call. */
    public StartingMember(
            Timeline timeline,
            RaftGroup group,
            RaftContext context,
            Journal journal,
            Random random,
            Consumer<RaftEvent> parent) {
        this.timeline = timeline;
        this.group = group;
        this.context = context;
        this.journal = journal;
        this.random = random;
        this.parent = parent;
        this.memberActor = new MemberActor();
        this.writerActor = new WriterActor();
        this.buffer = new CommandBuffer(memberActor.self(), new CallbackRef<>(parent), this::handle);
        this.location = new DiskLogLocation(group, context, random::nextLong);
        this.writer = new LogWriter(
                writerActor,
                location,
                context.log().flush(),
                new CallbackRef<>(event -> timeline.after(0, () -> tell(new RaftActor.FromLog(event)))),
                nanos -> {});
        buffer.resume();
    }

    /** Returns the address that messages must have, which includes the group's generation. */
    public GroupKey address() {
        return group.address();
    }

    /** Returns the core, or empty until the member has started. */
    public Optional<RaftCore> core() {
        return Optional.ofNullable(member).map(RaftMember::core);
    }

    /** Returns the log, which is open from {@link RaftEvent.Started} on. */
    public SegmentedLog log() {
        return Objects.requireNonNull(opened).log();
    }

    /** Sends a command. It is dropped if the member has not started yet. */
    public void tell(RaftCommand command) {
        memberActor.tell(command);
    }

    /** Stops the member, lets the writer finish its work, and closes the log. */
    public void stop() {
        stopped = true;
        memberActor.stop();
        context.openLogs().unregister(group.id());
        if (member != null) {
            member.stop();
            member.resign();
        }
        writerActor.stop().forEach(writer::on);
        writer.close();
    }

    /** Stops the member and its writer where they are, as a crash does. */
    public void kill() {
        stopped = true;
        memberActor.stop();
        writerActor.stop();
    }

    private @Nullable RaftCommand handle(RaftCommand command) {
        LogWriter.Event event = command instanceof RaftActor.FromLog fromLog ? fromLog.event() : null;
        if (event instanceof LogWriter.Failed failed) {
            parent.accept(new RaftEvent.Failed(failed.problem(), failed.ioError()));
        } else if (member == null && event != null) {
            onLogFound(event);
        } else if (member != null && !member.isQuarantined()) {
            if (member.on(command) instanceof RaftMember.Persist persist) {
                journal.write(persist.state().toHardState(), () -> tell(new Persisted(persist.thenRun())));
            }
        }
        return null;
    }

    private void onLogFound(LogWriter.Event event) {
        opened = event instanceof LogWriter.Opened log ? log : null;
        if (opened != null && opened.created()) {
            startOrCreateLog();
            return;
        }
        DataLossDetector.Found found = location.describe(journal.state(), journal.events(), event);
        Start start = DataLossDetector.decide(group, found, location.lossMark(), () -> random.nextLong() | 1);
        switch (start) {
            case Start.Resume resume -> {
                resume.loss().ifPresent(loss -> context.openLogs().onDataLoss(group.id(), loss));
                startOrCreateLog();
            }
            case Start.Replace replace -> {
                replace.loss().ifPresent(loss -> context.openLogs().onDataLoss(group.id(), loss));
                persistAndStart(replace.hardState());
            }
            case Start.RecoverFromLog recover -> recoverFromLog(recover.replacement());
            default -> parent.accept(new RaftEvent.Failed(((Start.Refuse) start).problem()));
        }
    }

    private void recoverFromLog(HardState replacement) {
        try {
            Configuration last =
                    SnapshotBuilder.latestConfiguration(log(), Configuration.bootstrap(group.bootstrapMembership()));
            persistAndStart(DataLossDetector.recoverFromLog(group, replacement, last));
        } catch (IOException e) {
            parent.accept(new RaftEvent.Failed("cannot read its log: " + e));
        }
    }

    private void persistAndStart(HardState state) {
        journal.write(state, () -> tell(new Persisted(this::startOrCreateLog)));
    }

    private void startOrCreateLog() {
        if (opened == null) {
            writerActor.tell(LogWriter.Create.INSTANCE);
            return;
        }
        Executor blocking = task -> timeline.after(random.nextLong(DISK_MICROS_MAX), () -> {
            if (!stopped) {
                task.run();
            }
        });
        member = new RaftMember(
                new RaftMember.Environment(memberActor, blocking, blocking, random, (input, output) -> {}),
                buffer,
                group,
                context,
                new CallbackRef<>(parent),
                writerActor.self(),
                PersistedHardState.of(journal.state()),
                opened);
        if (location.lossMark() != LossMark.NONE && !journal.state().recovering()) {
            writerActor.tell(LogWriter.ClearLossMark.INSTANCE);
        }
    }

    private final class MemberActor extends SimulatedActor<RaftCommand> {
        MemberActor() {
            super(timeline, new NodeClock(timeline));
        }

        @Override
        void receive(RaftCommand command) {
            if (command instanceof Persisted persisted) {
                persisted.thenRun().run();
            } else {
                buffer.receive(command);
            }
        }
    }

    private final class WriterActor extends SimulatedActor<LogWriter.Command> {
        WriterActor() {
            super(timeline, new NodeClock(timeline));
        }

        @Override
        long durationMicros(LogWriter.Command command) {
            return 1 + random.nextLong(command instanceof LogWriter.Flush ? DISK_MICROS_MAX : 500);
        }

        @Override
        void receive(LogWriter.Command command) {
            writer.on(command);
            if (command == LogWriter.Quarantine.INSTANCE) {
                parent.accept(new RaftEvent.Quarantined());
            }
        }
    }
}
