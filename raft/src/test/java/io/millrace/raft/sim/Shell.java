package io.millrace.raft.sim;

import io.millrace.raft.core.RaftCore;
import io.millrace.raft.log.EntriesUnavailableException;
import io.millrace.raft.log.IncomingCompactedLog;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.cache.CachedLog;
import io.millrace.raft.log.cache.ReadAheadCache;
import io.millrace.raft.log.cache.ValidatedSliceCache;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.MessageValidator;
import io.millrace.raft.message.Output;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.Role;
import io.millrace.raft.model.TermHistory;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.runtime.SnapshotSender;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.environment.Trace;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * One run of a member, from start to crash. It does what {@code RaftActor} does around a {@link RaftCore}, handling one
 * message at a time. Messages wait while a hard state is being persisted, as in {@code CommandBuffer},
 * and everything waits while the process is paused.
 */
final class Shell implements SimulatedLogWriter.Listener {
    private sealed interface Command {
        record Step(Input input) implements Command {}

        record Propose(long term, long id, Payload payload) implements Command {}

        record ReadIndex(long id) implements Command {}

        record EntriesRead(Output.Replicate request, List<Entry> entries) implements Command {}

        record SnapshotRead(Output.SendSnapshot request, Optional<SnapshotChunk> snapshot) implements Command {}

        record SnapshotBuilt(Optional<Snapshot> snapshot) implements Command {}
    }

    private static final long NO_TIMER = Long.MAX_VALUE;

    final SimulatedMember member;
    final FailureDetector failureDetector;
    private final int run;
    private final World world;
    private final SplittableRandom random;
    private final RaftCore core;
    private final SimulatedLogWriter writer;
    private final CachedLog log;
    private final SnapshotSender snapshots;
    private final SimulatedPartition partition;
    private final Optional<SimulatedCleaner> cleaner;
    /**
     * The log as the core sees it, from index 1. Includes entries that are not durable and entries replaced by a
     * snapshot.
     */
    private final ArrayList<Entry> view;

    private final ArrayDeque<Command> inbox = new ArrayDeque<>();
    /** Proposals that arrived during a leadership transfer. */
    private final ArrayDeque<Command> stashed = new ArrayDeque<>();

    private final ArrayDeque<Message> unread = new ArrayDeque<>();

    private Role role = Role.FOLLOWER;
    private Optional<NodeId> leader = Optional.empty();
    private boolean stopped;
    private boolean paused;
    private boolean truncatingPrefix;
    private boolean draining;
    private boolean persisting;
    private @Nullable Output persisted;
    private long timerMillis = NO_TIMER;
    private long timersArmed;

    /** The index up to which the log's files have the entries of {@link #view}. */
    private long writtenIndex;

    private long committedIndex;

    private long journalMicrosMax = 4_000;
    private boolean quiesced;

    /**
     * Creates the shell for an opened log.
     *
     * @param start the snapshot at the start of the log, if its prefix was truncated
     */
    Shell(
            SimulatedMember member,
            int run,
            World world,
            SegmentedLog opened,
            Optional<Snapshot> start,
            SplittableRandom random) {
        this.member = member;
        this.run = run;
        this.world = world;
        this.random = random;
        this.failureDetector = new FailureDetector(this, world, random.split());
        this.writer = new SimulatedLogWriter(world, random.split(), member.disk, this);
        int cacheBytesMax = world.scenario.cacheBytesMax();
        this.log = new CachedLog(
                opened,
                OffsetReader.recordBatches(),
                new CacheBudget(new CacheBudget.Limits(cacheBytesMax, cacheBytesMax)),
                world.scenario.behindBytes(),
                this::readFiles,
                new ReadAheadCache(2),
                new ValidatedSliceCache(2),
                () -> 0);
        this.snapshots = new SnapshotSender(opened, this::readFiles, random::nextLong);
        this.view = new ArrayList<>(member.disk.synced());
        this.partition = new SimulatedPartition(
                this,
                world,
                random.split(),
                log,
                opened.lastPosition().index(),
                opened.nextOffset(),
                start,
                world.stateMachines.get());
        this.core = world.behavior.core(
                member.id,
                start.map(Snapshot::configuration).orElse(Configuration.bootstrap(world.bootstrapMembership())),
                world.scenario.settings(),
                world.behavior.recovered(member.journal.durable()),
                new TermHistory(
                        opened.start(),
                        opened.termStarts(),
                        opened.lastPosition().index()),
                new Random(random.nextLong()),
                member.clock.nowMillis());
        this.writtenIndex = opened.lastPosition().index();
        this.cleaner = world.behavior.compacts()
                ? Optional.of(new SimulatedCleaner(this, world, opened, random.split()))
                : Optional.empty();
    }

