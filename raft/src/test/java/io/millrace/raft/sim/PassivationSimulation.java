package io.millrace.raft.sim;

import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.raft.sim.model.SimulationFailure;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** A simulation of a group that is idle most of the time, and whose members passivate and wake under faults. */
public final class PassivationSimulation {
    private static final long FAULTS_MILLIS = 40_000;
    private static final long RECOVERY_MILLIS = 20_000;
    private static final long EVENTS_MAX = 500_000;

    private static final FaultProfile FAULTS = new FaultProfile(
            "idle",
            new FaultProfile.Network(0.01, 0.02, 0.01, 10_000, 1_000_000, false),
            0.001,
            0.01,
            1_000_000,
            Map.of(
                    Fault.NETWORK_HEALED,
                    8,
                    Fault.NETWORK_PARTITION,
                    6,
                    Fault.ONE_WAY_PARTITION,
                    1,
                    Fault.PAUSE,
                    1,
                    Fault.POWER_FAILURE,
                    2,
                    Fault.POWER_FAILURE_IN_DISK_OPERATION,
                    1,
                    Fault.FSYNC_ERROR,
                    1,
                    Fault.LOST_DISK,
                    1,
                    Fault.TRANSFER_REQUESTED,
                    1,
                    Fault.PREFIX_TRUNCATION_REQUESTED,
                    1));

    private final SplittableRandom random;
    private final World world;
    private final Clients clients;
    private final Chaos chaos;
    private final List<SimulatedMember> members;

    PassivationSimulation(long seed) {
        Scenario base = Scenario.ofSeed(seed);
        var scenario = new Scenario(
                seed,
                base.size(),
                0,
                FAULTS,
                base.settings().withQuiesceAfterMillis(100),
                base.log(),
                base.cacheBytesMax(),
                base.proposeEveryMicros());
        this.random = new SplittableRandom(seed);
        this.world =
                World.singleGroup(scenario, ModelBehavior.CORRECT, Set.of(), HashingStateMachine::new, random.split());
        this.clients = new Clients(world, random.split());
        this.chaos = new Chaos(world, random.split());
        this.members = List.copyOf(world.members.values());
        members.forEach(member -> member.proxy = new SimulatedProxy(member, world, random.split()));
    }

    /** Like {@link ViolationSearch#findViolation}. */
    public static @Nullable String findViolation(long likelySeed, long seeds) {
        for (long seed : ViolationSearch.seeds(likelySeed, seeds)) {
            try {
                new PassivationSimulation(seed).run();
            } catch (SimulationFailure e) {
                return e.property() + " in seed " + seed;
            }
        }
        return null;
    }

    void run() {
        world.environment.withFailureReport(world.scenario, () -> {
            members.forEach(SimulatedMember::start);
            chaos.start();
            act();
            runFor(FAULTS_MILLIS);
            heal();
            requireRest();
            requireWrite();
            requireRest();
            if (members.size() >= 3) {
                isolateTheAdvertisedMember();
            }
        });
    }

    long count(ToLongFunction<SimulatedProxy> counter) {
        return members.stream()
                .map(PassivationSimulation::proxyOf)
                .mapToLong(counter)
                .sum();
    }

    private static SimulatedProxy proxyOf(SimulatedMember member) {
        return Objects.requireNonNull(member.proxy);
    }

    private List<SimulatedMember> advertised() {
        return members.stream().filter(member -> proxyOf(member).isAdvertised()).toList();
    }

    /** Reads often, and sometimes writes, wakes a member for its cleanup, or crashes one that may be passive. */
    private void act() {
        if (chaos.hasStopped()) {
            return;
        }
        advertised().forEach(member -> proxyOf(member).readEnd());
        SimulatedMember any = members.get(random.nextInt(members.size()));
        int choice = random.nextInt(60);
        if (choice == 0) {
            any.crash(random.nextBoolean());
        } else if (choice <= 2) {
            (choice == 1 ? List.of(any) : advertised())
                    .forEach(member -> proxyOf(member).wakeSoon());
            random.longs(6, 0, 1_500_000).forEach(micros -> world.timeline.after(micros, clients::produce));
        }
        world.timeline.after(random.nextLong(200_000), this::act);
    }

    private void heal() {
        chaos.stop();
        world.faults = FaultProfile.NONE;
        world.network.heal(FaultProfile.Network.GOOD);
        world.environment.note("healed");
        for (SimulatedMember member : members) {
            if (member.machine.disk.isHalted()) {
                member.machine.crashProcess(true);
            }
            member.machine.disk.clearFaults();
            member.start();
        }
        runFor(FaultProfile.STALL_MICROS / 1_000);
    }

    /** Without any client, the logs must become equal, all members passive, and exactly one advertised. */
    private void requireRest() {
        runUntil(
                "a passive group",
                () -> members.stream().allMatch(SimulatedMember::isPassive)
                        && advertised().size() == 1
                        && members.stream()
                                        .map(member -> member.disk.syncedCount())
                                        .distinct()
                                        .count()
                                == 1);
        runFor(1_000);
        world.checks.check(
                advertised().size() == 1,
                Property.LIVENESS,
                "%s members are advertised",
                advertised().size());
    }

    private void requireWrite() {
        long before = world.history.acknowledgedCount();
        proxyOf(advertised().get(0)).wakeSoon();
        runUntil("a write", () -> {
            if (world.replicas().stream()
                    .noneMatch(replica -> replica.partition().hasPendingProposals())) {
                clients.produce();
            }
            return world.history.acknowledgedCount() > before;
        });
    }

    /** Another member must take over without waking. The isolated one must later catch up, also without a client. */
    private void isolateTheAdvertisedMember() {
        SimulatedMember isolated = advertised().get(0);
        long wakeUps = count(proxy -> proxy.wakeUps);
        for (SimulatedMember other : members) {
            world.network.cut(isolated.id, other.id);
            world.network.cut(other.id, isolated.id);
        }
        runUntil(
                "another advertised member",
                () -> advertised().size() == 1 && !advertised().contains(isolated));
        world.checks.check(
                count(proxy -> proxy.wakeUps) == wakeUps, Property.LIVENESS, "the loss of a broker woke the group");
        requireWrite();
        runUntil("a passive majority", () -> world.replicas().isEmpty());
        world.network.heal(FaultProfile.Network.GOOD);
        requireRest();
    }

    private void runFor(long millis) {
        long endMillis = world.timeline.nowMillis() + millis;
        world.environment.runUntil(
                () -> "the time to pass", Long.MAX_VALUE, EVENTS_MAX, () -> world.timeline.nowMillis() >= endMillis);
    }

    private void runUntil(String what, BooleanSupplier condition) {
        world.environment.runUntil(() -> what, world.timeline.nowMillis() + RECOVERY_MILLIS, EVENTS_MAX, condition);
    }
}
