package io.millrace.node.cluster.membership;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MemberDecisions;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.cluster.membership.MemberState.Phase;
import io.millrace.node.cluster.membership.MembershipRules.Incarnation;
import io.millrace.node.cluster.membership.MembershipRules.LiveBroker;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.BinaryOperator;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Brokers that run the real {@link MembershipRules} and {@link MemberDecisions} in virtual time, on a model of the rest.
 *
 * <p>Akka gossips only over working links, and admits or removes a member only when all members that are not Down agree.
 * The metadata group commits in any connected majority. Proposals, decisions and liveness arrive with random delays.
 */
final class SimulatedMembership {
    private static final long STEP_MILLIS = 100;

    private enum Status {
        JOINING,
        UP,
        DOWN,
        REMOVED
    }

    private record Entry(Status status, long upMillis) {
        Entry merge(Entry other) {
            return new Entry(Collections.max(List.of(status, other.status)), Math.min(upMillis, other.upMillis));
        }
    }

    private static final Entry JOINING = new Entry(Status.JOINING, Long.MAX_VALUE);
    private static final Entry DOWN = new Entry(Status.DOWN, Long.MAX_VALUE);

    private static final class Node {
        final Incarnation id;
        final MembershipRules rules;
        final Map<Incarnation, Entry> gossip =
                new TreeMap<>(Comparator.comparingInt(Incarnation::brokerId).thenComparingLong(Incarnation::bootId));
        final Map<Integer, LiveBroker> live = new TreeMap<>();
        final Set<Incarnation> quarantined = new HashSet<>();
        List<Incarnation> unreachable = List.of();
        MemberState state = MemberState.BOOTING;

        @Nullable MemberDecisions known;

        long runningMillis;

        /** When the process is back after it has restarted itself. */
        long startMillis;

        Node(Incarnation id, RejoinPolicy policy) {
            this.id = id;
            this.rules = new MembershipRules(id, 1_000, 30_000, policy);
        }

        List<Incarnation> members(Status... statuses) {
            List<Status> wanted = List.of(statuses);
            return gossip.entrySet().stream()
                    .filter(entry -> wanted.contains(entry.getValue().status))
                    .map(Map.Entry::getKey)
                    .toList();
        }

        boolean talksTo(Node other) {
            return members(Status.JOINING, Status.UP).contains(other.id)
                    && !unreachable.contains(other.id)
                    && !quarantined.contains(other.id);
        }

        boolean isOldest() {
            return gossip.entrySet().stream()
                    .filter(entry -> entry.getValue().status != Status.REMOVED)
                    .min(Comparator.comparingLong(entry -> entry.getValue().upMillis))
                    .orElseThrow()
                    .getKey()
                    .equals(id);
        }
    }

    /** The brokers that are paused, or killed until their restart. */
    final Set<Integer> silent = new TreeSet<>();

    /** The silent brokers that refuse connections. */
    final Set<Integer> refusing = new TreeSet<>();

    final Set<Set<Integer>> cutLinks = new HashSet<>();

    /** The brokers whose peer connections work although Akka's do not. */
    final Set<Integer> blockedClusterPorts = new TreeSet<>();

    /** The id of each broker that has restarted itself, in order. */
    final List<Integer> restarts = new ArrayList<>();

    MemberDecisions decisions = MemberDecisions.NONE;
    boolean requestIsWaiting;
    boolean redundant = true;
    /** Whether the controller has registered the brokers. */
    boolean registered = true;

    /** Plants a bug. */
    UnaryOperator<MembershipRules.Plan> mutation = plan -> plan;

    /** Replace it to plant a bug. */
    BinaryOperator<Set<Integer>> planner;

    /** The longest time that a broker is gone when it restarts itself. The shortest is half of that. */
    int restartMillisMax;

