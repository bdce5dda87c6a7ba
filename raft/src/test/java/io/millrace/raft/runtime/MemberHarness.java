package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import io.millrace.raft.core.RaftCore;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.membership.MembershipChange;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.sim.environment.NodeClock;
import io.millrace.raft.sim.environment.SimulatedDisk;
import io.millrace.raft.sim.environment.Timeline;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The production {@link RaftMember}, {@link CommandBuffer} and {@link LogWriter} of one replica, in simulated actors.
 * This class only connects them to the simulator. It is in this package because they are not public.
 */
public final class MemberHarness {
    /** What the simulator supplies and observes, in addition to the {@link RaftContext}. */
    public interface Simulator {
        /** Writes to the journal, and runs the callback in a later event. */
        void persist(HardState state, Runnable onDurable);

        /** Runs a task of a dispatcher for blocking I/O in a later event. */
        void runBlocking(Runnable task);

        /** Returns the failure that the member sees for a read: the given one, an injected one, or null. */
        @Nullable Throwable onRead(@Nullable Throwable failure);

        /** Returns how long a report of a disk thread takes to reach the member. */
        long reportDelayMicros();

        void onStep(Input input, Output output);

        void onEvent(RaftEvent event);

        /** Called when the member has executed all outputs of a command. */
        void afterCommand();

        /** @param truncated whether the writer has removed entries from the end of the log */
        void afterWrite(boolean truncated);

        void onWriterFailed(String problem, boolean ioError);
    }

    private record Persisted(Runnable thenRun) implements RaftCommand.Internal {}

    private record ChangeMembership(MembershipChange change, Predicate<MembershipChange> mayStart)
            implements RaftCommand.Internal {}

    private final Simulator simulator;
    private final Timeline timeline;
    private final SimulatedDisk disk;
    private final Random random;
    private final MemberActor memberActor;
    private final WriterActor writerActor;
    private final CommandBuffer buffer;
    private final LogWriter writer;
    private final RaftMember member;
    private LogWriter.@Nullable Failed writerFailure;
    private long lastReportMicros;
    private boolean stopped;

    /** @param disk must be open */
    public MemberHarness(
            Simulator simulator,
            Timeline timeline,
            NodeClock clock,
            SimulatedDisk disk,
            RaftGroup group,
            RaftContext context,
            HardState state,
            Random random) {
        this.simulator = simulator;
        this.timeline = timeline;
        this.disk = disk;
        this.random = random;
        this.memberActor = new MemberActor(timeline, clock);
        this.writerActor = new WriterActor(timeline, clock);
        ActorRef<RaftEvent> parent = new CallbackRef<>(simulator::onEvent);
        var opened = new LogWriter.Opened(disk.log(), false, disk.startSnapshot());
        var environment = new RaftMember.Environment(
                memberActor, simulator::runBlocking, simulator::runBlocking, random, simulator::onStep);
        this.buffer = new CommandBuffer(memberActor.self(), parent, this::handle);
        this.writer = new LogWriter(
                writerActor,
                new OpenLocation(opened),
                context.log().flush(),
                new CallbackRef<>(this::onWriterEvent),
                nanos -> {});
        this.member = new RaftMember(
                environment, buffer, group, context, parent, writerActor.self(), PersistedHardState.of(state), opened);
        buffer.resume();
    }

    public RaftCore core() {
        return member.core();
    }

    public ReplicaLog log() {
        return member.log();
    }

    public boolean isQuarantined() {
        return member.isQuarantined();
    }

    public boolean isPassivated() {
        return member.isPassivated();
    }

    /** Announces that the member is about to stop. */
    public void resign() {
        member.resign();
    }

    public void tell(RaftCommand command) {
        memberActor.tell(command);
    }

    /** Requests a single change, for which there is no command. It is dropped unless it may start when it is due. */
    public void changeMembership(MembershipChange change, Predicate<MembershipChange> mayStart) {
        tell(new ChangeMembership(change, mayStart));
    }

    /** Pauses the member. The disk continues with the work that it has been given. */
    public void pause() {
        memberActor.pause();
    }

    public void resume() {
        memberActor.resume();
    }

    public void onClockChanged() {
        memberActor.rescheduleTimers();
    }

    /** Stops both actors. The writer first works through its mailbox, until a crash halts the disk. */
    public void stop() {
        stopped = true;
        memberActor.stop();
        for (LogWriter.Command command : writerActor.stop()) {
            if (writerFailure == null) {
                write(command);
            }
        }
    }

