package io.millrace.raft.sim;

import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.TestMemberId;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.environment.NodeClock;
import io.millrace.raft.sim.environment.SimulatedDisk;
import io.millrace.raft.sim.environment.SimulatedJournal;
import io.millrace.raft.sim.environment.Trace;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A member across restarts. Its machine, journal and disk survive crashes, but its {@link RunningReplica} does not. */
final class SimulatedMember {
    /** The reboot time after a power failure. It is long enough for the other members to elect a leader. */
    private static final long BOOT_MICROS = 5_000_000;

    final NodeId id;
    final MemberId memberId;
    final Machine machine;
    final NodeClock clock;
    final SimulatedJournal journal;
    final SimulatedDisk disk;
    private final World world;
    private final SplittableRandom random;
    private @Nullable RunningReplica replica;
    private int startCount;
    /** The supervisor of the latest run. Null unless this is a {@link SupervisedMember}. */
    @Nullable MemberSupervisor supervisor;
    /** Receives the messages that find no running replica. */
    Consumer<Message> undeliverable = message -> {};

    private boolean staysDown;
    /** Whether bits on its disk have been flipped. The member may not have noticed yet. */
    private boolean corrupted;
    /** Whether opening the log revealed that corruption had lost flushed entries. */
    private boolean lostFlushedEntries;
    /**
     * The end of its log at the last crash, if unflushed entries may have been lost. The member is healthy again once
     * it reaches this position.
     */
    private LogPosition endBeforeCrash = LogPosition.ZERO;

    private long bootsUntilMicros;
    /** The entries that were on its lost disks. */
    private final Set<Entry> lost = new HashSet<>();

    SimulatedMember(NodeId id, World world, Machine machine, SplittableRandom random) {
        this.id = id;
        this.memberId = new TestMemberId(world.number, id.value());
        this.machine = machine;
        machine.hosted.add(this);
        this.clock = machine.clock;
        this.world = world;
        this.random = random;
        this.journal = new SimulatedJournal(
                world.isBootstrapVoter(id) ? HardState.INITIAL : recoveringState(0, Optional.empty()));
        this.disk =
                new SimulatedDisk(machine.disk, memberId.group(), world.scenario.log(), new SimulatedDisk.Observer() {
                    @Override
                    public void onTruncated(List<Entry> entries) {
                        world.checks.truncatedOnDisk(id, entries);
                    }

                    @Override
                    public List<Entry> committedUpTo(long index) {
                        return world.checks.committedUpTo(index);
                    }

                    @Override
                    public void onSnapshotTaken(Snapshot snapshot) {
                        world.checks.snapshotTaken(id, snapshot);
                    }

                    @Override
                    public void onViolation(String description) {
                        world.checks.check(false, Property.LOG_DURABILITY, "%s %s", id, description);
                    }

                    @Override
                    public void onFlushedEntriesLost(String description) {
                        world.checks.check(corrupted, Property.LOG_DURABILITY, "%s %s", id, description);
                        world.counts.count(Fault.UNDETECTABLE_CORRUPTION);
                        // the member cannot detect this; continuing would only exercise that documented limitation
                        lostFlushedEntries = true;
                    }

                    @Override
                    public void onUnflushedEntriesLost(List<Entry> entries) {
                        world.counts.count(Fault.UNFLUSHED_LOST);
                        world.trace.fault(id, "lost " + entries.size() + " unflushed entries");
                        lost.addAll(entries);
                    }
                });
    }

    /** Returns the running replica, or null while the member is down. */
    @Nullable RunningReplica replica() {
        return replica;
    }

    /** Returns how many times the member has been started. */
    int startCount() {
        return startCount;
    }

    /** Stops the replica and closes its log, while the process keeps running. */
    void close() {
        SegmentedLog log = disk.log();
        machine.onClosed(this);
        end("closes");
        try {
            log.close();
        } catch (IOException e) {
            machine.crashProcess(true);
        }
    }

    boolean isCorrupted() {
        return corrupted;
    }

    void markCorrupted() {
        corrupted = true;
    }

    /** Returns whether the member has all of its votes and acknowledged entries, and is not recovering. */
    boolean isHealthy() {
        return !corrupted && !journal.durable().recovering() && hasRegainedLog();
    }

    private boolean hasRegainedLog() {
        return !world.acknowledgesUnflushed() || (replica != null && endOfLog().isAtLeastAsUpToDateAs(endBeforeCrash));
    }

    LogPosition endOfLog() {
        List<Entry> synced = disk.synced();
        return synced.isEmpty()
                ? LogPosition.ZERO
                : synced.get(synced.size() - 1).position();
    }

    long incarnation() {
        return journal.durable().incarnation();
    }

    boolean hasOrHadOnDisk(Entry entry) {
        List<Entry> synced = disk.synced();
        return lost.contains(entry)
                || (synced.size() >= entry.index()
                        && synced.get((int) entry.index() - 1).equals(entry));
    }

    private HardState recoveringState(long term, Optional<NodeId> vote) {
        return HardState.recovering(term, vote, 1 + random.nextLong(Long.MAX_VALUE));
    }

    /** Loses the log, the journal or both, and restarts the member. */
    void loseDisk() {
        machine.disk.crash(false, () -> end("loses its disk"));
        if (random.nextInt(3) == 0) {
            restartAsNewIncarnation(recoveringState(disk.lastTerm(), Optional.empty()));
        } else {
            rebuild();
        }
    }

    /** Loses both the log and the journal, because the broker's whole disk is gone. */
    void loseWholeDisk() {
        end("loses its disk");
        loseLog();
        restartAsNewIncarnation(recoveringState(0, Optional.empty()));
    }

