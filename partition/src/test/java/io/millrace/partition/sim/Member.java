package io.millrace.partition.sim;

import io.millrace.partition.log.LogCorruptedException;
import io.millrace.partition.log.SegmentedLog;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.HardState;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Message;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.Snapshot;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** A member across restarts. Its machine, journal and disk survive crashes, but its {@link Shell} does not. */
final class Member {
    /** The reboot time after a power failure. It is long enough for the other members to elect a leader. */
    private static final long BOOT_MICROS = 5_000_000;

    final NodeId id;
    final Machine machine;
    final NodeClock clock;
    final SimulatedJournal journal;
    final Disk disk;
    private final World world;
    private final SplittableRandom random;
    private @Nullable Shell shell;
    private int lives;
    private boolean isDead;
    /** Whether bits on its disk have been flipped. The member may not have noticed yet. */
    private boolean harmed;
    /** Whether opening the log revealed that corruption had lost flushed entries. */
    private boolean foundHarm;
    /**
     * The end of its log at the last crash, if unflushed entries may have been lost. The member is healthy again once
     * it reaches this position.
     */
    private LogPosition had = LogPosition.ZERO;

    private long bootsUntilMicros;
    /** The entries that were on its lost disks. */
    private final Set<Entry> lost = new HashSet<>();

    Member(NodeId id, World world, Machine machine, SplittableRandom random) {
        this.id = id;
        this.machine = machine;
        this.clock = machine.clock;
        this.world = world;
        this.random = random;
        this.journal = new SimulatedJournal(world.isFounder(id) ? HardState.INITIAL : anew(0, Optional.empty()));
        this.disk = new Disk(world.scenario.log(), random.split(), new Disk.Observer() {
            @Override
            public void cut(List<Entry> entries) {
                world.checks.diskCut(id, entries);
            }

            @Override
            public List<Entry> committedUpTo(long index) {
                return world.checks.committedUpTo(index);
            }

            @Override
            public void broken(String what) {
                world.checks.check(false, Property.DISK_KEEPS, "%s %s", id, what);
            }

            @Override
            public void lost(int forced, int found) {
                world.checks.check(
                        harmed, Property.DISK_KEEPS, "%s flushed %s entries but recovered %s", id, forced, found);
                world.counts.count(Fault.DAMAGE_BEYOND_DETECTION);
                // the member cannot detect this; continuing would only exercise that documented limitation
                foundHarm = true;
            }

            @Override
            public void forgotten(List<Entry> entries) {
                world.counts.count(Fault.UNFORCED_LOST);
                world.trace.befell(id, "lost " + entries.size() + " unflushed entries");
                lost.addAll(entries);
            }
        });
    }

    /** Returns the running shell, or null while the member is down. */
    @Nullable Shell shell() {
        return shell;
    }

    /** Returns how many times the member has been started. */
    int lives() {
        return lives;
    }

    boolean isHarmed() {
        return harmed;
    }

    void harm() {
        harmed = true;
    }

    /** Returns whether the member has all of its votes and acknowledged entries, and is not recovering. */
    boolean isWhole() {
        return !harmed && !journal.durable().recovering() && isAsFarAsItWas();
    }

    private boolean isAsFarAsItWas() {
        return world.conduct.forcedAfterMicros() == 0
                || (shell != null && endOfLog().isAtLeastAsUpToDateAs(had));
    }

