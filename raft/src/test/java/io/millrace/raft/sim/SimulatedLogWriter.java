package io.millrace.raft.sim;

import io.millrace.raft.log.IncomingCompactedLog;
import io.millrace.raft.message.Input;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.environment.SimulatedDisk;
import io.millrace.raft.sim.environment.Timeline;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SplittableRandom;

/**
 * The simulated log writer thread for one run of a member. It applies truncations and appends in order, writes
 * everything that is queued, fsyncs once (group commit), and reports the result. It stops at the first failure.
 */
final class SimulatedLogWriter {
    /** A listener for the writer's results. */
    interface Listener {
        void durable(Input.Durable durable);

        void prefixTruncated(LogPosition start);

        void chunkStored(IncomingCompactedLog.Received received);

        void failed(Exception failure);

        /** Triggers a power failure at this point. */
        void powerFails();
    }

    private interface DiskOperation {
        void run() throws IOException;
    }

    /**
     * A queued disk operation.
     *
     * @param truncates whether it removes existing entries
     * @param durable the report to send after the sync; empty for a prefix truncation
     */
    private record Work(DiskOperation operation, boolean truncates, Optional<Input.Durable> durable) {}

    private final World world;
    private final Timeline timeline;
    private final SplittableRandom random;
    private final SimulatedDisk disk;
    private final ShellBehavior behavior;
    private final Listener listener;

    private final ArrayDeque<Work> waiting = new ArrayDeque<>();
    private final IncomingCompactedLog incoming = new IncomingCompactedLog();
    private boolean working;
    private boolean stopped;
    /** Whether an entry was written that must be flushed before it is reported. */
    private boolean mustFlush;

    private boolean flushScheduled;
    private long syncMicrosMax = 4_000;
    private long lastReportMicros;

    SimulatedLogWriter(World world, SplittableRandom random, SimulatedDisk disk, Listener listener) {
        this.world = world;
        this.timeline = world.timeline;
        this.random = random;
        this.disk = disk;
        this.behavior = world.behavior;
        this.listener = listener;
    }

    /**
     * Queues an append, optionally preceded by a truncation.
     *
     * @param append never empty, because a member truncates only in order to append
     */
    void write(OptionalLong truncateFrom, List<Entry> append, long logEpoch) {
        OptionalLong truncation = behavior.truncation(truncateFrom);
        add(
                () -> {
                    incoming.discard();
                    if (truncation.isPresent()) {
                        disk.truncateFrom(truncation.getAsLong());
                    }
                    disk.append(append);
                    mustFlush |= append.stream().anyMatch(entry -> entry.type() != EntryType.DATA);
                },
                truncation.isPresent(),
                Optional.of(new Input.Durable(
                        logEpoch, append.get(append.size() - 1).position())));
    }

    void reset(Snapshot snapshot, long logEpoch) {
        add(() -> disk.reset(snapshot), true, Optional.of(new Input.Durable(logEpoch, snapshot.position())));
    }

    void storeChunk(SnapshotChunk chunk) {
        add(
                () -> {
                    IncomingCompactedLog.Received received =
                            incoming.add(disk.log().compacted(), chunk);
                    report(() -> listener.chunkStored(received));
                },
                false,
                Optional.empty());
    }

    void truncatePrefix(Snapshot snapshot) {
        add(
                () -> {
                    disk.truncatePrefix(snapshot);
                    LogPosition start = disk.start();
                    report(() -> listener.prefixTruncated(start));
                },
                false,
                Optional.empty());
    }

    private void add(DiskOperation operation, boolean truncates, Optional<Input.Durable> durable) {
        waiting.add(new Work(operation, truncates, durable));
        if (behavior.reportsBeforeSync()) {
            durable.ifPresent(listener::durable);
        }
        if (!working) {
            work();
        }
    }

    private void work() {
        working = true;
        timeline.after(random.nextLong(500), () -> {
            if (stopped) {
                return;
            }
            List<Work> batch = List.copyOf(waiting);
            waiting.clear();
            for (Work work : batch) {
                if (!stopped) {
                    perform(work.operation());
                }
            }
            if (batch.stream().anyMatch(Work::truncates) && !stopped && world.mayLosePowerAfterTruncation(random)) {
                listener.powerFails(); // the truncation must survive, whatever was written after it
            }
            sync(batch.stream().flatMap(work -> work.durable().stream()).toList());
        });
    }

    private void sync(List<Input.Durable> written) {
        timeline.after(100 + random.nextLong(syncMicrosMax), () -> {
            if (stopped) {
                return;
            }
            if (behavior.flushDelayMicros() > 0 && !mustFlush) {
                disk.acknowledgeUnflushed();
                scheduleFlush();
            } else if (behavior.syncs()) {
                perform(disk::sync);
                mustFlush = false;
            }
            if (stopped) {
                return;
            }
            if (!written.isEmpty()) {
                Input.Durable last = written.get(written.size() - 1);
                report(() -> listener.durable(last));
            }
            working = false;
            if (!waiting.isEmpty()) {
                work();
            }
        });
    }

    private void scheduleFlush() {
        if (!flushScheduled) {
            flushScheduled = true;
            timeline.after(behavior.flushDelayMicros(), () -> {
                flushScheduled = false;
                if (!stopped) {
                    perform(disk::sync);
                }
            });
        }
    }

    private void perform(DiskOperation operation) {
        try {
            operation.run();
        } catch (IOException e) {
            listener.failed(e);
        }
    }

    /** Sends a report to the actor. Reports may be delayed but are never reordered. */
    private void report(Runnable message) {
        long delayMicrosMax = world.stalls(random) ? FaultProfile.STALL_MICROS : 200;
        lastReportMicros = Math.max(lastReportMicros, timeline.nowMicros() + random.nextLong(delayMicrosMax));
        timeline.at(lastReportMicros, message);
    }

    void setSyncMicrosMax(long micros) {
        syncMicrosMax = micros;
    }

    void stop() {
        stopped = true;
    }
}
