package io.millrace.partition.sim;

import io.millrace.partition.raft.Membership;
import io.millrace.partition.raft.Message;
import io.millrace.partition.raft.NodeId;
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

    final Scenario scenario;
    final Conduct conduct;
    final Site site;
    final Timeline timeline;
    final Trace trace;
    final FaultCounts counts;
    final SimulatedNetwork network;
    final SafetyChecks checks;
    final LeaderChecks leaderChecks;
    final FailureDetector failureDetector;
    final History history;
    final Supplier<StateMachine> stateMachines;
    final TreeMap<NodeId, Member> members = new TreeMap<>();
    Faults faults;
    final MembershipChanges membershipChanges;
    private final NavigableSet<NodeId> founders;
    private NavigableSet<NodeId> target = new TreeSet<>();

    /** Creates the only group of a simulation, with each member on its own machine. */
    static World alone(
            Scenario scenario,
            Conduct conduct,
            Set<Property> unchecked,
            Supplier<StateMachine> stateMachines,
            SplittableRandom random) {
        Site site = new Site(random.split(), scenario.faults().network());
        NavigableMap<NodeId, Machine> machines = new TreeMap<>();
        for (int i = 1; i <= scenario.size() + scenario.learners(); i++) {
            machines.put(new NodeId(i), new Machine(site.timeline));
        }
        NavigableSet<NodeId> founders = new TreeSet<>(
                machines.headMap(new NodeId(scenario.size()), true).keySet());
        return new World("", site, machines, founders, scenario, conduct, unchecked, stateMachines, random);
    }

    /**
     * Creates a group.
     *
     * @param machines the machines that can each host one member
     * @param founders the bootstrap voters
     */
    World(
            String name,
            Site site,
            NavigableMap<NodeId, ? extends Machine> machines,
            NavigableSet<NodeId> founders,
            Scenario scenario,
            Conduct conduct,
            Set<Property> unchecked,
            Supplier<StateMachine> stateMachines,
            SplittableRandom random) {
        this.name = name;
        this.site = site;
        this.timeline = site.timeline;
        this.trace = site.trace;
        this.counts = site.counts;
        this.network = site.network;
        this.founders = founders;
        this.scenario = scenario;
        this.conduct = conduct;
        this.faults = scenario.faults();
        this.stateMachines = stateMachines;
        this.checks = new SafetyChecks(this, unchecked);
        this.leaderChecks = new LeaderChecks(this);
        this.history = new History(checks);
        this.failureDetector = new FailureDetector(this, random.split());
        this.membershipChanges = new MembershipChanges(this, random.split());
        site.groups.add(this);
        machines.forEach((id, machine) -> members.put(id, new Member(id, this, machine, random.split())));
    }

    void send(Message message) {
        network.send(message, arrived -> {
            Member to = members.get(arrived.to());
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
        trace.world("target voters: " + voters);
    }

    /** Updates a member's status in the trace. On shared machines, the broker does that instead. */
    void lane(NodeId node, Trace.Lane lane) {
        if (name.isEmpty()) {
            trace.lane(node, lane);
        }
    }

    boolean stalls(SplittableRandom random) {
        return random.nextDouble() < faults.stalls();
    }

    boolean mayLosePowerAfterCut(SplittableRandom random) {
        return faults.strikes().containsKey(Fault.POWER_FAILURE) && random.nextInt(5) == 0;
    }

    /** Returns the shells of all running members. */
    List<Shell> shells() {
        List<Shell> shells = new ArrayList<>();
        for (Member member : members.values()) {
            Shell shell = member.shell();
            if (shell != null) {
                shells.add(shell);
            }
        }
        return shells;
    }

    /**
     * Returns the running members in the latest leader's configuration. Removed members do not need to have the log.
     */
    List<Shell> group() {
        return shells().stream()
                .filter(Shell::believesToLead)
                .max(Comparator.comparingLong(shell -> shell.core().term()))
                .map(leader -> shells().stream()
                        .filter(shell -> leader.core().membership().contains(shell.id()))
                        .toList())
                .orElse(List.of());
    }

    /** Returns the bootstrap membership. */
    Membership founding() {
        return Membership.ofVoters(founders);
    }

    boolean isFounder(NodeId id) {
        return founders.contains(id);
    }
}