    void startUp() {
        failureDetector.start();
        world.onConnectionsChanged(member);
        world.checks.checkConfigurationMatchesLog(this);
        setTimer(core.deadlineMillis());
        if (!world.target().isEmpty()) {
            deliver(new Input.TargetVoters(world.target()));
        }
        cleaner.ifPresent(SimulatedCleaner::start);
    }

    // Inputs

    void deliver(Input input) {
        enqueue(new Command.Step(input));
    }

    /**
     * Receives a network message. While the process is paused, messages stay in its socket buffers. They are read
     * shortly after it has resumed and handled its mailbox.
     */
    void receive(Message message) {
        if (paused || !unread.isEmpty()) {
            unread.add(message);
        } else {
            deliver(new Input.Received(message));
        }
    }

    private void readSockets() {
        while (isRunning() && !unread.isEmpty()) {
            deliver(new Input.Received(unread.remove()));
        }
    }

    void propose(long term, long id, Payload payload) {
        enqueue(new Command.Propose(term, id, payload));
    }

    void readIndex(long id) {
        enqueue(new Command.ReadIndex(id));
    }

    @Override
    public void durable(Input.Durable durable) {
        deliver(durable);
    }

    @Override
    public void prefixTruncated(LogPosition start) {
        truncatingPrefix = false;
        world.counts.count(Fault.PREFIX_TRUNCATED);
        deliver(new Input.PrefixTruncated(start));
    }

    @Override
    public void chunkStored(IncomingCompactedLog.Received received) {
        if (received.endOffset().isPresent()) {
            world.counts.count(Fault.COMPACTED_LOG_RECEIVED);
        }
        deliver(new Input.ChunkStored(received.bytes(), received.endOffset()));
    }

    /** Requests truncation of the log prefix up to the given index. */
    void truncatePrefix(long index) {
        deliver(new Input.TruncatePrefix(index));
    }

    /** Stops the replica after a storage failure, which may be a simulated power failure. */
    @Override
    public void failed(Exception failure) {
        member.diskFailed(failure);
    }

    @Override
    public void powerFails() {
        world.counts.count(Fault.POWER_FAILURE_AFTER_TRUNCATION);
        member.machine.crash(member, true);
    }

    void pause(long micros, boolean freezeClock) {
        paused = true;
        world.lane(id(), Trace.Lane.PAUSED);
        world.trace.fault(id(), "pauses for " + micros + " µs" + (freezeClock ? ", including its clock" : ""));
        member.clock.setFrozen(freezeClock || !world.behavior.clockCountsPauses());
        world.timeline.after(micros, this::resume);
    }

    void resume() {
        if (!stopped && paused) {
            paused = false;
            world.lane(id(), Trace.Lane.UP);
            world.trace.fault(id(), "resumes");
            member.clock.setFrozen(false);
            arm();
            drainInbox();
            partition.drainMailbox();
            world.timeline.after(random.nextLong(20_000), this::readSockets);
        }
    }

    void stop() {
        stopped = true;
        writer.stop();
    }

    boolean isRunning() {
        return !stopped && !paused;
    }

    void setDiskLatencyMicrosMax(long micros) {
        journalMicrosMax = micros;
        writer.setSyncMicrosMax(micros);
    }

    private void enqueue(Command command) {
        if (stopped) {
            return;
        }
        inbox.add(command);
        drainInbox();
    }

    private void drainInbox() {
        if (draining) {
            return;
        }
        draining = true;
        while (!stopped && !paused) {
            if (persisted != null) {
                Output rest = persisted;
                persisted = null;
                persisting = false;
                perform(rest);
            } else if (!persisting && !inbox.isEmpty()) {
                handle(inbox.remove());
            } else {
                break;
            }
        }
        draining = false;
    }

    private void handle(Command command) {
        if (command instanceof Command.Step step) {
            step(step.input());
        } else if (command instanceof Command.EntriesRead read) {
            send(read.request(), read.entries());
        } else if (command instanceof Command.SnapshotRead read) {
            sendSnapshot(read.request(), read.snapshot());
        } else if (command instanceof Command.SnapshotBuilt built) {
            truncatingPrefix = built.snapshot().isPresent();
            built.snapshot().ifPresent(snapshot -> {
                world.checks.snapshotTaken(member.id, snapshot);
                writer.truncatePrefix(snapshot);
            });
        } else if (command instanceof Command.Propose propose) {
            onPropose(propose);
        } else if (command instanceof Command.ReadIndex read) {
            onReadIndex(read.id());
        }
    }

