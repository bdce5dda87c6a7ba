package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.replay.PartitionStateMachine;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.SimulatedGroup;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.SimulationFailure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A deterministic simulation of a whole cluster, without actors. It has five brokers, each of which can lose all its
 * data at once. The metadata and every partition are real Raft groups. Controllers run the real decision logic against
 * their broker's metadata replica. An operator and clients generate requests.
 *
 * <p>{@link ControllerSimulation} has no logs and therefore runs many more decisions per second.
 */
public final class ClusterSimulation {
    /** The number of events per seed before fault injection stops. */
    static final long EVENTS = 20_000;

    private static final int BROKERS = 5;
    private static final int REQUEST_INTERVAL_EVENTS = 500;
    private static final int CHECK_INTERVAL_EVENTS = 50;
    private static final int PROPOSAL_DELAY_MILLIS_MAX = 3_000;
    private static final int PARTITIONS_MAX = 10;
    private static final long CONVERGENCE_MILLIS_MAX = 180_000;
    private static final long READ_MILLIS_MAX = 20_000;

    /** @param topicId distinguishes the topic from others with the same name */
    record GroupName(String topic, long topicId, int partition) {
        Optional<TopicMetadata> topicIn(ClusterMetadata metadata) {
            return metadata.topic(topic).filter(known -> known.id() == topicId && known.hasPartition(partition));
        }
    }

    private final Random random;
    private final SimulatedOperator operator;
    private final SimulatedBrokers<SimulatedBroker> brokers;
    private final CommandHistory commands;
    private final SimulatedGroup metadataGroup;
    /** The Raft groups of the partitions. */
    private final NavigableMap<GroupName, SimulatedGroup> groups =
            new TreeMap<>(Comparator.comparingLong(GroupName::topicId).thenComparingInt(GroupName::partition));

    private final int quorumSize;
    private long controllers;
    private long leaderTransfers;

    ClusterSimulation(long seed) {
        this.random = new Random(seed);
        this.brokers = new SimulatedBrokers<>(seed, BROKERS, id -> new SimulatedBroker(id, this));
        // A cluster that may lose a disk needs three voters at all times. Half of the other runs grow from one voter.
        Set<Integer> initialVoters = brokers.losesDisks() || random.nextBoolean() ? Set.of(1, 2, 3) : Set.of(1);
        // Five voters may lose two disks, but not just before a cancelled promotion leaves four.
        this.quorumSize = !brokers.losesDisks() && random.nextInt(3) == 0 ? 5 : 3;
        this.commands = new CommandHistory(brokers, initialVoters, this::syncGroups);
        this.metadataGroup = brokers.bootstrap("metadata", initialVoters, () -> commands.new Machine());
        this.operator = new SimulatedOperator(random, brokers.losesDisks() ? 3 : 1, 3);
        brokers.start();
    }

    /**
     * Runs seeds until one fails, for mutation testing. Returns the violated property and the seed count, or null if
     * all pass.
     */
    public static @Nullable String findViolation(long seeds) {
        for (long seed = 1; seed <= seeds; seed++) {
            try {
                ClusterSimulation simulation = new ClusterSimulation(seed);
                simulation.run(EVENTS);
                simulation.heal();
            } catch (SimulationFailure e) {
                return e.property() + " in " + seed + " seeds";
            }
        }
        return null;
    }

