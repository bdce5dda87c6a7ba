package io.millrace.raft.sim;

import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.log.LogOffsets;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.Role;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.sim.model.ObservableStateMachine;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.snapshot.Snapshot;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The simulated partition for one run of a {@link RunningReplica}. Like {@code PartitionActor}, it handles Raft events,
 * produce requests and fetches, using the real {@link LogOffsets} and log. Like the metadata replica, it also applies
 * committed entries from the log to a {@link ObservableStateMachine}. It has its own mailbox, so it can lag behind the
 * Raft member.
 */
final class SimulatedPartition {
    /** A client's request to append values. */
    record Produce(long firstValue, int records, Payload batches) {}

    private static final class Proposal {
        final long id;
        final long term;
        final Produce request;
        final long baseOffset;
        long index; // 0 until it is appended

        Proposal(long id, long term, Produce request, long baseOffset) {
            this.id = id;
            this.term = term;
            this.request = request;
            this.baseOffset = baseOffset;
        }
    }

    /** A client's linearizable read of the end offset. */
    private static final class EndRead {
        final long floor;
        long index = Long.MAX_VALUE; // the index that must be applied before responding

        EndRead(long floor) {
            this.floor = floor;
        }
    }

    private static final int PROPOSALS_INFLIGHT_MAX = 4;
    static final int WAITING_MAX = 20;
    private static final int READ_BYTES_MAX = 2_000;

    private final RunningReplica replica;
    private final World world;
    private final SplittableRandom random;
    private final ReplicaLog log;
    private LogOffsets offsets;
    private final ObservableStateMachine stateMachine;
    private final OffsetReader offsetReader = OffsetReader.recordBatches();

    private final ArrayDeque<Runnable> mailbox = new ArrayDeque<>();
    private boolean drainScheduled;
    private boolean draining;

    private final ArrayDeque<RaftEvent> deferred = new ArrayDeque<>();
    private boolean awaitsBaseOffset;
    /** The number of times a snapshot has replaced the log. */
    private int logsReplaced;

    private final ArrayDeque<Produce> waiting = new ArrayDeque<>();
    private final ArrayDeque<Proposal> inflight = new ArrayDeque<>();
    private long proposals;

    private Role role = Role.FOLLOWER;
    private long term;
    private long ownFirstIndex;
    private boolean serving;
    private long nextOffset;

    /** The pending reads by id. */
    private final TreeMap<Long, EndRead> endReads = new TreeMap<>();

    private long endReadsStarted;
    private long endReadsCompleted;

    private boolean scanning;
    /** The offset that {@link #scanAll} has reached. */
    private long scanOffset;

    private long applyUpTo;
    private boolean applying;

    SimulatedPartition(
            RunningReplica replica,
            World world,
            SplittableRandom random,
            ReplicaLog log,
            long lastIndex,
            long nextOffset,
            Optional<Snapshot> start,
            ObservableStateMachine stateMachine) {
        this.replica = replica;
        this.world = world;
        this.random = random;
        this.log = log;
        this.offsets = new LogOffsets(lastIndex, nextOffset, log.startOffset());
        this.stateMachine = stateMachine;
        stateMachine.onEvent(new RaftEvent.Started(log, lastIndex, nextOffset, start));
        start.ifPresent(this::restore);
    }

    private void restore(Snapshot snapshot) {
        stateMachine.restore(snapshot.state());
        world.checks.applied(replica.id(), stateMachine);
    }

    // Mailbox

    void enqueue(RaftEvent event) {
        enqueue(() -> {
            if (event instanceof RaftEvent.SnapshotInstalled) {
                // Queued events about the old log do not apply to the new one.
                deferred.removeIf(earlier -> earlier instanceof RaftEvent.Appended
                        || earlier instanceof RaftEvent.Truncated
                        || earlier instanceof RaftEvent.Committed);
                awaitsBaseOffset = false;
                applying = false;
                logsReplaced++;
            }
            deferred.add(event);
            processDeferred();
        });
    }