    private void onReadIndex(long id) {
        if (core.isLeaderIn(core.term()) && !world.behavior.confirmsLeadership()) {
            partition.enqueue(new RaftEvent.ReadIndexResult(id, new ReadOutcome.Ready(core.commitIndex())));
        } else {
            step(new Input.ReadIndex(id));
        }
    }

    private void onPropose(Command.Propose propose) {
        if (core.isTransferring()) {
            stashed.add(propose);
            return;
        }
        if (!core.mayPropose(propose.term())) {
            partition.enqueue(new RaftEvent.ProposalRejected(propose.id(), propose.term()));
            return;
        }
        Input.Propose input = new Input.Propose(propose.term(), List.of(propose.payload()));
        Output output = core.step(member.clock.nowMillis(), input);
        long index = output.append().get(output.append().size() - 1).index();
        partition.enqueue(new RaftEvent.ProposalAppended(propose.id(), index));
        perform(input, output);
    }

    private void step(Input input) {
        if (input instanceof Input.ChangeMembership request && !world.membershipChanges.mayStart(request.change())) {
            return;
        }
        Input effective = input;
        if (input instanceof Input.Received received) {
            // A real member would close the connection for a message that fails this check.
            MessageValidator.validate(received.message(), MessageValidator.termMax(0));
            effective = new Input.Received(world.behavior.incoming(this, received.message()));
        } else if (input instanceof Input.Durable durable) {
            Input.Durable reported = world.behavior.reported(this, durable);
            onDurable(reported);
            effective = reported;
        }
        perform(effective, core.step(member.clock.nowMillis(), effective));
    }

    private void onDurable(Input.Durable durable) {
        if (durable.logEpoch() == core.logEpoch()) {
            writtenIndex = durable.position().index();
            log.onFlushed(durable.position().index());
            if (log.hasCaughtUp()) {
                partition.enqueue(new RaftEvent.CaughtUp());
            }
        }
    }

    private void perform(Input input, Output output) {
        output.roleChange().ifPresent(change -> {
            role = change.role();
            leader = change.leader();
        });
        if (core.isQuiesced() && !quiesced) {
            world.quiesceCount++;
        }
        quiesced = core.isQuiesced();
        world.trace.at(member.id, input, state());
        if (core.isLeaderIn(core.term())
                && output.append().stream().anyMatch(entry -> entry.type() == EntryType.CONFIGURATION)) {
            world.counts.count(Fault.MEMBERSHIP_CHANGED);
            world.checks.changeStarted(this, output.append());
        }
        if (output.messages().stream().anyMatch(message -> message instanceof Message.TimeoutNow)) {
            world.counts.count(Fault.LEADERSHIP_TRANSFERRED);
            world.leaderChecks.onTransfer();
        }
        world.leaderChecks.stepped(this, input);
        if (output.hardState().isEmpty()) {
            perform(output);
        } else {
            persist(output.hardState().get(), output);
        }
    }

    private void persist(HardState state, Output output) {
        member.journal.write(state);
        boolean waits = world.behavior.waitsForHardState();
        persisting = waits;
        world.timeline.after(100 + random.nextLong(journalMicrosMax), () -> {
            if (!stopped) {
                member.journal.written();
                world.checks.hardStateDurable(member.id, member.journal.durable());
                if (waits) {
                    persisted = output;
                    drainInbox();
                }
            }
        });
        if (!waits) {
            perform(output);
        }
    }

    // Outputs

    /**
     * Performs everything in an output except the hard state, which is already durable. The member may crash between
     * any two stages.
     */
    private void perform(Output output) {
        output.install().ifPresent(this::install);
        if (!output.append().isEmpty()) {
            changeLog(output.truncateFrom(), output.append());
        }
        world.checks.checkConfigurationMatchesLog(this);
        if (crashesHere()) {
            return;
        }
        output.roleChange().ifPresent(change -> {
            world.checks.roleChanged(member.id, run, change);
            world.leaderChecks.roleChanged(member.id, change);
            partition.enqueue(new RaftEvent.RoleChanged(
                    change.role(),
                    change.term(),
                    change.leader().map(id -> OptionalInt.of(id.value())).orElse(OptionalInt.empty()),
                    change.lastIndex()));
        });
        output.committed().ifPresent(index -> {
            world.checks.committed(this, index);
            committedIndex = index;
            partition.enqueue(new RaftEvent.Committed(index, core.hasAllCommittedEntries()));
        });
        output.reads().forEach(read -> partition.enqueue(new RaftEvent.ReadIndexResult(read.readId(), read.outcome())));
        if (crashesHere()) {
            return;
        }
        for (Message message : output.messages()) {
            send(message);
        }
        if (crashesHere()) {
            return;
        }
        for (Output.Replicate request : output.replicate()) {
            read(request);
        }
        output.sendSnapshot().forEach(this::readSnapshot);
        output.storeChunk().ifPresent(writer::storeChunk);
        output.truncatePrefixTo().ifPresent(this::buildSnapshotUpTo);
        setTimer(output.deadlineMillis());
        if (!core.isTransferring() && !stashed.isEmpty()) {
            while (!stashed.isEmpty()) {
                inbox.addFirst(stashed.removeLast());
            }
        }
        if (core.mustDiscardLog()) {
            member.restartAsNewIncarnation();
        }
    }