    /** Creates a partition's group when its metadata entry is applied, and ends it when its topic is deleted. */
    private void syncGroups(ClusterMetadata metadata) {
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                GroupName name = new GroupName(topic.name(), topic.id(), partition);
                if (!groups.containsKey(name)) {
                    SimulatedGroup group = brokers.bootstrap(
                            topic.name() + "-" + partition,
                            topic.bootstrapReplicas(partition),
                            () -> new HashingStateMachine(new PartitionStateMachine()));
                    groups.put(name, group);
                    group.startClients();
                }
            }
        }
        groups.forEach((name, group) -> {
            if (name.topicIn(metadata).isEmpty()) {
                group.end();
            }
        });
    }

    // Used by the simulated brokers

    SimulatedBrokers<SimulatedBroker> brokers() {
        return brokers;
    }

    List<Integer> brokerIds() {
        return IntStream.rangeClosed(1, BROKERS).boxed().toList();
    }

    SimulatedGroup metadataGroup() {
        return metadataGroup;
    }

    CommandHistory commands() {
        return commands;
    }

    NavigableMap<GroupName, SimulatedGroup> groups() {
        return groups;
    }

    long proposalDelayMillis() {
        return random.nextInt(8) == 0 ? random.nextInt(PROPOSAL_DELAY_MILLIS_MAX) : 0;
    }

    void countLeaderTransfer() {
        leaderTransfers++;
    }

    /** Returns the number of leadership transfers that controllers attempted. */
    long leaderTransfers() {
        return leaderTransfers;
    }

    int quorumSize() {
        return quorumSize;
    }

    long nextController() {
        return ++controllers;
    }

    // Running

    void run(long events) {
        long end = brokers.eventCount() + events;
        while (brokers.eventCount() < end) {
            brokers.run(1 + random.nextInt(2 * REQUEST_INTERVAL_EVENTS));
            SimulatedBroker some = brokers.process(1 + random.nextInt(BROKERS));
            if (some != null && random.nextInt(6) == 0) {
                some.stopController();
            }
            sendOperatorRequest();
        }
    }

    /** Sends a random operator request to every broker. Brokers that do not run a controller ignore it. */
    private void sendOperatorRequest() {
        (random.nextInt(4) == 0 ? operator.changeVoter(commands.latest()) : operator.nextRequest(commands.latest()))
                .filter(request -> !(request instanceof ControllerCommand.CreateTopic) || partitions() < PARTITIONS_MAX)
                .ifPresent(request -> brokerIds().forEach(id -> {
                    SimulatedBroker broker = brokers.process(id);
                    if (broker != null) {
                        broker.handleRequest(request);
                    }
                }));
    }

    private int partitions() {
        return commands.latest().topics().values().stream()
                .mapToInt(TopicMetadata::partitionCount)
                .sum();
    }

    /** Stops faults and requests, then checks that all operations complete and all records are readable. */
    void heal() {
        brokers.heal();
        brokers.runUntil(
                () -> "rest: " + convergenceProblems(),
                CONVERGENCE_MILLIS_MAX,
                () -> brokers.eventCount() % CHECK_INTERVAL_EVENTS == 0
                        && convergenceProblems().isEmpty());
        for (SimulatedGroup group : activeGroups()) {
            if (group != metadataGroup) {
                writeTo(group);
            }
            brokers.runUntil(() -> "all records of " + group.name(), READ_MILLIS_MAX, group::scanAll);
        }
    }

    /** Retries a write once per second, as a client would. A leader rejects writes during a leadership transfer. */
    private void writeTo(SimulatedGroup group) {
        long acknowledged = group.acknowledgedCount();
        long[] nextAttemptMicros = {0};
        brokers.runUntil(() -> "a record in " + group.name(), READ_MILLIS_MAX, () -> {
            boolean isWritten = group.acknowledgedCount() > acknowledged;
            if (!isWritten && brokers.virtualMicros() >= nextAttemptMicros[0]) {
                nextAttemptMicros[0] = brokers.virtualMicros() + 1_000_000;
                group.produce();
            }
            return isWritten;
        });
    }

    private List<SimulatedGroup> activeGroups() {
        List<SimulatedGroup> activeGroups = new ArrayList<>(List.of(metadataGroup));
        groups.forEach((name, group) -> {
            if (name.topicIn(commands.latest()).isPresent()) {
                activeGroups.add(group);
            }
        });
        return activeGroups;
    }

    private List<String> convergenceProblems() {
        ClusterMetadata metadata = commands.latest();
        List<String> all = new ArrayList<>(ConvergenceCheck.problems(
                metadata,
                Samples.live(brokerIds().stream().mapToInt(id -> id).toArray()),
                (topic, partition) -> brokersOf(new GroupName(topic.name(), topic.id(), partition))));
        if (metadata.brokers().size() < BROKERS) {
            all.add("the only registered brokers are " + metadata.brokers().keySet());
        }
        MetadataQuorum quorum = metadata.quorum();
        if (!quorum.voters().equals(quorum.target()) || !quorum.recovering().isEmpty()) {
            all.add("the voters are still changing: " + quorum);
        }
        long eligible = metadata.activeBrokers().stream()
                .filter(id -> !quorum.excluded().contains(id))
                .count();
        if (eligible >= quorumSize
                && (quorum.voters().size() < quorumSize
                        || !metadata.activeBrokers().containsAll(quorum.voters()))
                && quorum.voters().size() <= eligible) {
            all.add("the quorum is too small or has a draining voter: " + quorum);
        }
        if (brokerIds().stream()
                .anyMatch(id -> metadataGroup.isServedBy(id)
                        && !metadataGroup.votersOn(id).equals(quorum.voters()))) {
            all.add("the Raft configuration differs from " + quorum);
        }
        activeGroups().stream()
                .filter(group -> !group.hasConverged())
                .forEach(group -> all.add(group.name() + " has no leader or has a lagging member"));
        groups.forEach((name, group) -> brokerIds().stream()
                .filter(id -> group.isOnDiskOf(id)
                        && name.topicIn(metadata)
                                .filter(topic -> topic.hasReplicaOn(id, name.partition()))
                                .isEmpty())
                .forEach(id -> all.add("broker " + id + " still has data of " + group.name())));
        return all;
    }

    private Set<Integer> brokersOf(GroupName name) {
        SimulatedGroup group = groups.get(name);
        return brokerIds().stream()
                .flatMap(id -> Optional.ofNullable(group).flatMap(known -> known.settledOn(id)).stream())
                .findFirst()
                .orElse(Set.of());
    }
}
