package io.millrace.controller;

import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.sim.SimulatedBrokers;
import io.millrace.partition.sim.SimulatedGroup;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A broker's process, from its start to its end: what {@code ReplicaManager}, {@link MetadataReplica} and the cluster singleton do. It goes by its own replica of the
 * metadata, and by whom it can reach.
 */
final class SimulatedBroker implements SimulatedBrokers.Software {
    /** Until others are held for lost; they are back at once. */
    private static final long PATIENCE_MILLIS = 2_000;

    private static final long AGAIN_MILLIS = 1_000;

    /** Which wish, and which life of the replica knows it. */
    private record Told(long index, int life) {}

    private final int id;
    private final ClusterSimulation cluster;
    private final SimulatedBrokers<SimulatedBroker> brokers;
    private final SimulatedGroup group;

    private ClusterMetadata metadata = ClusterMetadata.EMPTY;
    /** What it knows was all that there was, once in this process. */
    private boolean caughtUp;

    private int lifeCaughtUp;

    private final Map<Integer, Long> reachedMillis = new HashMap<>();
    private final Map<SimulatedGroup, Told> targets = new HashMap<>();
    private final Set<MetadataCommand.PartitionReassigned> reportedMoves = new LinkedHashSet<>();
    /** Until when, by the number of the command. */
    private final Map<Long, Long> held = new TreeMap<>();

    /** Where to answer, by the number of the command. */
    private final Map<Long, Integer> taken = new TreeMap<>();

    private @Nullable SimulatedController controller;
    private long againMillis;

    SimulatedBroker(int id, ClusterSimulation cluster) {
        this.id = id;
        this.cluster = cluster;
        this.brokers = cluster.brokers();
        this.group = cluster.metadataGroup();
    }

    int id() {
        return id;
    }

    long nowMillis() {
        return brokers.nowMillis(id);
    }

    ClusterMetadata metadata() {
        return metadata;
    }

    @Override
    public void tick() {
        if (!group.isRunBy(id)) {
            group.run(id);
        }
        lookAround();
        readMetadata();
        runController();
        passOn();
        answerProposals();
        boolean again = nowMillis() - againMillis >= AGAIN_MILLIS;
        if (again) {
            againMillis = nowMillis();
            updateMembers();
        }
        if (caughtUp) {
            replicas();
        }
        if (again) {
            register();
            repeatOldReports();
            reportMoves();
            reportLoad();
        }
    }

    // ----------------------------------------------------------------------------------------------------- the others

    private void lookAround() {
        for (int other : cluster.brokerIds()) {
            if (brokers.canReach(id, other) || !reachedMillis.containsKey(other)) {
                reachedMillis.put(other, nowMillis());
            }
        }
    }

    private NavigableSet<Integer> reachable() {
        NavigableSet<Integer> reachable = new TreeSet<>();
        reachedMillis.forEach((other, millis) -> {
            if (nowMillis() - millis < PATIENCE_MILLIS) {
                reachable.add(other);
            }
        });
        reachable.add(id);
        return reachable;
    }

    LiveBrokers live() {
        return Samples.live(reachable().stream().mapToInt(broker -> broker).toArray());
    }

    /** Where the controller runs, as far as can be seen from here: on the broker that has been up for longest. */
    private Optional<Integer> controllerAt() {
        return reachable().stream()
                .min(Comparator.<Integer>comparingLong(brokers::startedMicros)
                        .thenComparing(Comparator.naturalOrder()));
    }

    private void tellController(Consumer<SimulatedBroker> message) {
        controllerAt().ifPresent(at -> brokers.send(id, at, message));
    }

    private void runController() {
        if (!controllerAt().equals(Optional.of(id))) {
            controller = null;
        } else if (controller == null) {
            controller = new SimulatedController(this, cluster.nextController(), cluster.quorumSize());
        }
        if (controller != null) {
            controller.tick();
        }
    }

    /** The next one begins at once, and knows nothing of this one. */
    void endController() {
        controller = null;
    }

    /** Somebody asks the controller that runs here; nobody answers if none does. */
    void ask(ControllerCommand.Request request) {
        if (controller != null) {
            controller.ask(request);
        }
    }

    private void askController(ControllerCommand.Request request) {
        tellController(broker -> broker.ask(request));
    }

    // ------------------------------------------------------------------------------------------------------- metadata

    /** As {@link MetadataReplica} publishes it. */
    private void readMetadata() {
        Optional<CommandHistory.Machine> replica = group.stateOn(id).map(CommandHistory.Machine.class::cast);
        boolean knowsAll = replica.filter(CommandHistory.Machine::knowsAll).isPresent();
        if (knowsAll) {
            lifeCaughtUp = group.lives(id);
        }
        if (lifeCaughtUp == group.lives(id) || !caughtUp) {
            replica.ifPresent(state -> metadata = state.metadata());
        }
        caughtUp |= knowsAll;
    }

    private void updateMembers() {
        if (group.isServedBy(id)) {
            group.setMembers(id, metadata.quorum().target(), MetadataReplica.learners(metadata, reachable()));
        }
    }

    /** @return the command's number; it may be lost, or applied much later */
    long propose(SimulatedController by, MetadataCommand command) {
        long number = group.nextValue();
        cluster.commands().propose(number, by, command);
        held.put(number, nowMillis() + cluster.proposalDelayMillis());
        passOn();
        return number;
    }

