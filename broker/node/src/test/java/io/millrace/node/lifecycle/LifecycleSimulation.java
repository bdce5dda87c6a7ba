package io.millrace.node.lifecycle;

import io.millrace.common.pacing.Backoff;
import io.millrace.node.lifecycle.LifecycleClients.Operation;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.ViolationSearch;
import io.millrace.raft.sim.model.SimulationFailure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A simulation of brokers that have far more replicas than slots. The {@link LifecycleCore}, the Raft members, the logs
 * and the replica table are production code. {@link #run} lists the phases, and docs/dev/simulation.md the properties.
 */
public final class LifecycleSimulation {
    private static final long CHAOS_MILLIS = 30_000;

    /**
     * The time in which all partitions must serve a write, when all are requested at once. A broker with two slots
     * initiates one start at a time. Each of 30 clients may wait for the two other reasons, and a start that finds no
     * leader takes 6 s.
     */
    private static final long SERVICE_MILLIS_MAX = 30 * 3 * 6_000;

    /** A cluster is at rest if no replica changes its state for longer than the longest backoff. */
    private static final long QUIET_MILLIS = Backoff.REPLICA_RESTART.delayMax().toMillis() + 10_000;

    private static final long REST_MILLIS_MAX = 400_000;
    private static final List<DiskSpace> SHORTAGES = List.of(DiskSpace.LOW, DiskSpace.EXHAUSTED, DiskSpace.FULL);

    private final LifecycleCluster cluster;
    private final SimulatedBrokers<SimulatedNode> brokers;
    private final SplittableRandom random;
    private final LifecycleClients clients;
    private final Set<String> transitions = new TreeSet<>();

    /** The topics whose replicas must not start. */
    private List<SimulatedTopic> staysPassive = List.of();

    private SimulatedTopic lastChanged;
    private long lastChangeMillis;

    LifecycleSimulation(long seed) {
        this.cluster = new LifecycleCluster(seed, this::onTransition);
        this.brokers = cluster.brokers;
        this.random = cluster.random;
        this.clients = new LifecycleClients(cluster);
        this.lastChanged = cluster.allTopics.get(0);
    }

    /** Like {@link ViolationSearch#findViolation}. */
    public static @Nullable String findViolation(long likelySeed, long seeds) {
        for (long seed : ViolationSearch.seeds(likelySeed, seeds)) {
            try {
                new LifecycleSimulation(seed).run();
            } catch (SimulationFailure e) {
                return "seed " + seed + ": "
                        + String.valueOf(e.getMessage()).lines().findFirst().orElseThrow();
            }
        }
        return null;
    }

    void run() {
        injectRandomFaults();
        serveDuringLastingFaults();
        restWithOneFullDisk();
        restWithoutFaults();
        loseOneBroker();
        sweepIdlePartitions();
        wakeOnAllBrokersAtOnce();
    }

    /** Returns the {@link #nameOf names} of the transitions that have occurred. */
    Set<String> transitions() {
        return transitions;
    }

    static String nameOf(Class<?> from, Class<?> to) {
        return from.getSimpleName() + " to " + to.getSimpleName();
    }

    long summaryReads() {
        return clients.summaryReads();
    }

    long traceHash() {
        return brokers.traceHash();
    }

    private void onTransition(SimulatedNode node, SimulatedTopic topic, LifecycleState from, LifecycleState to) {
        transitions.add(nameOf(from.getClass(), to.getClass()));
        lastChanged = topic;
        lastChangeMillis = cluster.nowMillis();
        cluster.check(!staysPassive.contains(topic), topic, "the loss of a broker wakes a passive group");
        // Most states are so short that a fault at a random time would miss them.
        if (cluster.isChaotic && random.nextInt(to instanceof LifecycleState.Idle ? 10 : 40) == 0) {
            injectReplicaFault(node, topic);
        }
    }

    // Random faults

    private void injectRandomFaults() {
        brokers.start();
        keepHot(cluster.someOf(cluster.topics(), random.nextInt(4)));
        clients.every(100L << random.nextInt(5), () -> sendBurst(cluster.anyOf(cluster.topics())));
        clients.every(50, () -> clients.send(cluster.anyOf(cluster.topics()), Operation.READ_END));
        clients.every(1_500, this::changeAnything);
        runFor(CHAOS_MILLIS);
        clients.stop();
        cluster.isChaotic = false;
        heal();
    }

    private void changeAnything() {
        SimulatedTopic topic = cluster.anyOf(cluster.topics());
        int broker = cluster.anyOf(topic.brokers);
        switch (random.nextInt(9)) {
            case 0 -> cluster.setSpace(broker, cluster.anyOf(SHORTAGES));
            case 1, 2 -> cluster.setSpace(broker, DiskSpace.NORMAL);
            case 3 -> cluster.chooseSlots(broker);
            case 4 -> topic.cleanupSettings++;
            case 5 -> reassignAndCancel(topic);
            case 6 -> stopAndRecover(topic);
            default -> cluster.nodes(List.of(broker)).forEach(node -> injectReplicaFault(node, topic));
        }
        cluster.metadataVersion++;
    }

    /** Only the lifecycle sees this reassignment. The group's members do not change. */
    private void reassignAndCancel(SimulatedTopic topic) {
        if (topic.kind == Assignment.Kind.ORDINARY) {
            topic.kind = Assignment.Kind.REASSIGNING;
            brokers.after(random.nextLong(5_000_000), () -> {
                topic.kind = Assignment.Kind.ORDINARY;
                cluster.metadataVersion++;
            });
        }
    }

    /** Only the lifecycle sees this recovery. All members keep their logs, and the generation has no term of its own. */
    private void stopAndRecover(SimulatedTopic topic) {
        if (!topic.recovery.stopped()) {
            topic.recovery = topic.recovery.asStopped();
            brokers.after(random.nextLong(2_000_000), () -> {
                topic.recovery =
                        new PartitionRecovery(topic.recovery.generation() + 1, false, 0, 0, 0, 0, Optional.empty());
                cluster.metadataVersion++;
            });
        }
    }

    private void injectReplicaFault(SimulatedNode node, SimulatedTopic topic) {
        if (random.nextInt(5) == 0 && !topic.deleted) {
            cluster.delete(topic);
            cluster.createTopic();
            node.refreshMetadata();
        } else if (node.stateOf(topic) instanceof LifecycleState.Passive passive) {
            node.tell(new LifecycleEvent.DamageFound(topic.idOn(node.broker), passive.stored(), Optional.empty()));
        } else if (random.nextInt(5) == 0) {
            node.tell(new LifecycleEvent.MemoryNeeded(topic.idOn(node.broker)));
        } else if (random.nextInt(3) == 0) {
            node.findRun(topic).ifPresent(SimulatedRun::kill);
        } else {
            node.findRun(topic).ifPresent(run -> run.fail(cluster.anyOf(List.of(ReplicaFailure.Kind.values()))));
        }
    }

    // The phases that check liveness

    /** Up to two brokers are dead or full, and the hot groups may exceed the slots or have no majority. */
    private void serveDuringLastingFaults() {
        for (int broker : cluster.someOf(cluster.brokerIds, random.nextInt(3))) {
            if (random.nextBoolean()) {
                brokers.powerOff(broker);
            } else {
                cluster.setSpace(broker, cluster.anyOf(SHORTAGES));
            }
        }
        keepHot(cluster.someOf(cluster.topics(), random.nextInt(10)));
        runFor(5_000);
        requireWrites("during lasting faults", cluster.topics(), cluster.brokerIds);
        clients.stop();
    }

    private void restWithOneFullDisk() {
        // Tiered replicas always want to run, so they take turns for ever unless all of them fit.
        cluster.topics(Assignment.Kind.TIERED).stream().skip(fewestSlots() / 2).forEach(cluster::delete);
        for (SimulatedNode node : cluster.nodes(cluster.brokerIds)) {
            if (cluster.topics().stream().anyMatch(topic -> needsOperator(node, topic))) {
                brokers.powerOff(node.broker);
            }
        }
        heal();
        if (brokers.losesDisks()) {
            requireRest("after lost disks"); // A full disk would leave some groups without a majority.
        }
        int full = cluster.anyOf(cluster.brokerIds);
        cluster.setSpace(full, cluster.anyOf(SHORTAGES));
        requireWrites("with a full disk", cluster.someOf(cluster.topics(), 8), cluster.brokerIds);
        requireRest("with a full disk");
        for (SimulatedTopic topic : cluster.topics()) {
            SimulatedNode leader = requireOneLeader(topic, cluster.brokerIds);
            // A leader that still runs transfers its leadership at the next write.
            require(
                    leader.broker != full
                            || topic.brokers.size() == 1
                            || leader.stateOf(topic).takesSlot(),
                    topic,
                    "a broker with a full disk is advertised");
        }
    }

    private void restWithoutFaults() {
        heal();
        requireRest("without faults");
        for (SimulatedTopic topic : cluster.allTopics) {
            if (topic.deleted) {
                require(topic.brokers.stream().noneMatch(topic.group::isOnDiskOf), topic, "a deleted topic has files");
                continue;
            }
            requireOneLeader(topic, cluster.brokerIds);
            long ends = topic.brokers.stream()
                    .map(broker -> topic.group.ownedBy(broker).endOfLog())
                    .distinct()
                    .count();
            require(ends == 1, topic, "the logs differ");
            require(topic.cleanupMillis.isEmpty(), topic, "a cleanup is overdue");
            require(
                    topic.kind == Assignment.Kind.ORDINARY || allReplicas(topic, LifecycleState::takesSlot),
                    topic,
                    "a tiered or internal replica does not run");
        }
    }

    /** Other members must take over without waking. The lost ones must later catch up without a client. */
    private void loseOneBroker() {
        int lost = cluster.anyOf(cluster.brokerIds);
        List<Integer> others =
                cluster.brokerIds.stream().filter(broker -> broker != lost).toList();
        List<SimulatedTopic> replicated = cluster.topics().stream()
                .filter(topic -> topic.brokers.size() > 1)
                .toList();
        List<SimulatedTopic> written = cluster.someOf(replicated, 4);
        staysPassive = replicated.stream()
                .filter(topic -> !written.contains(topic))
                .filter(topic -> allReplicas(topic, LifecycleState.Passive.class::isInstance))
                .toList();
        if (random.nextBoolean()) {
            brokers.isolate(lost);
        } else {
            brokers.powerOff(lost);
        }
        // An isolated broker is still advertised until it notices that, but must not return its old offsets.
        clients.every(100, () -> written.forEach(topic -> clients.send(topic, Operation.READ_END)));
        requireWrites("without one broker", written, others);
        runFor(5_000);
        clients.stop();
        staysPassive.forEach(topic -> requireOneLeader(topic, others));
        staysPassive = List.of();
        runFor(random.nextLong(10_000));
        restWithoutFaults();
    }

    /** One slot stays free of hot groups, so clients must not notice that the other groups take turns in it. */
    private void sweepIdlePartitions() {
        List<SimulatedTopic> ordinary = cluster.topics(Assignment.Kind.ORDINARY);
        int spareSlots = fewestSlots() - cluster.topics(Assignment.Kind.TIERED).size();
        cluster.leadersAreFixed = true;
        for (SimulatedTopic hot : cluster.someOf(ordinary, random.nextInt(spareSlots))) {
            requireWrites("before a sweep", List.of(hot), cluster.brokerIds);
            keepHot(List.of(hot));
        }
        clients.every(
                200,
                () -> clients.send(
                        cluster.anyOf(ordinary), cluster.anyOf(List.of(Operation.POLL, Operation.READ_END))));
        for (SimulatedTopic topic : cluster.someOf(ordinary, 12)) {
            sendBurst(topic);
            requireWrites("in a sweep", List.of(topic), cluster.brokerIds);
        }
        clients.stop();
        requireRest("after a sweep");
    }

    /** Each broker could fill its slots with its own groups, which would all wait for their other members. */
    private void wakeOnAllBrokersAtOnce() {
        cluster.leadersAreFixed = false;
        cluster.topics(Assignment.Kind.TIERED).forEach(cluster::delete);
        cluster.slots.replaceAll((broker, slots) -> 2);
        cluster.idleMillis = 1_000; // All groups must begin passive.
        requireRest("with fewer slots");
        cluster.leadersAreFixed = true;
        List<SimulatedTopic> requested = cluster.nodes(cluster.brokerIds).stream()
                .flatMap(node -> cluster.topics(Assignment.Kind.ORDINARY).stream()
                        .filter(node.directory::claims)
                        .limit(2))
                .toList();
        requireWrites("on all brokers at once", requested, cluster.brokerIds);
    }

    // Actions

    private void keepHot(List<SimulatedTopic> topics) {
        topics.forEach(topic -> clients.every(300, () -> clients.send(topic, Operation.WRITE)));
    }

    private void sendBurst(SimulatedTopic topic) {
        for (int count = random.nextInt(1, 6); count > 0; count--) {
            Operation operation = random.nextBoolean() ? Operation.WRITE : cluster.anyOf(List.of(Operation.values()));
            brokers.after(random.nextLong(40_000), () -> clients.send(topic, operation));
        }
    }

    private void heal() {
        brokers.note("all faults end");
        brokers.heal();
        cluster.brokerIds.forEach(broker -> cluster.setSpace(broker, DiskSpace.NORMAL));
    }

    private void runFor(long millis) {
        long endMillis = cluster.nowMillis() + millis;
        brokers.runUntil(() -> "the time to pass", millis + 1_000, () -> cluster.nowMillis() >= endMillis);
    }

    // Requirements

    /** Writes to each of the topics that has a healthy majority, through one of these brokers. */
    private void requireWrites(String phase, List<SimulatedTopic> topics, List<Integer> routers) {
        List<SimulatedTopic> waiting = new ArrayList<>();
        for (SimulatedTopic topic : topics) {
            if (topic.group.hasMajorityOn(broker -> isHealthy(broker, topic))) {
                int router = cluster.anyOf(cluster.nodes(routers)).broker;
                topic.note(cluster.nowMillis(), router, "a client begins to write");
                waiting.add(topic);
                clients.writeUntilDone(router, topic, () -> waiting.remove(topic));
            }
        }
        brokers.runUntil(
                () -> "a write " + phase + ": " + cluster.describe(waiting.get(0)),
                SERVICE_MILLIS_MAX,
                waiting::isEmpty);
    }

    private void requireRest(String phase) {
        lastChangeMillis = cluster.nowMillis();
        brokers.runUntil(
                () -> "rest " + phase + ": " + cluster.describe(lastChanged),
                REST_MILLIS_MAX,
                () -> cluster.nowMillis() - lastChangeMillis > QUIET_MILLIS);
        clients.waitingTopics().forEach(topic -> require(false, topic, "a request gets no response"));
        if (cluster.idleMillis != BrokerConditions.NEVER_IDLE) {
            for (SimulatedTopic topic : cluster.topics(Assignment.Kind.ORDINARY)) {
                require(allReplicas(topic, state -> !state.takesSlot()), topic, "an idle replica runs " + phase);
            }
        }
    }

    /** Returns the only broker that claims the topic. All these routers must know it. */
    private SimulatedNode requireOneLeader(SimulatedTopic topic, List<Integer> routers) {
        List<SimulatedNode> leaders = cluster.nodes(topic.brokers).stream()
                .filter(node -> node.directory.claims(topic))
                .toList();
        require(leaders.size() == 1, topic, leaders.size() + " brokers claim a partition");
        OptionalInt leader = OptionalInt.of(leaders.get(0).broker);
        for (SimulatedNode router : cluster.nodes(routers)) {
            require(
                    router.directory.leaderOf(topic).equals(leader),
                    topic,
                    "broker " + router.broker + " ignores the claim");
        }
        return leaders.get(0);
    }

    /** Checks a condition between two events. */
    private void require(boolean condition, SimulatedTopic topic, String violation) {
        brokers.withFailureReport(() -> cluster.check(condition, topic, violation));
    }

    // Queries

    private boolean allReplicas(SimulatedTopic topic, Predicate<LifecycleState> condition) {
        return cluster.nodes(topic.brokers).stream().allMatch(node -> condition.test(node.stateOf(topic)));
    }

    private boolean isHealthy(int broker, SimulatedTopic topic) {
        SimulatedNode node = brokers.process(broker);
        return node != null && cluster.diskOf(broker).space() == DiskSpace.NORMAL && !needsOperator(node, topic);
    }

    private static boolean needsOperator(SimulatedNode node, SimulatedTopic topic) {
        return node.stateOf(topic)
                .failure()
                .filter(failure -> failure.kind() == ReplicaFailure.Kind.PERMANENT)
                .isPresent();
    }

    private int fewestSlots() {
        return Collections.min(cluster.slots.values());
    }
}
