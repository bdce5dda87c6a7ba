package io.millrace.raft.sim;

import io.millrace.raft.log.EntriesUnavailableException;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.model.Compaction;
import java.io.IOException;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * The cleaner thread for one run of a member. At random times it runs the production {@link Compaction} with a tiny key
 * table, requests the prefix truncation, and has the log checked.
 */
final class SimulatedCleaner {
    private static final int CONCURRENT_EVENTS_MAX = 300;

    private final RunningReplica replica;
    private final World world;
    private final SegmentedLog log;
    private final SplittableRandom random;
    private final Compaction.Cleaner cleaner;
    private final long intervalMicrosMax;

    /** The number of batches after which the current round lets other events run. */
    private int batchesUntilYield;

    SimulatedCleaner(RunningReplica replica, World world, SegmentedLog log, SplittableRandom random) {
        this.replica = replica;
        this.world = world;
        this.log = log;
        this.random = random;
        this.cleaner = world.behavior.compaction().orElseThrow().newCleaner(log, random, world.timeline::nowMillis);
        this.intervalMicrosMax = 100_000L << random.nextInt(5);
    }

    void start() {
        run(this::check);
        schedule();
    }

    private void schedule() {
        world.timeline.after(1 + random.nextLong(intervalMicrosMax), () -> {
            if (replica.isRunning()) {
                run(this::clean);
            }
            if (!replica.hasStopped()) {
                schedule();
            }
        });
    }

    private interface Task {
        void run() throws IOException;
    }

    private void run(Task task) {
        try {
            task.run();
        } catch (EntriesUnavailableException e) {
            world.counts.count(Fault.CLEANING_ABANDONED);
        } catch (LogCorruptedException e) {
            if (!replica.hasStopped()) {
                replica.readFailed(e);
            }
        } catch (IOException e) {
            world.counts.count(Fault.CLEANING_ABANDONED);
            if (!replica.hasStopped() && replica.member.machine.disk.isHalted()) {
                replica.member.machine.crashProcess(true);
            }
        }
    }

    private void clean() throws IOException {
        long stableIndex = world.behavior.cleanUpTo(replica.stableIndex(), replica.lastIndex());
        long logStartOffset = world.compaction.logStartOffset();
        log.compacted().deleteIfBelow(logStartOffset);
        Optional<Compaction.Round> plan = cleaner.plan(stableIndex, logStartOffset);
        if (plan.isPresent()) {
            batchesUntilYield = random.nextInt(4) == 0 ? 1 + random.nextInt(20) : -1;
            if (world.behavior.truncatesBeforeCleaning()) {
                replica.truncatePrefix(plan.get().lastIndex());
            }
            int keysMax = random.nextBoolean() ? 1 + random.nextInt(4) : 1_000;
            if (plan.get().clean(keysMax, this::onBatch)) {
                world.counts.count(Fault.LOG_CLEANED);
            }
        }
        if (!replica.hasStopped()) {
            check();
            cleaner.lastReplacedIndex(stableIndex).ifPresent(this::truncateIfApplied);
        }
    }

    private void truncateIfApplied(long index) {
        replica.truncatePrefix(Math.min(index, replica.partition().appliedIndex()));
    }

    /** Deletes a random prefix of the records, as retention and DeleteRecords do. */
    void deleteRecords() {
        long index = Math.min(replica.stableIndex(), replica.partition().appliedIndex());
        if (index > 0 && world.compaction.deleteUpTo(index, random)) {
            replica.truncatePrefix(index);
        }
    }

    /** Checks what a consumer of this replica would read. */
    void checkNow() {
        run(this::check);
    }

    private void check() throws IOException {
        world.compaction.checkReplica(replica.id(), log, replica.stableIndex());
    }

    /** Simulates concurrency by running other events, such as a crash or a snapshot, in the middle of a round. */
    private void onBatch() throws IOException {
        if (--batchesUntilYield == 0 && !world.faults.equals(FaultProfile.NONE)) {
            for (int events = random.nextInt(CONCURRENT_EVENTS_MAX); events > 0; events--) {
                world.environment.next();
            }
        }
        if (replica.hasStopped()) {
            throw new IOException("the member has stopped");
        }
    }
}
