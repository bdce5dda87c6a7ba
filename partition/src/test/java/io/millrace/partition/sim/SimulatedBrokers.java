package io.millrace.partition.sim;

import com.google.errorprone.annotations.FormatMethod;
import io.millrace.partition.raft.NodeId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Brokers on which several Raft groups have members, in one thread on virtual time, among faults that befall a whole broker each. What
 * runs there besides, and decides where there are members, is somebody else's {@link Software}. One seed decides everything.
 *
 * @param <P> the processes
 */
public final class SimulatedBrokers<P extends SimulatedBrokers.Software> {
    /** What runs on a broker, from a start to the next crash. Nothing of it is left then. */
    public interface Software {
        /** Some time has passed. */
        void tick();
    }

    private static final long EVENTS_A_MILLI_MAX = 100;

    private final long seed;
    private final Faults faults;
    private final Set<Property> unchecked;
    private final SplittableRandom random;
    private final Site site;
    private final TreeMap<NodeId, Broker<P>> brokers = new TreeMap<>();
    private final List<SimulatedGroup> groups = new ArrayList<>();
    private final IntFunction<P> processes;
    private final BrokerChaos chaos;
    private boolean healed;

    /** @param processes makes a new one for each start of a broker, from 1 to {@code count} */
    public SimulatedBrokers(long seed, int count, IntFunction<P> processes) {
        this.seed = seed;
        this.random = new SplittableRandom(seed);
        this.faults = Faults.OF_BROKERS.get(random.nextInt(Faults.OF_BROKERS.size()));
        this.unchecked = Set.of();
        this.processes = processes;
        this.site = new Site(random.split(), faults.network());
        for (int i = 1; i <= count; i++) {
            NodeId id = new NodeId(i);
            brokers.put(id, new Broker<>(id, site, this, random.split()));
        }
        this.chaos = new BrokerChaos(this, site, faults, random.split());
    }

    /** All brokers start, and what can go wrong does from now on. */
    public void start() {
        brokers.values().forEach(Broker::start);
        chaos.start();
    }

    /** Whether disks are lost: then a partition that is to survive needs three replicas at any time. */
    public boolean losesDisks() {
        return faults.strikes().containsKey(Fault.LOST_DISK);
    }

    /** A group that is founded now. Its members start when a process says so. */
    public SimulatedGroup found(String name, Collection<Integer> founders, Supplier<StateMachine> stateMachines) {
        long requestEveryMicros = 50_000L << random.nextInt(4);
        World world = new World(
                name,
                site,
                brokers,
                nodes(founders),
                Scenario.ofSeed(random.nextLong(), 3).onBrokers(healed ? Faults.NONE : faults, requestEveryMicros),
                Conduct.CORRECT,
                unchecked,
                stateMachines,
                random.split());
        SimulatedGroup group = new SimulatedGroup(world, brokers, random.split());
        groups.add(group);
        return group;
    }

    static NavigableSet<NodeId> nodes(Collection<Integer> brokers) {
        return brokers.stream().map(NodeId::new).collect(Collectors.toCollection(TreeSet::new));
    }

    // ---------------------------------------------------------------------------------------------- for processes

    /** The process on that broker; null while it is down. */
    public @Nullable P process(int broker) {
        return broker(broker).process();
    }

    private Broker<P> broker(int id) {
        return Objects.requireNonNull(brokers.get(new NodeId(id)));
    }

    /** By the clock of that broker. */
    public long nowMillis(int broker) {
        return broker(broker).clock.nowMillis();
    }

    /** When a broker started last: the later, the younger its process. */
    public long startedMicros(int broker) {
        return broker(broker).startedMicros();
    }

    /** How many disks that broker has lost. */
    public int disksLost(int broker) {
        return broker(broker).disksLost();
    }

    /** Whether these two could speak to each other at this moment. */
    public boolean canReach(int from, int to) {
        return from == to
                || (broker(to).isResponsive()
                        && !site.network.isCut(new NodeId(from), new NodeId(to))
                        && !site.network.isCut(new NodeId(to), new NodeId(from)));
    }

    /** For what runs on no broker, such as clients: by the time of the world. */
    public void after(long micros, Runnable what) {
        site.timeline.after(micros, what);
    }

    /** Arrives late or never, at whatever process is there then. */
    public void send(int from, int to, Consumer<P> message) {
        if (from == to) {
            site.timeline.after(1 + random.nextLong(1_000), () -> deliver(to, message));
        } else {
            site.network.sendOnce(new NodeId(from), new NodeId(to), () -> deliver(to, message));
        }
    }

    private void deliver(int to, Consumer<P> message) {
        Broker<P> receiver = broker(to);
        P process = receiver.process();
        if (process != null && receiver.isResponsive()) {
            message.accept(process);
        } else if (process != null) {
            site.timeline.after(100_000, () -> deliver(to, message));
        }
    }

    // --------------------------------------------------------------------------------------------------------- running

    /** Lets so many things happen. */
    public void run(long events) {
        telling(() -> {
            for (long i = 0; i < events; i++) {
                site.next();
            }
        });
    }

    /** Lets things happen until something holds, which must be so within that time. */
    public void runUntil(Supplier<String> what, long millisMax, BooleanSupplier holds) {
        telling(() ->
                site.runUntil(what, site.timeline.nowMillis() + millisMax, millisMax * EVENTS_A_MILLI_MAX, holds));
    }

    private void telling(Runnable action) {
        site.telling("seed " + seed + ": " + brokers.size() + " brokers, " + faults.name(), action);
    }

    /** Fails the run if something does not hold that must. */
    @FormatMethod
    public void check(boolean holds, Property property, String otherwise, Object... arguments) {
        if (!holds) {
            throw new SimulationFailure(property, String.format(otherwise, arguments));
        }
    }

    /** Notes what happened, for people. */
    public void note(String what) {
        site.note(what);
    }

    /** No faults any more: all brokers run, all links and disks work, and clients want nothing unasked. */
    public void heal() {
        telling(() -> {
            healed = true;
            chaos.stop();
            site.trace.world("healed");
            site.network.heal(Faults.NONE.network());
            groups.forEach(SimulatedGroup::heal);
            brokers.values().forEach(broker -> {
                broker.resume();
                broker.start();
            });
        });
    }

    /** How often something went wrong, and what came of it. */
    public String faults() {
        return site.counts.toMap().toString();
    }

    public long eventCount() {
        return site.timeline.happened();
    }

    public long virtualMicros() {
        return site.timeline.nowMicros();
    }

    public long acknowledgedCount() {
        return site.groups.stream()
                .mapToLong(group -> group.history.acknowledgedCount())
                .sum();
    }

    public long traceHash() {
        return site.trace.hash();
    }

    // -------------------------------------------------------------------------------- for brokers and their chaos

    P processOn(int broker) {
        return processes.apply(broker);
    }

    /** Most are back soon; some are away for so long that they are given up. */
    long downMicros(SplittableRandom of) {
        long[] max = {500_000, 3_000_000, 3_000_000, 30_000_000};
        return 1_000 + of.nextLong(healed ? 100_000 : max[of.nextInt(max.length)]);
    }

    List<Broker<P>> all() {
        return new ArrayList<>(brokers.values());
    }

    List<Member> membersOn(NodeId broker) {
        return site.groups.stream()
                .map(group -> Objects.requireNonNull(group.members.get(broker)))
                .toList();
    }

    /** Those that are not over. */
    List<World> worlds() {
        return groups.stream()
                .filter(group -> !group.isOver())
                .map(SimulatedGroup::world)
                .toList();
    }
}
