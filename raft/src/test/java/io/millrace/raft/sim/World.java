package io.millrace.raft.sim;

import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultCounts;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.environment.SimulatedNetwork;
import io.millrace.raft.sim.environment.Timeline;
import io.millrace.raft.sim.environment.Trace;
import io.millrace.raft.sim.model.ObservableStateMachine;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.raft.transport.PeerRejections;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;

/** The state shared by all members of a simulated group: time, network, faults and checks. */
final class World {
    /** The name of the group, or empty if the simulation has only one. */
    final String name;

    /** The position of the group in its simulation, from 1. */
    final int number;

    final Scenario scenario;
    final ModelBehavior behavior;
    final Environment environment;
    final Timeline timeline;
    final Trace trace;
    final FaultCounts counts;
    final SimulatedNetwork network;
    final SafetyChecks checks;
    final LeaderChecks leaderChecks;
    final History history;
    final CompactionChecks compaction = new CompactionChecks(this);
    final Supplier<ObservableStateMachine> stateMachines;
    final TreeMap<NodeId, SimulatedMember> members = new TreeMap<>();
    final PeerRejections rejections = new PeerRejections();
    FaultProfile faults;
    long quiesceCount;
    final MembershipChanges membershipChanges;
    private final NavigableSet<NodeId> bootstrapVoters;
    private NavigableSet<NodeId> target = new TreeSet<>();

    /** Creates the only group of a simulation, with each member on its own machine. */
    static World singleGroup(
            Scenario scenario,
            ModelBehavior behavior,
            Set<Property> unchecked,
            Supplier<ObservableStateMachine> stateMachines,
            SplittableRandom random) {
        Environment environment =
                new Environment(random.split(), scenario.faults().network());
        NavigableMap<NodeId, Machine> machines = new TreeMap<>();
        for (int i = 1; i <= scenario.size() + scenario.learners(); i++) {
            machines.put(new NodeId(i), new Machine(environment, random.split()));
        }
        NavigableSet<NodeId> bootstrapVoters = new TreeSet<>(
                machines.headMap(new NodeId(scenario.size()), true).keySet());
        return new World(
                "", environment, machines, bootstrapVoters, scenario, behavior, unchecked, stateMachines, random);
    }

    /**
     * Creates a group.
     *
     * @param machines the machines that can each host one member
     * @param bootstrapVoters the bootstrap voters
     */
    World(
            String name,
            Environment environment,
            NavigableMap<NodeId, ? extends Machine> machines,
            NavigableSet<NodeId> bootstrapVoters,
            Scenario scenario,
            ModelBehavior behavior,
            Set<Property> unchecked,
            Supplier<ObservableStateMachine> stateMachines,
            SplittableRandom random) {
        this.name = name;
        this.number = environment.groups.size() + 1;
        this.environment = environment;
        this.timeline = environment.timeline;
        this.trace = environment.trace;
        this.counts = environment.counts;
        this.network = environment.network;
        this.bootstrapVoters = bootstrapVoters;
        this.scenario = scenario;
        this.behavior = behavior;
        this.faults = scenario.faults();
        this.stateMachines = stateMachines;
        this.checks = new SafetyChecks(this, unchecked);
        this.leaderChecks = new LeaderChecks(this);
        this.history = new History(checks);
        this.membershipChanges = new MembershipChanges(this, random.split());
        environment.groups.add(this);
        machines.forEach((id, machine) -> members.put(id, new SimulatedMember(id, this, machine, random.split())));
    }

    /** Notifies the failure detectors that a member's process has started or was killed. */
    void onConnectionsChanged(SimulatedMember member) {
        replicas().forEach(replica -> replica.failureDetector.onConnectionsChanged(member));
    }

    void send(Message message) {
        network.send(message, arrived -> {
            SimulatedMember to = members.get(arrived.to());
            if (to != null) {
                to.receive(arrived);
            }
        });
    }

    /** Returns the latest target voters, or an empty set if none were set. */
    NavigableSet<NodeId> target() {
        return target;
    }

    void setTarget(NavigableSet<NodeId> voters) {
        target = voters;
        trace.global("target voters: " + voters);
    }

    /** Updates a member's status in the trace. On shared machines, the broker does that instead. */
    void setStatus(NodeId node, Trace.Status status) {
        if (name.isEmpty()) {
            trace.setStatus(node, status);
        }
    }

    /** Returns whether records are acknowledged before their fsync (docs/dev/storage.md#flush-policies). */
    boolean acknowledgesUnflushed() {
        return !scenario.log().flush().equals(FlushPolicy.COMMIT);
    }

    boolean stalls(SplittableRandom random) {
        return random.nextDouble() < faults.stalls();
    }

    boolean mayLosePowerAfterTruncation(SplittableRandom random) {
        return faults.faultWeights().containsKey(Fault.POWER_FAILURE) && random.nextInt(5) == 0;
    }

    /** Returns the replicas of all running members. */
    List<RunningReplica> replicas() {
        List<RunningReplica> replicas = new ArrayList<>();
        for (SimulatedMember member : members.values()) {
            RunningReplica replica = member.replica();
            if (replica != null) {
                replicas.add(replica);
            }
        }
        return replicas;
    }

    /**
     * Returns the running members in the latest leader's configuration. Removed members do not need to have the log.
     */
    List<RunningReplica> group() {
        return replicas().stream()
                .filter(RunningReplica::considersItselfLeader)
                .max(Comparator.comparingLong(replica -> replica.core().term()))
                .map(leader -> replicas().stream()
                        .filter(replica -> leader.core().membership().contains(replica.id()))
                        .toList())
                .orElse(List.of());
    }

    /** Returns the bootstrap membership. */
    Membership bootstrapMembership() {
        return Membership.ofVoters(bootstrapVoters);
    }

    boolean isBootstrapVoter(NodeId id) {
        return bootstrapVoters.contains(id);
    }
}