    private boolean crashesHere() {
        if (!stopped && random.nextDouble() < world.faults.crashPoint()) {
            world.counts.count(Fault.CRASH_BETWEEN_STAGES);
            member.machine.crash(member, random.nextBoolean());
        }
        return stopped;
    }

    private void changeLog(OptionalLong truncateFrom, List<Entry> append) {
        truncateFrom.ifPresent(index -> {
            world.checks.truncated(member.id, index);
            view.subList((int) index - 1, view.size()).clear();
            writtenIndex = Math.min(writtenIndex, index - 1);
            log.onTruncated(index);
            partition.enqueue(new RaftEvent.Truncated(index));
        });
        world.checks.appended(member.id, append);
        view.addAll(append);
        log.onAppended(append);
        writer.write(truncateFrom, append, core.logEpoch());
        partition.enqueue(new RaftEvent.Appended(append));
    }

    private void install(Snapshot snapshot) {
        world.counts.count(Fault.SNAPSHOT_INSTALLED);
        world.checks.installs(member.id, snapshot);
        view.clear();
        view.addAll(world.checks.committedUpTo(snapshot.position().index()));
        writtenIndex = 0;
        log.onSnapshotInstalled(snapshot);
        writer.reset(snapshot, core.logEpoch());
        partition.enqueue(new RaftEvent.SnapshotInstalled(snapshot));
    }

    private void buildSnapshotUpTo(long index) {
        LogPosition position = log.prefixTruncationPoint(
                snapshots.truncationLimit(index, core.replicatedIndex(member.clock.nowMillis())));
        if (truncatingPrefix || position.index() <= core.status().logStart().index()) {
            return;
        }
        truncatingPrefix = true;
        log.buildSnapshot(
                        position,
                        Configuration.bootstrap(world.bootstrapMembership()),
                        world.stateMachines.get(),
                        this::readFiles)
                .whenComplete((snapshot, failure) -> {
                    if (failure != null) {
                        onReadFailure(failure);
                    }
                    enqueue(new Command.SnapshotBuilt(Optional.ofNullable(snapshot)));
                });
    }

    private void readSnapshot(Output.SendSnapshot request) {
        snapshots.read(request, world.scenario.settings().appendBytesMax()).whenComplete((snapshot, failure) -> {
            if (failure != null) {
                onReadFailure(failure);
            }
            enqueue(new Command.SnapshotRead(request, Optional.ofNullable(snapshot)));
        });
    }

    private void sendSnapshot(Output.SendSnapshot request, Optional<SnapshotChunk> snapshot) {
        boolean sends = snapshot.isPresent() && core.isLeaderIn(request.term());
        if (sends) {
            Message.InstallSnapshot message = core.installSnapshot(request, snapshot.get());
            world.counts.count(message.offset() == 0 ? Fault.SNAPSHOT_STARTED : Fault.SNAPSHOT_CONTINUED);
            send(message);
        }
        var unused = snapshots.closeIfUnused(core.replicatedIndex(member.clock.nowMillis()));
        inbox.addFirst(new Command.Step(new Input.SnapshotSent(request.to(), request.term(), sends)));
    }

    /**
     * Handles a failed read. Unavailable entries are expected after a concurrent truncation or snapshot, and are
     * ignored.
     */
    private void onReadFailure(Throwable failure) {
        Throwable cause = failure.getCause() == null ? failure : failure.getCause();
        if (!(cause instanceof EntriesUnavailableException)) {
            readFailed(failure);
        }
    }

