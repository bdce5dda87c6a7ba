package io.millrace.raft.sim;

import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;

/** Injects faults into the members of one group. */
final class Chaos extends FaultInjector {
    private final World world;

    Chaos(World world, SplittableRandom random) {
        super(world.environment, world.faults, world.members.keySet(), random);
        this.world = world;
    }

    @Override
    boolean inject(Fault fault) {
        return switch (fault) {
            case NETWORK_HEALED -> healNetwork();
            case NETWORK_PARTITION -> partitionNetwork();
            case ONE_WAY_PARTITION -> partitionOneWay();
            case PAUSE -> pause(false);
            case SUSPENSION -> pause(true);
            case KILL -> crash(false);
            case POWER_FAILURE -> crash(true);
            case POWER_FAILURE_OF_ALL -> crashAll();
            case POWER_FAILURE_IN_DISK_OPERATION ->
                onSomeDisk("power will fail during a disk operation", disk -> disk.haltAfter(random.nextInt(12)));
            case FSYNC_ERROR -> onSomeDisk("an fsync will fail", disk -> disk.failFlushAfter(random.nextInt(4)));
            case WRITE_ERROR -> onSomeDisk("a write will fail", disk -> disk.failWriteAfter(random.nextInt(8)));
            case DISK_FULL -> fillDisk();
            case BIT_FLIP -> flipBit();
            case SLOW_DISK -> slowDisks();
            case CLOCK_JUMP -> jumpClock();
            case CLOCK_RATE -> changeClockRate();
            case LOST_DISK -> loseDisk();
            case CHANGE_REQUESTED -> changeMembers();
            case TRANSFER_REQUESTED -> transferLeadership();
            case TARGET_SET -> setTarget();
            case PREFIX_TRUNCATION_REQUESTED -> truncatePrefix();
            case CAMPAIGN -> campaign();
            default -> throw new IllegalArgumentException(fault + " cannot be injected");
        };
    }

    private List<SimulatedMember> members() {
        return new ArrayList<>(world.members.values());
    }

    // Processes

    private boolean pause(boolean freezeClock) {
        boolean any = false;
        boolean leadersOnly = random.nextInt(3) == 0; // pause leaders long enough for the others to elect a new one
        for (RunningReplica replica : world.replicas()) {
            if (leadersOnly && replica.considersItselfLeader()) {
                replica.pause(1_000_000 + random.nextLong(2_000_000), freezeClock);
                any = true;
            } else if (!leadersOnly && random.nextInt(3) == 0) {
                long micros = random.nextLong(random.nextBoolean() ? 200_000 : 3_000_000);
                replica.pause(micros, freezeClock);
                any = true;
            }
        }
        return any;
    }

    private boolean crash(boolean powerLoss) {
        List<RunningReplica> running = world.replicas();
        if (running.isEmpty()) {
            return false;
        }
        anyOf(running).member.crash(powerLoss);
        if (random.nextBoolean()) {
            campaign();
        }
        return true;
    }

    private boolean crashAll() {
        world.replicas().forEach(replica -> replica.member.crash(true));
        return true;
    }

    /** Makes several members campaign at about the same time, as if they had the same timeout. */
    private boolean campaign() {
        long micros = random.nextLong(1_200_000);
        for (RunningReplica replica : world.replicas()) {
            if (replica.core().membership().isVoter(replica.id()) && random.nextBoolean()) {
                world.timeline.after(micros + random.nextLong(5_000), () -> {
                    if (!hasStopped()) {
                        replica.tell(RaftCommand.Campaign.INSTANCE);
                    }
                });
            }
        }
        if (random.nextBoolean()) {
            SimulatedMember voter = anyOf(members());
            long whileVotesAreCounted =
                    micros + random.nextLong(2 * world.faults.network().delayMicros());
            world.timeline.after(whileVotesAreCounted, () -> {
                if (!hasStopped()) {
                    voter.crash(random.nextBoolean());
                }
            });
        }
        return true;
    }

    private boolean jumpClock() {
        SimulatedMember member = anyOf(members());
        long micros = random.nextLong(random.nextBoolean() ? 100_000 : 5_000_000);
        world.trace.fault(member.id, "the clock jumps by " + micros + " µs");
        member.clock.jump(micros);
        rearm(member);
        return true;
    }

    private boolean changeClockRate() {
        SimulatedMember member = anyOf(members());
        int perMille = 800 + random.nextInt(500);
        world.trace.fault(member.id, "the clock runs at " + perMille + " ‰");
        member.clock.runAt(perMille);
        rearm(member);
        return true;
    }

