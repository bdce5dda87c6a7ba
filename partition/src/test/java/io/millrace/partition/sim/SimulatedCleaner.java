package io.millrace.partition.sim;

import io.millrace.partition.producer.AbortedTransactions;
import io.millrace.partition.raft.log.EntriesUnavailableException;
import io.millrace.partition.raft.log.LogCorruptedException;
import io.millrace.partition.raft.log.SegmentedLog;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.compaction.CleaningPlan;
import io.millrace.partition.replica.compaction.LogCleaner;
import java.io.IOException;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * The cleaner thread for one run of a member. At random times it runs the production {@link LogCleaner} with a tiny key
 * table, requests the prefix truncation, and has the log checked.
 */
final class SimulatedCleaner implements LogCleaner.Control {
    private static final int CONCURRENT_EVENTS_MAX = 300;

    private final Shell shell;
    private final World world;
    private final SegmentedLog log;
    private final SplittableRandom random;
    private final CompactionPolicy policy;
    private final long intervalMicrosMax;

    /** The number of batches after which the current round lets other events run. */
    private int batchesUntilYield;

    SimulatedCleaner(Shell shell, World world, SegmentedLog log, SplittableRandom random) {
        this.shell = shell;
        this.world = world;
        this.log = log;
        this.random = random;
        this.policy = new CompactionPolicy(random.nextBoolean() ? 0 : 500, 0, Long.MAX_VALUE, random.nextInt(2) / 2.0);
        this.intervalMicrosMax = 100_000L << random.nextInt(5);
    }

    void start() {
        run(this::check);
        schedule();
    }

    private void schedule() {
        world.timeline.after(1 + random.nextLong(intervalMicrosMax), () -> {
            if (shell.isRunning()) {
                run(this::clean);
            }
            if (!shell.hasStopped()) {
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
            if (!shell.hasStopped()) {
                shell.readFailed(e);
            }
        } catch (IOException e) {
            world.counts.count(Fault.CLEANING_ABANDONED);
            if (!shell.hasStopped() && shell.member.disk.storage().isHalted()) {
                shell.failed(e);
            }
        }
    }

    private void clean() throws IOException {
        long stableIndex = world.behavior.cleanUpTo(shell.stableIndex(), shell.lastIndex());
        long logStartOffset = world.compaction.logStartOffset();
        log.compacted().deleteIfBelow(logStartOffset);
        Optional<CleaningPlan> plan = CleaningPlan.of(
                log, policy, stableIndex, logStartOffset, Long.MAX_VALUE, AbortedTransactions.NONE, nowMillis());
        if (plan.isPresent()) {
            batchesUntilYield = random.nextInt(4) == 0 ? 1 + random.nextInt(20) : -1;
            if (world.behavior.truncatesBeforeCleaning()) {
                shell.truncatePrefix(plan.get().lastIndex());
            }
            int keysMax = random.nextBoolean() ? 1 + random.nextInt(4) : 1_000;
            if (LogCleaner.clean(log, plan.get(), keysMax, this).isPresent()) {
                world.counts.count(Fault.LOG_CLEANED);
            }
        }
        if (!shell.hasStopped()) {
            check();
            CleaningPlan.lastReplacedIndex(log, stableIndex).ifPresent(this::truncateIfApplied);
        }
    }

    private void truncateIfApplied(long index) {
        shell.truncatePrefix(Math.min(index, shell.partition().appliedIndex()));
    }

    /** Deletes a random prefix of the records, as retention and DeleteRecords do. */
    void deleteRecords() {
        long index = Math.min(shell.stableIndex(), shell.partition().appliedIndex());
        if (index > 0 && world.compaction.deleteUpTo(index, random)) {
            shell.truncatePrefix(index);
        }
    }

    /** Checks what a consumer of this replica would read. */
    void checkNow() {
        run(this::check);
    }

    private void check() throws IOException {
        world.compaction.checkReplica(shell.id(), log, shell.stableIndex());
    }

    /** Simulates concurrency by running other events, such as a crash or a snapshot, in the middle of a round. */
    @Override
    public void onProgress(int bytes) throws IOException {
        if (--batchesUntilYield == 0 && !world.faults.equals(FaultProfile.NONE)) {
            for (int events = random.nextInt(CONCURRENT_EVENTS_MAX); events > 0; events--) {
                world.environment.next();
            }
        }
        if (shell.hasStopped()) {
            throw new IOException("the member has stopped");
        }
    }

    @Override
    public long nowMillis() {
        return world.timeline.nowMillis();
    }
}
