package io.millrace.raft.sim;

import io.millrace.raft.model.NodeId;
import io.millrace.raft.sim.environment.Trace;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * A simulated broker: a machine and a process that host members of several groups. They all crash, pause and lose their
 * disk together.
 */
final class Broker<P extends SimulatedBrokers.BrokerProcess> extends Machine {
    private static final long TICK_MICROS_MAX = 100_000;

    final NodeId id;
    private final Environment environment;
    private final SimulatedBrokers<P> cluster;
    private final SplittableRandom random;
    /** The members that the process has started and not deleted. */
    private final Set<SimulatedMember> members = new LinkedHashSet<>();

    private @Nullable P process;
    private boolean paused;
    private boolean staysDown;
    private int startCount;
    private long startedMicros;
    private int disksLost;

    Broker(NodeId id, Environment environment, SimulatedBrokers<P> cluster, SplittableRandom random) {
        super(environment, random.split());
        this.id = id;
        this.environment = environment;
        this.cluster = cluster;
        this.random = random;
    }

    /** Returns the running process, which may be paused, or null if the broker is down. */
    @Nullable P process() {
        return process;
    }

    long startedMicros() {
        return startedMicros;
    }

    int disksLost() {
        return disksLost;
    }

    boolean isResponsive() {
        return process != null && !paused;
    }

    void start() {
        if (process == null && !staysDown) {
            startedMicros = environment.timeline.nowMicros();
            environment.trace.setStatus(id, Trace.Status.UP);
            environment.note("broker " + id + " starts");
            startCount++;
            P started = cluster.processOn(id.value());
            process = started;
            tickLater(startCount);
        }
    }

    /** Prevents or allows restarts. */
    void setStaysDown(boolean staysDown) {
        this.staysDown = staysDown;
    }

    private void tickLater(int run) {
        environment.timeline.after(1_000 + random.nextLong(TICK_MICROS_MAX), () -> {
            P running = process;
            if (running != null && run == startCount) {
                if (!paused) {
                    running.tick();
                }
                tickLater(run);
            }
        });
    }

    void run(SimulatedMember member) {
        members.add(member);
        member.start();
    }

    void delete(SimulatedMember member) {
        members.remove(member);
        member.delete();
    }

    boolean runs(SimulatedMember member) {
        return members.contains(member);
    }

    @Override
    void onClosed(SimulatedMember member) {
        members.remove(member);
    }

    @Override
    boolean mayStart(SimulatedMember member) {
        return !paused && members.contains(member);
    }

    @Override
    void crash(SimulatedMember member, boolean powerLoss) {
        crashProcess(powerLoss);
    }

    @Override
    void crashProcess(boolean powerLoss) {
        if (process == null) {
            return;
        }
        process = null;
        paused = false;
        environment.trace.setStatus(id, Trace.Status.DOWN);
        environment.note("broker " + id + (powerLoss ? " loses power" : " is killed"));
        members.clear();
        stopProcess(powerLoss);
        clock.setFrozen(false);
        environment.timeline.after(cluster.downMicros(random), this::start);
    }

    /** Crashes the broker and wipes its disk. */
    void loseDisk() {
        crashProcess(true);
        disk.wipe();
        disksLost++;
        environment.note("broker " + id + " loses its disk");
        cluster.membersOn(id).forEach(SimulatedMember::loseWholeDisk);
    }

    void pause(long micros, boolean freezeClock) {
        if (isResponsive()) {
            paused = true;
            int run = startCount;
            environment.trace.setStatus(id, Trace.Status.PAUSED);
            environment.note("broker " + id + " pauses for " + micros / 1_000 + " ms");
            clock.setFrozen(freezeClock);
            running().forEach(replica -> replica.pause(micros, freezeClock));
            environment.timeline.after(micros, () -> {
                if (run == startCount) {
                    resume();
                }
            });
        }
    }

    void resume() {
        if (paused) {
            paused = false;
            environment.trace.setStatus(id, Trace.Status.UP);
            clock.setFrozen(false);
            members.forEach(SimulatedMember::start);
            running().forEach(RunningReplica::resume);
        }
    }

    private List<RunningReplica> running() {
        return members.stream()
                .map(SimulatedMember::replica)
                .filter(Objects::nonNull)
                .toList();
    }
}
