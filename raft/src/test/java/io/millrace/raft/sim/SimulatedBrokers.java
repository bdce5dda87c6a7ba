package io.millrace.raft.sim;

import com.google.errorprone.annotations.FormatMethod;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.model.ObservableStateMachine;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.raft.sim.model.SimulationFailure;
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
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A simulation of brokers that host members of several Raft groups, with faults that affect whole brokers. It runs in
 * one thread on virtual time and is determined by a seed. The caller supplies the {@link BrokerProcess} that runs on each
 * broker and decides where members are placed.
 *
 * @param <P> the type of the broker processes
 */
public final class SimulatedBrokers<P extends SimulatedBrokers.BrokerProcess> {
    /** The process that runs on a broker. Its state is lost in a crash. */
    public interface BrokerProcess {
        /** Called periodically as time passes. */
        void tick();
    }

    private static final long EVENTS_PER_MILLI_MAX = 100;

    private final long seed;
    private final FaultProfile faults;
    private final Set<Property> unchecked;
    private final SplittableRandom random;
    private final Environment environment;
    private final TreeMap<NodeId, Broker<P>> brokers = new TreeMap<>();
    private final List<SimulatedGroup> groups = new ArrayList<>();
    private final IntFunction<P> processes;
    private final BrokerChaos chaos;
    private boolean healed;

    /**
     * Creates brokers with the ids 1 to {@code count}.
     *
     * @param processes creates a new process for each start of a broker
     */
    public SimulatedBrokers(long seed, int count, IntFunction<P> processes) {
        this.seed = seed;
        this.random = new SplittableRandom(seed);
        this.faults = FaultProfile.BROKER_PROFILES.get(random.nextInt(FaultProfile.BROKER_PROFILES.size()));
        this.unchecked = Set.of();
        this.processes = processes;
        this.environment = new Environment(random.split(), faults.network());
        for (int i = 1; i <= count; i++) {
            NodeId id = new NodeId(i);
            brokers.put(id, new Broker<>(id, environment, this, random.split()));
        }
        this.chaos = new BrokerChaos(this, environment, faults, random.split());
    }

    /** Starts all brokers and the fault injection. */
    public void start() {
        brokers.values().forEach(Broker::start);
        chaos.start();
    }

    /** Returns whether this simulation loses disks. A partition then needs three replicas at all times to survive. */
    public boolean losesDisks() {
        return faults.faultWeights().containsKey(Fault.LOST_DISK);
    }

    /** Bootstraps a new group. Each member starts when its broker's process runs it. */
    public SimulatedGroup bootstrap(
            String name, Collection<Integer> voters, Supplier<ObservableStateMachine> stateMachines) {
        return bootstrap(name, voters, stateMachines, UnaryOperator.identity());
    }