    private void enqueue(Runnable task) {
        mailbox.add(task);
        if (!drainScheduled && random.nextInt(4) == 0) {
            drainScheduled = true;
            world.timeline.after(random.nextLong(300), () -> {
                drainScheduled = false;
                drainMailbox();
            });
        }
        drainMailbox();
    }

    void drainMailbox() {
        if (draining || drainScheduled) {
            return;
        }
        draining = true;
        while (replica.isRunning() && !mailbox.isEmpty()) {
            mailbox.remove().run();
        }
        draining = false;
    }

    /** Runs the callback when the read completes, unless a snapshot has replaced the log in the meantime. */
    private <T> void whenRead(CompletionStage<T> reading, java.util.function.Consumer<T> result) {
        whenRead(reading, () -> true, result);
    }

    private <T> void whenRead(
            CompletionStage<T> reading, BooleanSupplier isStillInLog, java.util.function.Consumer<T> result) {
        int replacementsAtStart = logsReplaced;
        CompletableFuture<Runnable> outcome = reading.<Runnable>handle((value, failure) -> () -> {
                    if (replacementsAtStart == logsReplaced && failure != null && isStillInLog.getAsBoolean()) {
                        replica.readFailed(failure);
                    } else if (replacementsAtStart == logsReplaced && failure == null) {
                        result.accept(value);
                    }
                })
                .toCompletableFuture();
        // The checks must not run in a callback of the future, which would swallow a violation.
        if (outcome.isDone()) {
            enqueue(outcome.join());
        } else {
            var _ = outcome.thenAccept(task -> world.timeline.after(0, () -> enqueue(task)));
        }
    }

    // Raft events

    private void processDeferred() {
        while (!awaitsBaseOffset && !deferred.isEmpty()) {
            process(deferred.removeFirst());
        }
    }

    private void process(RaftEvent event) {
        stateMachine.onEvent(event);
        if (event instanceof RaftEvent.Committed committed) {
            onCommitted(committed);
        } else if (event instanceof RaftEvent.Appended appended) {
            onAppended(appended.entries());
        } else if (event instanceof RaftEvent.ProposalAppended accepted) {
            onProposalAppended(accepted);
        } else if (event instanceof RaftEvent.ProposalRejected rejected) {
            inflight.removeIf(proposal -> proposal.id == rejected.proposalId());
        } else if (event instanceof RaftEvent.RoleChanged change) {
            onRoleChanged(change);
        } else if (event instanceof RaftEvent.Truncated truncated) {
            if (!offsets.onTruncated(truncated.fromIndex())) {
                readBaseOffset(truncated.fromIndex() - 1);
            }
        } else if (event instanceof RaftEvent.SnapshotInstalled installed) {
            onSnapshotInstalled(installed.snapshot());
        } else if (event instanceof RaftEvent.CaughtUp) {
            propose();
        } else if (event instanceof RaftEvent.ReadIndexResult result) {
            onReadIndexResult(result);
        }
    }

    private void onSnapshotInstalled(Snapshot snapshot) {
        long index = snapshot.position().index();
        offsets = new LogOffsets(index, snapshot.nextOffset(), snapshot.nextOffset());
        offsets.onCommitted(index);
        world.checks.highWatermark(replica.id(), index, offsets.highWatermark());
        applyUpTo = index;
        restore(snapshot);
        completeEndReads();
    }

    private void onAppended(List<Entry> entries) {
        replica.supervisor().ifPresent(MemberSupervisor::onAppended);
        for (Entry entry : entries) {
            long before = offsets.logEndOffset();
            offsets.onAppended(
                    entry.index(),
                    entry.type() == EntryType.DATA ? offsetReader.nextOffset(entry.payload(), before) : before);
        }
    }

    private void onProposalAppended(RaftEvent.ProposalAppended accepted) {
        for (Iterator<Proposal> all = inflight.iterator(); all.hasNext(); ) {
            Proposal proposal = all.next();
            if (proposal.id == accepted.proposalId()) {
                proposal.index = accepted.index();
                if (world.behavior.acknowledgesWhenAppended()) {
                    acknowledge(proposal);
                    all.remove();
                }
            }
        }
    }