    private final Set<Integer> voters;
    private final List<List<Integer>> groups = new ArrayList<>();
    private Set<Integer> lastSilent = Set.of();
    private long lastFaultMillis;
    private final Random random;
    private final Map<Integer, Node> nodes = new TreeMap<>();
    private final List<MetadataCommand.MemberChange> proposals = new ArrayList<>();
    private long nowMillis;
    private long lastBootId;

    /** Creates a cluster without partitions, in which all brokers are metadata voters. */
    SimulatedMembership(int size, Random random) {
        this(size, size, List.of(), random);
    }

    /** Creates a cluster in which a broker's rack is its id modulo 3, and the lowest ids are the metadata voters. */
    SimulatedMembership(int size, int voterCount, List<List<Integer>> partitions, Random random) {
        this.random = random;
        this.voters = IntStream.rangeClosed(1, voterCount).boxed().collect(Collectors.toSet());
        ClusterMetadata metadata = metadata(size, MetadataQuorum.of(voters), partitions, Map.of());
        this.planner = (candidates, absent) -> RestartPlanner.restartable(metadata, candidates, absent);
        groups.add(List.copyOf(voters));
        groups.addAll(partitions);
        IntStream.rangeClosed(1, size).forEach(this::restart);
    }

    static ClusterMetadata metadata(
            int size, MetadataQuorum quorum, List<List<Integer>> partitions, Map<String, String> settings) {
        return metadata(
                size, quorum, new TopicMetadata("topic", 1, new UUID(1, 1), 3, partitions, new TreeMap<>(settings)));
    }

    static ClusterMetadata metadata(int size, MetadataQuorum quorum, TopicMetadata topic) {
        NavigableMap<Integer, BrokerRegistration> brokers = new TreeMap<>();
        Endpoint endpoint = new Endpoint("host", 1);
        IntStream.rangeClosed(1, size)
                .forEach(id -> brokers.put(
                        id, new BrokerRegistration(id, "directory", endpoint, endpoint, Optional.of("rack" + id % 3))));
        return new ClusterMetadata(
                Optional.empty(),
                0,
                OptionalInt.empty(),
                brokers,
                new TreeSet<>(),
                new TreeMap<>(Map.of("topic", topic)),
                DynamicSettings.NONE,
                false,
                quorum,
                SecurityMetadata.EMPTY,
                FeatureRange.INITIAL_LEVEL,
                MemberDecisions.NONE,
                ClusterRole.INITIAL,
                1);
    }

    void restart(int brokerId) {
        lastFaultMillis = nowMillis;
        start(brokerId, RejoinPolicy.ALWAYS);
    }

    private void start(int brokerId, RejoinPolicy policy) {
        silent.remove(brokerId);
        nodes.put(brokerId, new Node(new Incarnation(brokerId, ++lastBootId), policy));
    }

    void quarantine(int observer, int subject) {
        node(observer).quarantined.add(node(subject).id);
    }

    MemberState state(int brokerId) {
        return node(brokerId).state;
    }

    List<Integer> controllers() {
        return majority().stream().filter(id -> state(id).hostsController()).toList();
    }

    /** Returns the connected brokers that are a majority, or none. */
    Set<Integer> majority() {
        return nodes.keySet().stream()
                .map(this::component)
                .filter(part -> voters.stream().filter(part::contains).count() > voters.size() / 2)
                .findFirst()
                .orElse(Set.of());
    }

    boolean hasAllLinks(int brokerId) {
        return nodes.keySet().stream().allMatch(other -> isLinked(brokerId, other));
    }

    /** Returns whether the brokers that are not silent form one Akka cluster. */
    boolean isOneAkkaCluster() {
        return nodes.values().stream()
                .filter(node -> !silent.contains(node.id.brokerId()))
                .allMatch(node -> node.state.generation() == decisions.generation()
                        && node.members(Status.UP).size() == nodes.size() - silent.size());
    }