    /** @param adjust changes the random parameters of the group */
    public SimulatedGroup bootstrap(
            String name,
            Collection<Integer> voters,
            Supplier<ObservableStateMachine> stateMachines,
            UnaryOperator<Scenario> adjust) {
        long requestEveryMicros = 50_000L << random.nextInt(4);
        World world = new World(
                name,
                environment,
                brokers,
                nodes(voters),
                adjust.apply(Scenario.ofSeed(random.nextLong(), 3))
                        .onBrokers(healed ? FaultProfile.NONE : faults, requestEveryMicros),
                ModelBehavior.CORRECT,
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

    // Methods for processes

    /** Returns the process on the broker, or null while the broker is down. */
    public @Nullable P process(int broker) {
        return broker(broker).process();
    }

    private Broker<P> broker(int id) {
        return Objects.requireNonNull(brokers.get(new NodeId(id)));
    }

    /** Returns the time on the broker's clock. */
    public long nowMillis(int broker) {
        return broker(broker).clock.nowMillis();
    }

    /** Returns the simulation time of the broker's latest start. */
    public long startedMicros(int broker) {
        return broker(broker).startedMicros();
    }

    /** Returns how many disks the broker has lost. */
    public int disksLost(int broker) {
        return broker(broker).disksLost();
    }

    /** Returns whether the broker is running and not paused. */
    public boolean isResponsive(int broker) {
        return broker(broker).isResponsive();
    }

    /** Returns whether the two brokers can currently communicate. */
    public boolean canReach(int from, int to) {
        return from == to
                || (broker(to).isResponsive()
                        && !environment.network.isCut(new NodeId(from), new NodeId(to))
                        && !environment.network.isCut(new NodeId(to), new NodeId(from)));
    }

    /** Schedules an action in simulation time, for components that run on no broker, such as clients. */
    public void after(long micros, Runnable what) {
        environment.timeline.after(micros, what);
    }

    /**
     * Sends a message that may be delayed or lost. It is delivered to the process that runs on the target when it
     * arrives.
     */
    public void send(int from, int to, Consumer<P> message) {
        if (from == to) {
            environment.timeline.after(1 + random.nextLong(1_000), () -> deliver(to, message));
        } else {
            environment.network.sendOnce(new NodeId(from), new NodeId(to), () -> deliver(to, message));
        }
    }

    /** Sends a message that may be delayed or lost, but keeps its order. It also arrives at a paused broker. */
    public void transmit(int from, int to, Runnable arrival) {
        environment.network.sendOnce(new NodeId(from), new NodeId(to), arrival);
    }

    private void deliver(int to, Consumer<P> message) {
        Broker<P> receiver = broker(to);
        P process = receiver.process();
        if (process != null && receiver.isResponsive()) {
            message.accept(process);
        } else if (process != null) {
            environment.timeline.after(100_000, () -> deliver(to, message));
        }
    }

    // Faults that last until the next call of heal()

    public void powerOff(int broker) {
        broker(broker).setStaysDown(true);
        broker(broker).crashProcess(true);
    }

    public void isolate(int broker) {
        note("broker " + broker + " is isolated");
        for (NodeId other : brokers.keySet()) {
            environment.network.cut(new NodeId(broker), other);
            environment.network.cut(other, new NodeId(broker));
        }
    }

    // Running

    /** Runs the given number of events. */
    public void run(long events) {
        withFailureReport(() -> {
            for (long i = 0; i < events; i++) {
                environment.next();
            }
        });
    }

    /** Runs until the condition holds, and fails if that takes longer than {@code millisMax}. */
    public void runUntil(Supplier<String> what, long millisMax, BooleanSupplier condition) {
        withFailureReport(() -> environment.runUntil(
                what, environment.timeline.nowMillis() + millisMax, millisMax * EVENTS_PER_MILLI_MAX, condition));
    }

    /** Runs the action, and adds the seed and the latest events to any failure. */
    public void withFailureReport(Runnable action) {
        environment.withFailureReport("seed " + seed + ": " + brokers.size() + " brokers, " + faults.name(), action);
    }

    /** Fails the simulation if the condition is false. */
    @FormatMethod
    public void check(boolean condition, Property property, String messageFormat, Object... arguments) {
        if (!condition) {
            throw new SimulationFailure(property, String.format(messageFormat, arguments));
        }
    }

    /** Adds a note to the failure report. */
    public void note(String what) {
        environment.note(what);
    }

    /** Stops all faults and client traffic. All brokers run, and the network and all disks work. */
    public void heal() {
        withFailureReport(() -> {
            healed = true;
            chaos.stop();
            environment.trace.global("healed");
            environment.network.heal(FaultProfile.NONE.network());
            groups.forEach(SimulatedGroup::heal);
            brokers.values().forEach(broker -> {
                broker.setStaysDown(false);
                broker.resume();
                broker.start();
            });
        });
    }

    public long eventCount() {
        return environment.timeline.eventCount();
    }

    public long virtualMicros() {
        return environment.timeline.nowMicros();
    }

    public long acknowledgedCount() {
        return environment.groups.stream()
                .mapToLong(group -> group.history.acknowledgedCount())
                .sum();
    }

    public long traceHash() {
        return environment.trace.hash();
    }

    // Methods for Broker and BrokerChaos

    P processOn(int broker) {
        return processes.apply(broker);
    }

    /** Returns a random downtime. Most brokers return soon, but some stay down long enough to be considered lost. */
    long downMicros(SplittableRandom source) {
        long[] max = {500_000, 3_000_000, 3_000_000, 30_000_000};
        return 1_000 + source.nextLong(healed ? 100_000 : max[source.nextInt(max.length)]);
    }

    List<Broker<P>> all() {
        return new ArrayList<>(brokers.values());
    }

    List<SimulatedMember> membersOn(NodeId broker) {
        return environment.groups.stream()
                .map(group -> Objects.requireNonNull(group.members.get(broker)))
                .toList();
    }

    /** Returns the groups that have not ended. */
    List<World> worlds() {
        return groups.stream()
                .filter(group -> !group.hasEnded())
                .map(SimulatedGroup::world)
                .toList();
    }
}