    private void onCommitted(RaftEvent.Committed committed) {
        OptionalLong highWatermark = offsets.onCommitted(committed.index());
        if (highWatermark.isEmpty()) {
            deferred.addFirst(committed);
            readBaseOffset(committed.index());
            return;
        }
        world.checks.highWatermark(replica.id(), offsets.commitIndex(), highWatermark.getAsLong());
        while (!inflight.isEmpty()
                && inflight.peekFirst().index > 0
                && inflight.peekFirst().index <= committed.index()) {
            acknowledge(inflight.removeFirst());
        }
        applyUpTo = world.behavior.applyUpTo(committed.index(), replica.lastIndex());
        apply();
        completeEndReads();
        if (role == Role.LEADER && committed.index() >= ownFirstIndex) {
            serve();
        }
        propose();
    }

    private void serve() {
        if (!serving) {
            serving = true;
            nextOffset = world.behavior.firstOffset(offsets.logEndOffset(), offsets.highWatermark());
            world.checks.serves(replica.id(), term, offsets.highWatermark());
            replica.supervisor().ifPresent(MemberSupervisor::onServing);
        }
    }

    private void onRoleChanged(RaftEvent.RoleChanged change) {
        role = change.role();
        term = change.term();
        ownFirstIndex = change.lastIndex();
        serving = false;
        if (world.behavior.abandonsWhenDeposed()) {
            inflight.removeIf(proposal -> proposal.index > 0); // their outcome is unknown
        }
        waiting.clear();
        replica.supervisor().ifPresent(supervisor -> supervisor.onRoleChanged(term, change.leader()));
        if (role == Role.LEADER && !world.behavior.servesOnlyAfterOwnEntry()) {
            serve();
        }
    }

    private void readBaseOffset(long index) {
        awaitsBaseOffset = true;
        whenRead(log.nextOffsetAt(index), result -> {
            offsets.resolve(index, result);
            awaitsBaseOffset = false;
            processDeferred();
        });
    }

    // Client requests

    boolean isServing() {
        return serving;
    }

    long term() {
        return term;
    }

    void produce(Produce request) {
        enqueue(() -> {
            if (serving && waiting.size() < WAITING_MAX) {
                waiting.add(request);
                propose();
            }
        });
    }

    private void propose() {
        while (serving && !log.isBehind() && !waiting.isEmpty() && inflight.size() < PROPOSALS_INFLIGHT_MAX) {
            Produce request = waiting.removeFirst();
            Payload batches = request.batches();
            Proposal proposal = new Proposal(++proposals, term, request, nextOffset);
            nextOffset = RecordBatches.assignOffsets(
                    batches.array(),
                    batches.arrayOffset(),
                    batches.arrayOffset() + batches.sizeBytes(),
                    nextOffset,
                    (int) term);
            inflight.add(proposal);
            replica.tell(new RaftCommand.Propose(term, proposal.id, batches));
        }
    }

    private void acknowledge(Proposal proposal) {
        world.history.acknowledged(proposal.baseOffset, proposal.request.firstValue(), proposal.request.records());
        world.checks.acknowledgedUpTo(proposal.baseOffset + proposal.request.records(), proposal.term);
        replica.supervisor().ifPresent(supervisor -> supervisor.onAcknowledged(proposal.request.firstValue()));
    }

    /** Fetches from a random existing offset, if this member is serving. */
    void fetch() {
        enqueue(() -> {
            long start = log.startOffset();
            long end = offsets.highWatermark();
            if (serving && end > start) {
                long offset = random.nextBoolean()
                        ? Math.max(start, end - 1 - random.nextLong(4))
                        : start + random.nextLong(end - start);
                whenRead(
                        log.readFromOffset(offset, offsets.commitIndex(), READ_BYTES_MAX),
                        () -> offset >= log.startOffset(),
                        entries -> completeFetch(offset, entries));
            }
        });
    }