    /** Runs until a condition holds or the limit is reached, and returns the seconds that this took. */
    int runUntil(BooleanSupplier condition, int secondsMax) {
        int seconds = 0;
        for (; seconds < secondsMax && !condition.getAsBoolean(); seconds++) {
            run(1_000);
        }
        return seconds;
    }

    void run(long millis) {
        if (!silent.equals(lastSilent)) {
            lastSilent = Set.copyOf(silent);
            lastFaultMillis = nowMillis;
        }
        Map<Integer, Set<Integer>> components = new TreeMap<>();
        for (int id : nodes.keySet()) {
            if (!components.containsKey(id)) {
                Set<Integer> part = component(id);
                part.forEach(member -> components.put(member, part));
            }
        }
        Set<Integer> majority = majority();
        for (long end = nowMillis + millis; nowMillis < end; nowMillis += STEP_MILLIS) {
            if (!majority.isEmpty() && random.nextBoolean()) {
                proposals.forEach(change -> decisions = decisions.apply(change));
                proposals.clear();
            }
            for (Node node : List.copyOf(nodes.values())) {
                if (!silent.contains(node.id.brokerId()) && nowMillis >= node.startMillis) {
                    observe(node, components.getOrDefault(node.id.brokerId(), Set.of()));
                    step(node, majority.contains(node.id.brokerId()));
                    gossip(node);
                }
            }
        }
    }

    private void observe(Node node, Set<Integer> component) {
        nodes.forEach((id, other) -> {
            if (random.nextBoolean()) {
                node.live.compute(
                        id,
                        (key, old) -> component.contains(id) && nowMillis >= other.startMillis
                                ? new LiveBroker(other.id, other.state, isLinked(node.id.brokerId(), id))
                                : null);
            }
        });
    }

    private void step(Node node, boolean inMajority) {
        node.runningMillis += STEP_MILLIS;
        if (inMajority && random.nextBoolean()) {
            node.known = decisions;
        }
        MemberDecisions known = node.known;
        if (known == null) {
            return;
        }
        node.live.put(node.id.brokerId(), new LiveBroker(node.id, stateOf(node), true));
        List<Incarnation> others = node.members(Status.JOINING, Status.UP, Status.DOWN).stream()
                .filter(member -> !member.equals(node.id))
                .toList();
        var metadata = new MembershipRules.Metadata(
                known,
                voters,
                registered ? nodes.keySet() : Set.of(),
                redundant ? planner : (candidates, absent) -> Set.of());
        MembershipRules.Plan plan = mutation.apply(node.rules.step(
                node.runningMillis,
                new MembershipRules.Observation(
                        metadata, List.copyOf(node.live.values()), others, node.quarantined, refusing)));
        node.state = MemberState.decode(stateOf(node).encode());
        node.unreachable = plan.unreachable();
        plan.down().forEach(member -> node.gossip.merge(member, DOWN, Entry::merge));
        plan.proposal().filter(change -> inMajority).ifPresent(proposals::add);
        plan.join().ifPresent(sponsor -> join(node, node(sponsor.id().brokerId())));
        if (plan.restart()) {
            restarts.add(node.id.brokerId());
            start(node.id.brokerId(), RejoinPolicy.AFTER_JOINING);
            node(node.id.brokerId()).startMillis =
                    nowMillis + restartMillisMax - random.nextInt(restartMillisMax / 2 + 1);
            checkMajoritiesWithout(node.id.brokerId());
        }
    }

    /** The safety invariant. It cannot hold for a fault that is too recent to have been detected. */
    private void checkMajoritiesWithout(int stopped) {
        for (List<Integer> group : groups) {
            if (group.contains(stopped)
                    && nowMillis - lastFaultMillis > 2_000
                    && group.stream()
                                    .filter(id ->
                                            !silent.contains(id) && state(id).phase() == Phase.UP)
                                    .count()
                            <= group.size() / 2) {
                throw new AssertionError("The restart of broker " + stopped + " costs the majority of " + group);
            }
        }
    }