    private LogPosition endOfLog() {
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

    private HardState anew(long term, Optional<NodeId> vote) {
        return HardState.recovering(term, vote, 1 + random.nextLong(Long.MAX_VALUE));
    }

    /** Loses the log, the journal or both, and restarts the member. */
    void loseDisk() {
        end("loses its disk");
        disk.kill();
        if (random.nextInt(3) == 0) {
            beginAnew(anew(disk.lastTerm(), Optional.empty()));
        } else {
            rebuild();
        }
    }

    /** Loses both the log and the journal, because the broker's whole disk is gone. */
    void loseWholeDisk() {
        end("loses its disk");
        disk.kill();
        loseLog();
        beginAnew(anew(0, Optional.empty()));
    }

    /** Deletes the log of a replica that is no longer needed. The journal keeps the term and the vote. */
    void delete() {
        end("is deleted");
        disk.kill();
        rebuildFromJournal();
    }

    /** Restarts the member without its log, and possibly without its journal. */
    private void rebuild() {
        if (random.nextBoolean()) {
            loseLog();
            beginAnew(anew(0, Optional.empty()));
        } else {
            rebuildFromJournal();
        }
    }

    private void rebuildFromJournal() {
        loseLog();
        HardState before = journal.durable();
        beginAnew(HardState.recovering(before.term(), before.vote(), HardState.nextIncarnation(before.incarnation())));
    }

    private void loseLog() {
        lost.addAll(disk.synced());
        disk.wipe();
    }

    /** Discards the corrupt log after the group has approved it. */
    void beginAnew() {
        world.counts.count(Fault.REPAIRED);
        end("discards its corrupt log");
        disk.kill();
        rebuildFromJournal();
    }

    private void beginAnew(HardState state) {
        world.counts.count(Fault.REBUILT);
        harmed &= disk.lastTerm() > 0; // the flipped bits disappear with the log
        foundHarm = false;
        journal.replace(world.conduct.rebuilt(state));
        world.checks.diskLost(id);
        restartLater();
    }

    void start() {
        if (shell != null || isDead || !machine.mayStart(this) || world.timeline.nowMicros() < bootsUntilMicros) {
            return;
        }
        lives++;
        SegmentedLog opened;
        Optional<Snapshot> begin;
        try {
            opened = disk.open();
            begin = opened.startSnapshot();
        } catch (LogCorruptedException e) {
            refuseLog(e);
            return;
        } catch (IOException e) {
            world.trace.befell(id, "cannot open its log: " + e.getMessage());
            world.counts.count(Fault.RECOVERY_INTERRUPTED);
            boolean halted = disk.storage().isHalted();
            endOfDisk();
            restartLater();
            if (halted) {
                machine.powerLost();
            }
            return;
        }
        if (foundHarm) {
            disk.kill();
            rebuild();
            return;
        }
        world.checks.started(id, disk.synced());
        Shell started = new Shell(this, lives, world, opened, begin, random.split());
        shell = started;
        world.lane(id, Trace.Lane.UP);
        world.trace.at(id, Trace.STARTS, "starts", started.standing());
        started.begin();
    }

    void receive(Message message) {
        if (shell != null) {
            shell.receive(message);
        }
    }

    /** Stops the member permanently. */
    void die() {
        isDead = true;
        crash(true);
    }

    /**
     * Crashes the member and schedules its restart.
     *
     * @param power whether unflushed data may be lost
     */
    void crash(boolean power) {
        boolean losesRecords = world.conduct.forcedAfterMicros() > 0;
        if (losesRecords && !world.membershipChanges.mayHarm(this)) {
            return; // decision 013 gives no guarantee in this case
        }
        LogPosition end = endOfLog();
        if (stop(power)) {
            if (losesRecords) {
                had = end.isAtLeastAsUpToDateAs(had) ? end : had;
                bootsUntilMicros = world.timeline.nowMicros() + BOOT_MICROS;
                world.timeline.at(bootsUntilMicros, this::start);
            } else {
                restartLater();
            }
        }
    }

    /** Crashes the member without a restart, and returns whether it was running. */
    boolean stop(boolean power) {
        if (!end(power ? "loses power" : "is killed")) {
            return false;
        }
        if (power) {
            disk.crash(random);
        } else {
            disk.kill();
            world.failureDetector.processEnded(id);
        }
        return true;
    }

    private boolean end(String why) {
        Shell running = shell;
        if (running == null) {
            return false;
        }
        world.trace.at(id, Trace.ENDS, why, running.standing());
        world.lane(id, Trace.Lane.DOWN);
        running.stop();
        shell = null;
        clock.stand(false);
        journal.crash(random);
        return true;
    }

    /** Stops the replica after a disk operation has failed or was interrupted by a power failure. */
    void diskFailed(Exception failure) {
        boolean halted = disk.storage().isHalted();
        if (!halted) {
            world.counts.count(Fault.DISK_ERROR_STOPPED_A_MEMBER);
        }
        if (end(halted ? "loses power during a disk operation" : "stops: " + failure.getMessage())) {
            endOfDisk();
            restartLater();
        }
        if (halted) {
            machine.powerLost();
        }
    }

    private void endOfDisk() {
        if (disk.storage().isHalted() || random.nextBoolean()) {
            disk.crash(random);
        } else {
            disk.kill();
        }
    }

    /** Records that a read has detected corruption. */
    void foundDamage(LogCorruptedException damage) {
        world.checks.check(harmed, Property.DISK_KEEPS, "%s: %s, but no corruption was injected", id, damage);
        world.counts.count(Fault.DAMAGE_DETECTED);
        world.trace.befell(id, "cannot read its log: " + damage.getMessage());
    }

    /** Rebuilds the member because its log is corrupt at startup, so it cannot know what it has acknowledged. */
    private void refuseLog(LogCorruptedException damage) {
        foundDamage(damage);
        end("stops with a corrupt log");
        disk.kill();
        rebuild();
    }

    private void restartLater() {
        long[] downMicrosMax = {20_000, 800_000, 800_000, world.faults.equals(Faults.NONE) ? 20_000 : 8_000_000};
        world.timeline.after(1_000 + random.nextLong(downMicrosMax[random.nextInt(4)]), this::start);
    }
}