    /** Reads the next part of a scan over all records, and returns whether the scan has reached the end. */
    boolean scanAll() {
        if (serving) {
            scanOffset = Math.max(scanOffset, log.startOffset()); // retention may have deleted all records
        }
        if (!scanning && scanOffset < offsets.highWatermark()) {
            scanning = true;
            enqueue(() -> {
                long from = Math.max(scanOffset, log.startOffset());
                whenRead(log.readFromOffset(from, offsets.commitIndex(), READ_BYTES_MAX), entries -> {
                    completeFetch(from, entries);
                    scanOffset = LogSlice.from(entries, from, READ_BYTES_MAX).nextOffset();
                    scanning = false;
                });
            });
        }
        return serving && scanOffset >= offsets.highWatermark();
    }

    /** Requests truncation of a random prefix of the applied entries. */
    void truncatePrefix() {
        enqueue(() -> {
            if (!awaitsBaseOffset && stateMachine.appliedIndex() > 0) {
                replica.truncatePrefix(1 + random.nextLong(stateMachine.appliedIndex()));
            }
        });
    }

    /** Starts a linearizable read of the end offset, which any member may serve. */
    void readEnd() {
        EndRead read = new EndRead(world.history.floor());
        enqueue(() -> {
            if (endReads.size() < WAITING_MAX) {
                endReads.put(++endReadsStarted, read);
                replica.tell(new RaftCommand.ReadIndex(endReadsStarted));
            }
        });
    }

    private void onReadIndexResult(RaftEvent.ReadIndexResult result) {
        EndRead read = endReads.get(result.readId());
        if (read != null && result.outcome() instanceof ReadOutcome.Ready ready) {
            read.index = ready.index();
            completeEndReads();
        } else {
            endReads.remove(result.readId());
        }
    }

    private void completeEndReads() {
        endReads.values().removeIf(read -> {
            boolean ready = read.index <= offsets.commitIndex();
            if (ready) {
                world.history.endRead(read.floor, offsets.highWatermark());
                endReadsCompleted++;
            }
            return ready;
        });
    }

    private void completeFetch(long offset, List<Entry> entries) {
        entries.forEach(entry -> world.checks.read(replica.id(), entry));
        LogSlice slice = LogSlice.from(entries, offset, READ_BYTES_MAX);
        if (serving) {
            world.checks.check(
                    !slice.isEmpty(),
                    Property.READ_INTEGRITY,
                    "%s read nothing at existing offset %s",
                    replica.id(),
                    offset);
            slice.chunks().forEach(world.history::read);
        }
    }

    // Applying entries

    private void apply() {
        if (!applying && stateMachine.appliedIndex() < applyUpTo) {
            applying = true;
            whenRead(log.read(stateMachine.appliedIndex() + 1, applyUpTo, READ_BYTES_MAX), entries -> {
                applying = false;
                world.checks.check(
                        !entries.isEmpty(), Property.READ_INTEGRITY, "%s cannot read committed entries", replica.id());
                entries.forEach(entry -> world.checks.read(replica.id(), entry));
                for (Entry entry : world.behavior.applied(entries)) {
                    stateMachine.apply(entry);
                    world.checks.applied(replica.id(), stateMachine);
                }
                apply();
            });
        }
    }

    // Accessors for checks

    ObservableStateMachine stateMachine() {
        return stateMachine;
    }

    LogOffsets offsets() {
        return offsets;
    }

    long appliedIndex() {
        return stateMachine.appliedIndex();
    }

    boolean hasEndReads() {
        return !endReads.isEmpty();
    }

    long endReadsCompleted() {
        return endReadsCompleted;
    }

    boolean hasPendingProposals() {
        return !inflight.isEmpty() || !waiting.isEmpty();
    }

    @Nullable String overflow() {
        int largest = Math.max(endReads.size(), Math.max(waiting.size(), inflight.size()));
        return largest > Math.max(WAITING_MAX, PROPOSALS_INFLIGHT_MAX) ? largest + " requests are pending" : null;
    }
}