    private static void rearm(SimulatedMember member) {
        RunningReplica replica = member.replica();
        if (replica != null) {
            replica.onClockChanged();
        }
    }

    // Disks

    private interface DiskFault {
        void applyTo(SimulatedStorage disk);
    }

    private boolean onSomeDisk(String description, DiskFault fault) {
        SimulatedMember member = anyOf(members());
        world.trace.fault(member.id, description);
        fault.applyTo(member.disk.storage());
        if (random.nextBoolean()) {
            SimulatedMember other = anyOf(members());
            world.trace.fault(other.id, description + " in the redo log or the replica table");
            fault.applyTo(other.machine.disk.anySharedDirectory());
        }
        return true;
    }

    private boolean slowDisks() {
        for (RunningReplica replica : world.replicas()) {
            long micros = random.nextInt(3) == 0 ? 1_500_000 : 4_000;
            replica.setDiskLatencyMicrosMax(micros);
            world.trace.fault(replica.id(), "a sync takes up to " + micros + " µs");
        }
        return true;
    }

    private boolean fillDisk() {
        SimulatedMember member = anyOf(members());
        world.trace.fault(member.id, "the disk is nearly full");
        List<SimulatedStorage> directories = List.of(member.disk.storage(), member.machine.disk.anySharedDirectory());
        directories.forEach(disk -> disk.limitTo(disk.usedBytes() + random.nextInt(2_000)));
        world.timeline.after(
                random.nextLong(4_000_000), () -> directories.forEach(disk -> disk.limitTo(Long.MAX_VALUE)));
        return true;
    }

    /**
     * Flips a bit in a log. It requires a healthy majority of voters, or the group might never elect a leader again.
     * It is disabled in reassignment scenarios, because a leader cannot know of undetected corruption and may make the
     * affected member one of only two voters.
     */
    private boolean flipBit() {
        SimulatedMember member = anyOf(members());
        if (world.scenario.faults().equals(FaultProfile.REASSIGNMENTS)
                || !world.membershipChanges.mayLoseDataOf(member)) {
            return false;
        }
        if (!member.disk.flipBit(random)) {
            return false;
        }
        member.markCorrupted();
        world.trace.fault(member.id, "a bit flips on the disk");
        return true;
    }

    private boolean loseDisk() {
        SimulatedMember member = anyOf(members());
        if (!world.membershipChanges.mayLoseDataOf(member)) {
            return false;
        }
        member.loseDisk();
        return true;
    }

    // Membership

    private List<RunningReplica> leaders() {
        return world.replicas().stream()
                .filter(RunningReplica::considersItselfLeader)
                .toList();
    }

    private boolean transferLeadership() {
        List<RunningReplica> leaders = leaders();
        if (leaders.isEmpty()) {
            return false;
        }
        boolean yields = random.nextInt(4) == 0;
        if (yields) {
            anyOf(leaders).tell(RaftCommand.YieldLeadership.INSTANCE);
        } else {
            anyOf(leaders).transferLeadership(anyNode());
        }
        return true;
    }

    /**
     * Sets new target voters. Running members receive them at different times, and members that start later know them
     * immediately.
     */
    private boolean setTarget() {
        TreeSet<NodeId> target = new TreeSet<>();
        int size = 1 + random.nextInt(Math.min(4, world.members.size()));
        while (target.size() < size) {
            target.add(anyNode());
        }
        world.setTarget(target);
        world.replicas()
                .forEach(replica ->
                        world.timeline.after(random.nextLong(random.nextBoolean() ? 10_000 : 2_000_000), () -> {
                            if (target.equals(world.target())) {
                                replica.tell(new RaftCommand.SetTarget(target));
                            }
                        }));
        return true;
    }

    private boolean changeMembers() {
        List<RunningReplica> leaders = leaders();
        if (leaders.isEmpty()) {
            return false;
        }
        world.membershipChanges.requestRandomChange(anyOf(leaders));
        return true;
    }

    private boolean truncatePrefix() {
        List<RunningReplica> running = world.replicas();
        if (running.isEmpty()) {
            return false;
        }
        RunningReplica replica = anyOf(random.nextBoolean() || leaders().isEmpty() ? running : leaders());
        replica.cleaner().ifPresentOrElse(SimulatedCleaner::deleteRecords, replica.partition()::truncatePrefix);
        return true;
    }
}
