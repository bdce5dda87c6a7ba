package io.millrace.raft.sim;

import io.millrace.raft.model.Payload;
import io.millrace.raft.sim.model.Batches;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Simulated clients that append unique values and read them. They use any member that considers itself the leader, and
 * there may be several.
 */
final class Clients {
    /** On average, the clients go idle after this many rounds, so that groups can quiesce. */
    private static final int ROUNDS_PER_IDLE_PERIOD = 60;

    private static final long IDLE_MICROS_MAX = 8_000_000;

    private final World world;
    private final SplittableRandom random;

    /** Whether all entries have the same size, so that new frames line up with the remains of a torn write. */
    private final boolean uniformSize;

    private boolean stopped;

    Clients(World world, SplittableRandom random) {
        this.world = world;
        this.random = random;
        this.uniformSize = random.nextInt(3) == 0;
    }

    void start() {
        long idleMicros = random.nextInt(ROUNDS_PER_IDLE_PERIOD) == 0 ? random.nextLong(IDLE_MICROS_MAX) : 0;
        world.timeline.after(idleMicros + 1 + random.nextLong(2 * world.scenario.proposeEveryMicros()), () -> {
            if (!stopped) {
                for (int i = random.nextInt(8) == 0 ? random.nextInt(30) : random.nextInt(3); i >= 0; i--) {
                    produce();
                }
                if (random.nextInt(3) == 0) {
                    fetch();
                }
                if (random.nextInt(2) == 0) {
                    readEnd();
                }
                start();
            }
        });
    }

    void stop() {
        stopped = true;
    }

    /** Appends one batch. Does nothing if no member considers itself the leader. */
    void produce() {
        RunningReplica leader = randomLeader();
        if (leader != null) {
            int records = uniformSize ? 1 : 1 + random.nextInt(3);
            int paddingBytes = uniformSize ? 0 : random.nextInt(32);
            long first = world.history.append(records);
            Payload batch = world.behavior.compacts()
                    ? Batches.keyed(first, records, random)
                    : Batches.of(first, records, paddingBytes);
            leader.partition().produce(new SimulatedPartition.Produce(first, records, batch));
        }
    }

    private void fetch() {
        RunningReplica leader = randomLeader();
        if (leader != null && !world.behavior.compacts()) { // CompactionChecks reads a compacted partition.
            leader.partition().fetch();
        }
    }

    /** Reads the end offset on any member, preferring leaders. */
    private void readEnd() {
        RunningReplica leader = random.nextBoolean() ? randomLeader() : null;
        if (leader != null) {
            leader.partition().readEnd();
            return;
        }
        List<RunningReplica> running = world.members.values().stream()
                .map(SimulatedMember::replica)
                .filter(Objects::nonNull)
                .toList();
        if (!running.isEmpty()) {
            running.get(random.nextInt(running.size())).partition().readEnd();
        }
    }

    private @Nullable RunningReplica randomLeader() {
        List<RunningReplica> leaders = new ArrayList<>();
        for (SimulatedMember member : world.members.values()) {
            RunningReplica replica = member.replica();
            if (replica != null && replica.partition().isServing()) {
                leaders.add(replica);
            }
        }
        return leaders.isEmpty() ? null : leaders.get(random.nextInt(leaders.size()));
    }
}