    /** Proposals to the metadata's leader, some of them so late that another controller has taken over. */
    private void passOn() {
        OptionalInt leader = group.leaderKnownTo(id);
        held.entrySet().removeIf(proposal -> {
            long number = proposal.getKey();
            boolean isDue = nowMillis() >= proposal.getValue();
            if (isDue && leader.isPresent()) {
                brokers.send(id, leader.getAsInt(), broker -> broker.take(number, id));
            }
            return isDue;
        });
    }

    private void take(long number, int asker) {
        if (group.isServedBy(id)) {
            taken.put(number, asker);
            group.append(id, number);
        }
    }

    private void answerProposals() {
        taken.entrySet().removeIf(proposal -> {
            long number = proposal.getKey();
            Optional<CommandHistory.Outcome> outcome =
                    cluster.commands().outcomeOf(number).filter(known -> known.index() <= metadata.appliedIndex());
            outcome.ifPresent(known -> brokers.send(id, proposal.getValue(), broker -> broker.answered(number, known)));
            return outcome.isPresent();
        });
    }

    private void answered(long number, CommandHistory.Outcome outcome) {
        if (controller != null) {
            controller.answered(number, outcome);
        }
    }

    // ------------------------------------------------------------------------------------------------------- replicas

    private BrokerRegistration registration() {
        return Samples.broker(id, "directory-" + id + "-" + brokers.disksLost(id));
    }

    private boolean isRegistered() {
        return metadata.broker(id).equals(Optional.of(registration()));
    }

    private void register() {
        if (!isRegistered()) {
            askController(new ControllerCommand.RegisterBroker(
                    Optional.empty(), false, "member-" + id, registration(), 1_000, NoReplies.REF));
        }
    }

    /** Runs those that the metadata gives this broker, and deletes the others. */
    private void replicas() {
        cluster.groups().forEach((name, replica) -> {
            Optional<TopicMetadata> topic = name.topicIn(metadata);
            boolean isHere =
                    topic.filter(known -> known.isOn(id, name.partition())).isPresent();
            if (isHere && isRegistered()) {
                if (!replica.isRunBy(id)) {
                    replica.run(id);
                }
                topic.flatMap(known -> known.reassignment(name.partition()))
                        .ifPresent(
                                wish -> tell(replica, wish, topic.orElseThrow().wanted(name.partition())));
            } else if (!isHere && name.topicId() <= metadata.appliedIndex() && replica.isOnDiskOf(id)) {
                replica.delete(id);
            }
        });
    }

    private void tell(SimulatedGroup replica, Reassignment wish, List<Integer> brokersWanted) {
        Told now = new Told(wish.index(), replica.lives(id));
        if (!now.equals(targets.put(replica, now))) {
            replica.tellTarget(id, brokersWanted);
        }
    }

    /** Some partitions have much more to do than others. */
    private void reportLoad() {
        Map<Long, List<PartitionLoad>> led = new TreeMap<>();
        cluster.groups().forEach((name, replica) -> {
            if (replica.isServedBy(id)) {
                long bytes = (name.topicId() + name.partition()) % 5 << 20;
                led.computeIfAbsent(name.topicId(), unused -> new ArrayList<>())
                        .add(new PartitionLoad(name.partition(), 100 * bytes, 0, bytes, bytes, bytes >> 10));
            }
        });
        BrokerLoad load = new BrokerLoad(
                id,
                false,
                led.entrySet().stream()
                        .map(topic -> new TopicLoad(topic.getKey(), topic.getValue()))
                        .toList());
        tellController(broker -> broker.reported(load));
    }

    private void reported(BrokerLoad load) {
        if (controller != null) {
            controller.reported(load);
        }
    }

    /** The controller wants another leader. */
    void handOver(LeaderMove move) {
        cluster.leaderIsMoved();
        SimulatedGroup moved =
                cluster.groups().get(new ClusterSimulation.GroupName(move.topic(), move.topicId(), move.partition()));
        if (moved != null) {
            brokers.send(id, move.from(), broker -> moved.tellToHandOver(move.from(), move.to()));
        }
    }

    /** Those led here that are where they were to go. */
    private void reportMoves() {
        List<MetadataCommand.PartitionReassigned> done = new ArrayList<>();
        cluster.groups().forEach((name, replica) -> name.topicIn(metadata)
                .flatMap(topic -> topic.reassignment(name.partition()))
                .filter(wish -> wish.target().isPresent()
                        && replica.settledOn(id)
                                .equals(Optional.of(Set.copyOf(wish.target().get()))))
                .ifPresent(wish -> done.add(new MetadataCommand.PartitionReassigned(
                        name.topic(), name.topicId(), name.partition(), wish.index()))));
        reportedMoves.addAll(done);
        report(done);
    }

    /** A report may arrive twice and late: here at the worst moment, when its partition is to move again. */
    private void repeatOldReports() {
        List<MetadataCommand.PartitionReassigned> overtaken = reportedMoves.stream()
                .filter(done -> metadata.topic(done.topic())
                        .filter(topic -> topic.id() == done.topicId())
                        .flatMap(topic -> topic.reassignment(done.partition()))
                        .filter(wish ->
                                wish.index() > done.index() && wish.target().isPresent())
                        .isPresent())
                .toList();
        overtaken.forEach(reportedMoves::remove);
        report(overtaken);
    }

    private void report(List<MetadataCommand.PartitionReassigned> done) {
        if (!done.isEmpty()) {
            askController(new ControllerCommand.CompleteReassignments(done, 1_000, NoReplies.REF));
        }
    }
}