    // The member

    private final class MemberActor extends SimulatedActor<RaftCommand> {
        MemberActor(Timeline timeline, NodeClock clock) {
            super(timeline, clock);
        }

        @Override
        void tell(RaftCommand command) {
            if (command == LogAppender.Logged.INSTANCE) {
                // This report of the redo log and those of the writer can overtake each other.
                timeline.after(simulator.reportDelayMicros(), () -> super.tell(command));
            } else {
                super.tell(command);
            }
        }

        @Override
        public <V> void pipeToSelf(CompletionStage<V> read, ResultMapper<V, RaftCommand> toMessage) {
            super.pipeToSelf(read, (value, failure) -> {
                Throwable seen = simulator.onRead(failure);
                return toMessage.apply(seen == null ? value : null, seen);
            });
        }

        @Override
        void receive(RaftCommand command) {
            disk.noteDurableIndex();
            if (command instanceof Persisted persisted) {
                persisted.thenRun().run();
                simulator.afterCommand();
            } else {
                buffer.receive(command);
            }
        }
    }

    private @Nullable RaftCommand handle(RaftCommand command) {
        RaftMember.Result result = command instanceof ChangeMembership request ? change(request) : member.on(command);
        if (result instanceof RaftMember.Persist persist) {
            simulator.persist(persist.state().toHardState(), () -> tell(new Persisted(persist.thenRun())));
        } else {
            Invariant.check(result == RaftMember.Done.HANDLED, "the member does not handle %s", command);
            simulator.afterCommand();
        }
        return null;
    }

    private RaftMember.Result change(ChangeMembership request) {
        return request.mayStart().test(request.change())
                ? member.step(new Input.ChangeMembership(request.change()))
                : RaftMember.Done.HANDLED;
    }

    // The writer

    private final class WriterActor extends SimulatedActor<LogWriter.Command> {
        WriterActor(Timeline timeline, NodeClock clock) {
            super(timeline, clock);
        }

        @Override
        long durationMicros(LogWriter.Command command) {
            boolean waitsForDisk = command instanceof LogWriter.Flush
                    || command instanceof LogWriter.StoreChunk
                    || command instanceof LogWriter.TruncatePrefix;
            return waitsForDisk ? disk.fsyncMicros() : 1 + random.nextLong(500);
        }

        @Override
        void receive(LogWriter.Command command) {
            write(command);
            if (writerFailure != null) {
                simulator.onWriterFailed(writerFailure.problem(), writerFailure.ioError());
            } else {
                simulator.afterWrite(command instanceof LogWriter.Reset
                        || (command instanceof LogWriter.Write write
                                && write.truncateFrom().isPresent()));
            }
        }
    }

    /** Passes a command to the writer, and records in the disk's model what it should do to the log. */
    private void write(LogWriter.Command command) {
        disk.noteDurableIndex();
        if (command instanceof LogWriter.Write write) {
            write.truncateFrom().ifPresent(disk::beforeTruncation);
        } else if (command instanceof LogWriter.Reset reset) {
            disk.beforeReset(reset.snapshot());
        } else if (command instanceof LogWriter.TruncatePrefix truncation) {
            disk.beforePrefixTruncation(truncation.snapshot());
        }
        writer.on(command);
        if (writerFailure == null) {
            disk.afterWrite(command instanceof LogWriter.Write write ? write.entries() : List.of());
        }
    }

    /** Passes the writer's reports on. They may be delayed, but are never reordered. */
    private void onWriterEvent(LogWriter.Event event) {
        if (event instanceof LogWriter.Failed failed) {
            writerFailure = failed;
        } else if (!stopped && !(event instanceof LogWriter.Opened)) {
            if (event instanceof LogWriter.Durable durable) {
                disk.onReported(durable.position().index());
            }
            lastReportMicros = Math.max(lastReportMicros, timeline.nowMicros() + simulator.reportDelayMicros());
            timeline.at(lastReportMicros, () -> tell(new RaftActor.FromLog(event)));
        }
    }

    /** The location of a log that the simulator has opened. The simulator also removes a quarantined log. */
    private record OpenLocation(LogWriter.Opened opened) implements LogWriter.LogLocation {
        @Override
        public LogWriter.Event open() {
            return opened;
        }

        @Override
        public LogWriter.Opened create() {
            throw new UnsupportedOperationException();
        }

        @Override
        public void deleteProducerSnapshots() {}

        @Override
        public void quarantine() {}
    }
}