    /** Deletes the log of a replica that is no longer needed. The journal keeps the term and the vote. */
    void delete() {
        end("is deleted");
        rebuildFromJournal();
    }

    /** Restarts the member without its log, and possibly without its journal. */
    private void rebuild() {
        if (random.nextBoolean()) {
            loseLog();
            restartAsNewIncarnation(recoveringState(0, Optional.empty()));
        } else {
            rebuildFromJournal();
        }
    }

    private void rebuildFromJournal() {
        loseLog();
        HardState before = journal.durable();
        restartAsNewIncarnation(
                HardState.recovering(before.term(), before.vote(), HardState.nextIncarnation(before.incarnation())));
    }

    private void loseLog() {
        lost.addAll(disk.synced());
        disk.wipe();
        corrupted = false; // the flipped bits disappear with the log
    }

    /** Discards the corrupt log after the group has approved it. */
    void restartAsNewIncarnation() {
        world.counts.count(Fault.REPAIRED);
        end("discards its corrupt log");
        rebuildFromJournal();
    }

    private void restartAsNewIncarnation(HardState state) {
        world.counts.count(Fault.REBUILT);
        lostFlushedEntries = false;
        journal.replace(world.behavior.rebuilt(state));
        world.checks.diskLost(id);
        restartLater();
    }

    void start() {
        if (replica != null || staysDown || !machine.mayStart(this) || world.timeline.nowMicros() < bootsUntilMicros) {
            return;
        }
        startCount++;
        try {
            disk.open();
        } catch (LogCorruptedException e) {
            onCorruptLog(e);
            return;
        } catch (IOException e) {
            world.trace.fault(id, "cannot open its log: " + e.getMessage());
            world.counts.count(Fault.RECOVERY_INTERRUPTED);
            restartAfterDiskFailure();
            return;
        }
        if (lostFlushedEntries) {
            disk.onStopped();
            rebuild();
            return;
        }
        world.checks.started(id, disk.synced());
        RunningReplica started = new RunningReplica(this, startCount, world, random.split());
        replica = started;
        world.setStatus(id, Trace.Status.UP);
        world.trace.at(id, Trace.START_MARK, "starts", started.state());
        started.startUp();
    }

    void receive(Message message) {
        if (replica != null) {
            replica.receive(message);
        } else {
            undeliverable.accept(message);
        }
    }

    /** Prevents or allows restarts. A running member continues to run. */
    void setStaysDown(boolean staysDown) {
        this.staysDown = staysDown;
    }

    /** Stops the member permanently. */
    void die() {
        staysDown = true;
        crash(true);
    }

    /**
     * Crashes the member and schedules its restart.
     *
     * @param powerLoss whether unflushed data may be lost
     */
    void crash(boolean powerLoss) {
        boolean losesRecords = world.acknowledgesUnflushed();
        if (losesRecords && !world.membershipChanges.mayLoseDataOf(this)) {
            return; // docs/dev/storage.md#flush-policies gives no guarantee in this case
        }
        LogPosition end = endOfLog();
        if (replica != null) {
            machine.stopProcess(powerLoss);
            if (losesRecords) {
                endBeforeCrash = end.isAtLeastAsUpToDateAs(endBeforeCrash) ? end : endBeforeCrash;
                bootsUntilMicros = world.timeline.nowMicros() + BOOT_MICROS;
                world.timeline.at(bootsUntilMicros, this::start);
            } else {
                restartLater();
            }
        }
    }

    void onProcessEnded(boolean powerLoss) {
        if (end(powerLoss ? "loses power" : "is killed") && !powerLoss) {
            world.onConnectionsChanged(this);
        }
    }

    private boolean end(String reason) {
        RunningReplica running = replica;
        if (running == null) {
            return false;
        }
        world.trace.at(id, Trace.STOP_MARK, reason, running.state());
        world.setStatus(id, Trace.Status.DOWN);
        running.stop();
        disk.onStopped();
        replica = null;
        clock.setFrozen(false);
        journal.crash(random);
        return true;
    }

    /** Stops the replica after a disk operation has failed or was interrupted by a power failure. */
    void diskFailed(String problem) {
        boolean halted = machine.disk.isHalted();
        if (!halted) {
            world.counts.count(Fault.DISK_ERROR_STOPPED_A_MEMBER);
        }
        end(halted ? "loses power during a disk operation" : "stops: " + problem);
        restartAfterDiskFailure();
    }

    /** Restarts the machine, the process or only this member. In the last case, the redo log keeps running. */
    private void restartAfterDiskFailure() {
        if (machine.disk.isHalted() || supervisor != null || random.nextBoolean()) {
            machine.crashProcess(true);
        } else if (random.nextBoolean()) {
            machine.crashProcess(false);
        } else {
            disk.storage().kill();
            restartLater();
        }
    }

    /** Records that a read has detected corruption. */
    void onCorruptionDetected(String problem) {
        world.checks.check(corrupted, Property.LOG_DURABILITY, "%s: %s, but no corruption was injected", id, problem);
        world.counts.count(Fault.CORRUPTION_DETECTED);
        world.trace.fault(id, "cannot read its log: " + problem);
    }

    /** Rebuilds the member because its log is corrupt at startup, so it cannot know what it has acknowledged. */
    private void onCorruptLog(LogCorruptedException corruption) {
        onCorruptionDetected(String.valueOf(corruption.getMessage()));
        end("stops with a corrupt log");
        rebuild();
    }

    void restartLater() {
        long[] downMicrosMax = {20_000, 800_000, 800_000, world.faults.equals(FaultProfile.NONE) ? 20_000 : 8_000_000};
        world.timeline.after(1_000 + random.nextLong(downMicrosMax[random.nextInt(4)]), this::start);
    }
}
