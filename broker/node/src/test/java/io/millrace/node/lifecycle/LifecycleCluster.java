package io.millrace.node.lifecycle;

import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.SimulatedGroup;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.sim.model.SimulationFailure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The brokers, disks and topics of one {@link LifecycleSimulation}. A seed selects their numbers and settings. */
final class LifecycleCluster {
    /** The defaults of a broker. With these, a follower does not soon notice that its leader has stopped. */
    private static final RaftSettings RAFT =
            RaftSettings.DEFAULT.withQuiesceAfterMillis(100).withLeaderSilenceTimeoutMillis(10_000);

    interface Observer {
        void onTransition(SimulatedNode node, SimulatedTopic topic, LifecycleState from, LifecycleState to);
    }

    final SplittableRandom random;
    final SimulatedBrokers<SimulatedNode> brokers;
    final List<Integer> brokerIds;
    final Observer observer;
    final Map<Integer, Integer> slots = new TreeMap<>();

    /** Includes the deleted topics. */
    final List<SimulatedTopic> allTopics = new ArrayList<>();

    long idleMillis;

    /** Must be incremented after each change of a topic. */
    long metadataVersion;

    /** Whether random faults are being injected. */
    boolean isChaotic = true;

    /** Whether a change of any partition's leader is a violation. */
    boolean leadersAreFixed;

    private final Map<Integer, TestDisk> disks = new TreeMap<>();

    LifecycleCluster(long seed, Observer observer) {
        this.random = new SplittableRandom(~seed);
        this.observer = observer;
        this.brokerIds = IntStream.rangeClosed(1, random.nextInt(3, 6)).boxed().toList();
        this.brokers = new SimulatedBrokers<>(seed, brokerIds.size(), broker -> new SimulatedNode(this, broker));
        this.idleMillis =
                anyOf(List.of(300L, 1_000L, 4_000L, BrokerConditions.NEVER_IDLE, BrokerConditions.NEVER_IDLE));
        brokerIds.forEach(this::chooseSlots);
        for (int count = random.nextInt(10, 31); count > 0; count--) {
            createTopic();
        }
    }

    void chooseSlots(int broker) {
        slots.put(broker, random.nextInt(2, 9));
    }

    void createTopic() {
        // A disk may be lost only if each group on it has other replicas.
        int factor = anyOf(List.of(brokers.losesDisks() ? 3 : 1, 3, 3, 3, brokerIds.size() == 5 ? 5 : 3));
        List<Integer> replicas = someOf(brokerIds, factor);
        Assignment.Kind kind = random.nextInt(7) == 0
                ? anyOf(List.of(Assignment.Kind.TIERED, Assignment.Kind.INTERNAL))
                : Assignment.Kind.ORDINARY;
        int number = allTopics.size() + 1;
        SimulatedGroup group = brokers.bootstrap(
                "t" + number, replicas, HashingStateMachine::new, scenario -> scenario.withSettings(RAFT));
        allTopics.add(new SimulatedTopic(number, replicas, group, kind, random.nextBoolean()));
        metadataVersion++;
    }

    void delete(SimulatedTopic topic) {
        topic.deleted = true;
        topic.group.end();
        metadataVersion++;
    }

    void setSpace(int broker, DiskSpace space) {
        if (diskOf(broker).space() != space) {
            brokers.note("the disk of broker " + broker + " is " + space);
            diskOf(broker).space(space);
        }
    }

    // Queries

    /** Returns the topics that have not been deleted. */
    List<SimulatedTopic> topics() {
        return allTopics.stream().filter(topic -> !topic.deleted).toList();
    }

    List<SimulatedTopic> topics(Assignment.Kind kind) {
        return topics().stream().filter(topic -> topic.kind == kind).toList();
    }

    SimulatedTopic topicOf(ReplicaId id) {
        return allTopics.get((int) id.topicId() - 1);
    }

    /** Returns the processes of those of the brokers that are up. */
    List<SimulatedNode> nodes(List<Integer> ids) {
        return ids.stream().map(brokers::process).filter(Objects::nonNull).toList();
    }

    TestDisk diskOf(int broker) {
        return disks.computeIfAbsent(broker, any -> new TestDisk());
    }

    BrokerConditions conditionsOf(int broker, boolean mayStart) {
        return new BrokerConditions(
                Objects.requireNonNull(slots.get(broker)),
                idleMillis,
                diskOf(broker).space(),
                false,
                mayStart,
                false);
    }

    long nowMillis() {
        return brokers.virtualMicros() / 1_000;
    }

    // Randomness

    /** Returns the duration of a task. While faults are injected, some tasks take much longer than usual. */
    long delayMicros(long usualMicrosMax) {
        return random.nextLong(isChaotic && random.nextInt(50) == 0 ? 100 * usualMicrosMax : usualMicrosMax);
    }

    <T> T anyOf(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    /** Returns up to {@code count} different choices, in random order. */
    <T> List<T> someOf(List<T> choices, int count) {
        List<T> shuffled = new ArrayList<>(choices);
        Collections.shuffle(shuffled, new Random(random.nextLong()));
        return shuffled.stream().limit(count).toList();
    }

    // Checks

    void check(boolean condition, SimulatedTopic topic, String violation) {
        if (!condition) {
            throw new SimulationFailure(Property.REPLICA_LIFECYCLE, violation + ": " + describe(topic));
        }
    }

    String describe(SimulatedTopic topic) {
        return topic + " at " + nowMillis() + " ms\n" + topic.history()
                + nodes(brokerIds).stream()
                        .map(node -> "\n" + node + "; " + node.stateOf(topic))
                        .collect(Collectors.joining());
    }
}
