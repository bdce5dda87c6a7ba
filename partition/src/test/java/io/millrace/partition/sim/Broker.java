package io.millrace.partition.sim;

import io.millrace.partition.raft.NodeId;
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
final class Broker<P extends SimulatedBrokers.Software> extends Machine {
    private static final long TICK_MICROS_MAX = 100_000;

    final NodeId id;
    private final Site site;
    private final SimulatedBrokers<P> all;
    private final SplittableRandom random;
    /** The members that the process has started and not deleted. */
    private final Set<Member> members = new LinkedHashSet<>();

    private @Nullable P process;
    private boolean paused;
    private int lives;
    private long startedMicros;
    private int disksLost;

    Broker(NodeId id, Site site, SimulatedBrokers<P> all, SplittableRandom random) {
        super(site.timeline);
        this.id = id;
        this.site = site;
        this.all = all;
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
        if (process == null) {
            startedMicros = site.timeline.nowMicros();
            site.trace.lane(id, Trace.Lane.UP);
            site.note("broker " + id + " starts");
            lives++;
            P started = all.processOn(id.value());
            process = started;
            tickLater(lives);
        }
    }

    private void tickLater(int life) {
        site.timeline.after(1_000 + random.nextLong(TICK_MICROS_MAX), () -> {
            P running = process;
            if (running != null && life == lives) {
                if (!paused) {
                    running.tick();
                }
                tickLater(life);
            }
        });
    }

    void run(Member member) {
        members.add(member);
        member.start();
    }

    void delete(Member member) {
        members.remove(member);
        member.delete();
    }

    boolean runs(Member member) {
        return members.contains(member);
    }

    @Override
    boolean mayStart(Member member) {
        return !paused && members.contains(member);
    }

    @Override
    void crash(Member member, boolean power) {
        end(power);
    }

    @Override
    void powerLost() {
        end(true);
    }

    /** Crashes the process and schedules its restart. */
    void end(boolean power) {
        if (process == null) {
            return;
        }
        process = null;
        paused = false;
        site.trace.lane(id, Trace.Lane.DOWN);
        site.note("broker " + id + (power ? " loses power" : " is killed"));
        List<Member> running = List.copyOf(members);
        members.clear();
        running.forEach(member -> member.stop(power));
        clock.stand(false);
        site.timeline.after(all.downMicros(random), this::start);
    }

    /** Crashes the broker and wipes its disk. */
    void loseDisk() {
        end(true);
        disksLost++;
        site.note("broker " + id + " loses its disk");
        all.membersOn(id).forEach(Member::loseWholeDisk);
    }

    void pause(long micros, boolean clockToo) {
        if (isResponsive()) {
            paused = true;
            int life = lives;
            site.trace.lane(id, Trace.Lane.PAUSED);
            site.note("broker " + id + " pauses for " + micros / 1_000 + " ms");
            clock.stand(clockToo);
            running().forEach(shell -> shell.pause(micros, clockToo));
            site.timeline.after(micros, () -> {
                if (life == lives) {
                    resume();
                }
            });
        }
    }

    void resume() {
        if (paused) {
            paused = false;
            site.trace.lane(id, Trace.Lane.UP);
            clock.stand(false);
            members.forEach(Member::start);
            running().forEach(Shell::resume);
        }
    }

    private List<Shell> running() {
        return members.stream().map(Member::shell).filter(Objects::nonNull).toList();
    }
}