    private MemberState stateOf(Node node) {
        boolean up = node.members(Status.UP).contains(node.id);
        Phase joined = up ? Phase.UP : Phase.JOINING;
        return new MemberState(
                "",
                node.rules.generation(),
                node.gossip.isEmpty() ? Phase.NOT_JOINED : joined,
                up && node.rules.generation() > 0 && node.isOldest(),
                requestIsWaiting,
                node.live.values().stream().allMatch(LiveBroker::direct),
                false,
                false,
                node.rules.restart());
    }

    private void join(Node node, Node sponsor) {
        if (sponsor.equals(node)) {
            node.gossip.put(node.id, JOINING);
        } else if (hasArtery(node, sponsor) && !sponsor.gossip.isEmpty()) {
            sponsor.members(Status.JOINING, Status.UP, Status.DOWN).stream()
                    .filter(member -> member.brokerId() == node.id.brokerId())
                    .findFirst()
                    .ifPresentOrElse(previous -> sponsor.gossip.merge(previous, DOWN, Entry::merge), () -> {
                        sponsor.gossip.put(node.id, JOINING);
                        node.gossip.putAll(sponsor.gossip);
                    });
        }
    }

    private void gossip(Node node) {
        List<Incarnation> members = node.members(Status.JOINING, Status.UP);
        if (members.isEmpty()) {
            return;
        }
        Node other = node(members.get(random.nextInt(members.size())).brokerId());
        if (!other.gossip.equals(node.gossip) && hasArtery(node, other) && node.talksTo(other) && other.talksTo(node)) {
            node.gossip.forEach((member, entry) -> other.gossip.merge(member, entry, Entry::merge));
            node.gossip.putAll(other.gossip);
        }
        boolean leads = Stream.concat(node.members(Status.UP).stream(), members.stream())
                .findFirst()
                .orElseThrow()
                .equals(node.id);
        if (leads
                && !node.members(Status.JOINING, Status.DOWN).isEmpty()
                && members.stream().allMatch(member -> agrees(member, node, members))) {
            node.gossip.replaceAll((member, entry) -> switch (entry.status) {
                case JOINING -> new Entry(Status.UP, nowMillis);
                case DOWN -> new Entry(Status.REMOVED, entry.upMillis);
                default -> entry;
            });
        }
    }

    private boolean agrees(Incarnation member, Node leader, List<Incarnation> members) {
        Node node = node(member.brokerId());
        return node.id.equals(member)
                && node.gossip.equals(leader.gossip)
                && Collections.disjoint(node.unreachable, members)
                && Collections.disjoint(node.quarantined, members);
    }

    private boolean hasArtery(Node one, Node other) {
        return isLinked(one.id.brokerId(), other.id.brokerId())
                && Collections.disjoint(blockedClusterPorts, List.of(one.id.brokerId(), other.id.brokerId()));
    }

    private boolean isLinked(int one, int other) {
        return !silent.contains(one)
                && !silent.contains(other)
                && (one == other || cutLinks.isEmpty() || !cutLinks.contains(Set.of(one, other)));
    }

    private Set<Integer> component(int brokerId) {
        Set<Integer> found = new TreeSet<>(Set.of(brokerId));
        List<Integer> open = new ArrayList<>(found);
        while (!open.isEmpty()) {
            int known = open.removeLast();
            for (int id : nodes.keySet()) {
                if (isLinked(known, id) && found.add(id)) {
                    open.add(id);
                }
            }
        }
        return found;
    }

    private Node node(int brokerId) {
        return Objects.requireNonNull(nodes.get(brokerId));
    }

    @Override
    public String toString() {
        return decisions + ", restarts " + restarts
                + nodes.values().stream()
                        .map(node -> "\n" + node.id + " " + node.state + " " + node.members(Status.UP))
                        .collect(Collectors.joining());
    }
}