    /** Sends cached entries immediately, and otherwise reads them from the files asynchronously. */
    private void read(Output.Replicate request) {
        CompletionStage<List<Entry>> reading = log.read(request.firstIndex(), request.lastIndex(), request.maxBytes());
        CompletableFuture<List<Entry>> result = reading.toCompletableFuture();
        if (result.isDone() && !result.isCompletedExceptionally()) {
            send(request, result.join());
            return;
        }
        reading.whenComplete((entries, failure) -> {
            boolean fails = world.stalls(random);
            if (failure != null) {
                onReadFailure(failure);
            }
            if (failure != null || fails) {
                world.counts.count(Fault.FAILED_READ);
            }
            enqueue(new Command.EntriesRead(request, entries == null || fails ? List.of() : entries));
        });
    }

    /** Simulates the dispatcher for blocking I/O. */
    private void readFiles(Runnable reading) {
        boolean stalls = world.stalls(random);
        if (stalls) {
            world.counts.count(Fault.STALLED_READ);
        }
        world.timeline.after(random.nextLong(stalls ? FaultProfile.STALL_MICROS : 5_000), () -> {
            if (!stopped) {
                reading.run();
            }
        });
    }

    /** Reports corruption to the core. Any other read failure is unexpected while the member is running. */
    void readFailed(Throwable failure) {
        Throwable cause = failure.getCause() == null ? failure : failure.getCause();
        if (cause instanceof LogCorruptedException corruption) {
            member.onCorruptionDetected(corruption);
            deliver(new Input.LogCorrupted());
        } else if (!stopped) {
            throw new IllegalStateException("unexpected read failure", failure);
        }
    }

    private void send(Output.Replicate request, List<Entry> entries) {
        int sizeBytes = 0;
        long lastIndex = request.firstIndex() - 1;
        if (!entries.isEmpty() && world.behavior.maySend(core.isLeaderIn(request.term()))) {
            entries.forEach(entry -> world.checks.read(member.id, entry));
            send(core.appendRequest(request, entries));
            sizeBytes = entries.stream()
                    .mapToInt(entry -> entry.payload().sizeBytes())
                    .sum();
            lastIndex = request.firstIndex() + entries.size() - 1;
        }
        inbox.addFirst(new Command.Step(
                new Input.Sent(request.to(), request.term(), request.firstIndex(), lastIndex, sizeBytes)));
    }

    private void send(Message message) {
        world.checks.sent(this, message);
        if (world.behavior.sends(message)) {
            world.send(world.behavior.outgoing(this, message));
        }
    }

    // Timers

    private void setTimer(long deadlineMillis) {
        if (deadlineMillis < timerMillis) {
            timerMillis = deadlineMillis;
            arm();
        }
    }

    /** Schedules the timer. Must also be called after the clock has changed. */
    void arm() {
        if (timerMillis != NO_TIMER) {
            long armed = ++timersArmed;
            world.timeline.at(member.clock.worldMicrosAt(timerMillis), () -> timerFired(armed));
        }
    }

    private void timerFired(long armed) {
        if (stopped || armed != timersArmed || paused) {
            return; // superseded by a newer timer, or rearmed when the pause ends
        }
        timerMillis = NO_TIMER;
        if (member.clock.nowMillis() >= core.deadlineMillis()) {
            if (!core.isCampaignDue(member.clock.nowMillis())) {
                updateReachability();
            }
            deliver(new Input.TimePassed());
        } else {
            setTimer(core.deadlineMillis());
        }
    }

    private void updateReachability() {
        for (NodeId node : core.membership().members().keySet()) {
            boolean isReachable = failureDetector.isReachable(node);
            if (isReachable == core.isUnreachable(node)) {
                deliver(isReachable ? new Input.PeerReachable(node) : new Input.PeerUnreachable(node));
            }
        }
    }

    // Accessors

    NodeId id() {
        return member.id;
    }

    boolean hasStopped() {
        return stopped;
    }

    boolean considersItselfLeader() {
        return role == Role.LEADER;
    }

    /** Returns the leader known to this member. */
    Optional<NodeId> leader() {
        return leader;
    }

    RaftCore core() {
        return core;
    }

    SimulatedPartition partition() {
        return partition;
    }

    Optional<SimulatedCleaner> cleaner() {
        return cleaner;
    }

    /** Returns the index up to which the entries in the log's files are known to be committed. */
    long stableIndex() {
        return Math.min(committedIndex, writtenIndex);
    }

    Entry entryAt(long index) {
        return view.get((int) index - 1);
    }

    long lastIndex() {
        return view.size();
    }

    Trace.MemberState state() {
        return new Trace.MemberState(
                world.name, role, core.term(), lastIndex(), member.disk.syncedCount(), core.commitIndex());
    }
}
