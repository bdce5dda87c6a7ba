package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.SimulatedGroup;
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
 * One incarnation of a simulated broker. It models {@code ReplicaManager}, {@link MetadataReplica} and the cluster
 * singleton, using only its own metadata replica and its own view of reachability.
 */
final class SimulatedBroker implements SimulatedBrokers.BrokerProcess {
    /** The time until a silent broker counts as unreachable. It counts as reachable again immediately. */
    private static final long UNREACHABLE_AFTER_MILLIS = 2_000;

    private static final long PERIODIC_INTERVAL_MILLIS = 1_000;

    /** The reassignment that was last sent, and the replica incarnation that received it. */
    private record SentTarget(long index, int incarnation) {}

    private final int id;
    private final ClusterSimulation cluster;
    private final SimulatedBrokers<SimulatedBroker> brokers;
    private final SimulatedGroup group;

    private ClusterMetadata metadata = ClusterMetadata.EMPTY;
    /** Whether the metadata has been up to date at some point in this incarnation. */
    private boolean caughtUp;

    private int caughtUpIncarnation;

    private final Map<Integer, Long> reachedMillis = new HashMap<>();
    private final Map<SimulatedGroup, SentTarget> targets = new HashMap<>();
    private final Set<MetadataCommand.PartitionReassigned> reportedReassignments = new LinkedHashSet<>();
    /** The release times of delayed proposals, by command number. */
    private final Map<Long, Long> delayedProposals = new TreeMap<>();

    /** The brokers to reply to, by command number. */
    private final Map<Long, Integer> acceptedProposals = new TreeMap<>();

    private @Nullable SimulatedController controller;
    private long lastPeriodicMillis;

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
        updateReachability();
        readMetadata();
        runController();
        forwardProposals();
        replyToProposals();
        boolean runPeriodic = nowMillis() - lastPeriodicMillis >= PERIODIC_INTERVAL_MILLIS;
        if (runPeriodic) {
            lastPeriodicMillis = nowMillis();
            updateMembers();
        }
        if (caughtUp) {
            reconcileReplicas();
        }
        if (runPeriodic) {
            register();
            repeatOldReports();
            reportReassignments();
            reportLoad();
        }
    }

    // Other brokers

    private void updateReachability() {
        for (int other : cluster.brokerIds()) {
            if (brokers.canReach(id, other) || !reachedMillis.containsKey(other)) {
                reachedMillis.put(other, nowMillis());
            }
        }
    }

    private NavigableSet<Integer> reachable() {
        NavigableSet<Integer> reachable = new TreeSet<>();
        reachedMillis.forEach((other, millis) -> {
            if (nowMillis() - millis < UNREACHABLE_AFTER_MILLIS) {
                reachable.add(other);
            }
        });
        reachable.add(id);
        return reachable;
    }

    LiveBrokers live() {
        return Samples.live(reachable().stream().mapToInt(broker -> broker).toArray());
    }

    /** Returns the controller's broker as seen from here: the reachable one that has been up the longest. */
    private Optional<Integer> controllerAt() {
        return reachable().stream()
                .min(Comparator.<Integer>comparingLong(brokers::startedMicros)
                        .thenComparing(Comparator.naturalOrder()));
    }

    private void sendToController(Consumer<SimulatedBroker> message) {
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

    /** Stops the controller. A new one starts immediately, without the old one's state. */
    void stopController() {
        controller = null;
    }

    /** Passes a request to the local controller, or drops it if there is none. */
    void handleRequest(ControllerCommand.Request request) {
        if (controller != null) {
            controller.handleRequest(request);
        }
    }

    private void sendRequest(ControllerCommand.Request request) {
        sendToController(broker -> broker.handleRequest(request));
    }

    // Metadata

    /** Updates the local metadata as {@link MetadataReplica} would publish it. */
    private void readMetadata() {
        Optional<CommandHistory.Machine> replica = group.stateOn(id).map(CommandHistory.Machine.class::cast);
        boolean isCurrent = replica.filter(CommandHistory.Machine::isCaughtUp).isPresent();
        if (isCurrent) {
            caughtUpIncarnation = group.startCount(id);
        }
        if (caughtUpIncarnation == group.startCount(id) || !caughtUp) {
            replica.ifPresent(state -> metadata = state.metadata());
        }
        caughtUp |= isCurrent;
    }

    private void updateMembers() {
        if (group.isServedBy(id)) {
            group.setMembers(id, metadata.quorum().target(), MetadataReplica.learners(metadata, reachable()));
        }
    }

    /** @return the command's number; the command may be lost or applied much later */
    long propose(SimulatedController by, MetadataCommand command) {
        long number = group.nextValue();
        cluster.commands().propose(number, by, command);
        delayedProposals.put(number, nowMillis() + cluster.proposalDelayMillis());
        forwardProposals();
        return number;
    }

    /** Forwards proposals to the metadata leader. Some are delayed until after another controller has taken over. */
    private void forwardProposals() {
        OptionalInt leader = group.leaderKnownTo(id);
        delayedProposals.entrySet().removeIf(proposal -> {
            long number = proposal.getKey();
            boolean isDue = nowMillis() >= proposal.getValue();
            if (isDue && leader.isPresent()) {
                brokers.send(id, leader.getAsInt(), broker -> broker.acceptProposal(number, id));
            }
            return isDue;
        });
    }

    private void acceptProposal(long number, int proposerBroker) {
        if (group.isServedBy(id)) {
            acceptedProposals.put(number, proposerBroker);
            group.append(id, number);
        }
    }

    private void replyToProposals() {
        acceptedProposals.entrySet().removeIf(proposal -> {
            long number = proposal.getKey();
            Optional<CommandHistory.Outcome> outcome =
                    cluster.commands().outcomeOf(number).filter(known -> known.index() <= metadata.appliedIndex());
            outcome.ifPresent(
                    known -> brokers.send(id, proposal.getValue(), broker -> broker.onOutcome(number, known)));
            return outcome.isPresent();
        });
    }

    private void onOutcome(long number, CommandHistory.Outcome outcome) {
        if (controller != null) {
            controller.onOutcome(number, outcome);
        }
    }

    // Replicas

    private BrokerRegistration registration() {
        return Samples.broker(id, "directory-" + id + "-" + brokers.disksLost(id));
    }

    private boolean isRegistered() {
        return metadata.broker(id).equals(Optional.of(registration()));
    }

    private void register() {
        if (!isRegistered()) {
            sendRequest(new ControllerCommand.RegisterBroker(
                    Optional.empty(), false, "member-" + id, registration(), 1_000, NoReplies.REF));
        }
    }

    /** Runs the replicas that the metadata assigns to this broker, and deletes the others. */
    private void reconcileReplicas() {
        cluster.groups().forEach((name, replica) -> {
            Optional<TopicMetadata> topic = name.topicIn(metadata);
            boolean isHere = topic.filter(known -> known.hasReplicaOn(id, name.partition()))
                    .isPresent();
            if (isHere && isRegistered()) {
                if (!replica.isRunBy(id)) {
                    replica.run(id);
                }
                topic.flatMap(known -> known.reassignment(name.partition()))
                        .ifPresent(reassignment -> sendTarget(
                                replica, reassignment, topic.orElseThrow().targetReplicas(name.partition())));
            } else if (!isHere && name.topicId() <= metadata.appliedIndex() && replica.isOnDiskOf(id)) {
                replica.delete(id);
            }
        });
    }

    private void sendTarget(SimulatedGroup replica, Reassignment reassignment, List<Integer> targetBrokers) {
        SentTarget now = new SentTarget(reassignment.index(), replica.startCount(id));
        if (!now.equals(targets.put(replica, now))) {
            replica.setTarget(id, targetBrokers);
        }
    }

    /** Reports a skewed load, in which some partitions are much busier than others. */
    private void reportLoad() {
        Map<Long, List<PartitionLoad>> led = new TreeMap<>();
        cluster.groups().forEach((name, replica) -> {
            if (replica.isServedBy(id)) {
                long bytes = (name.topicId() + name.partition()) % 5 << 20;
                led.computeIfAbsent(name.topicId(), _ -> new ArrayList<>())
                        .add(new PartitionLoad(name.partition(), 100 * bytes, 0, bytes, bytes, bytes >> 10));
            }
        });
        BrokerLoad load = new BrokerLoad(
                id,
                false,
                led.entrySet().stream()
                        .map(topic -> new TopicLoad(topic.getKey(), topic.getValue()))
                        .toList());
        sendToController(broker -> broker.onLoadReport(load));
    }

    private void onLoadReport(BrokerLoad load) {
        if (controller != null) {
            controller.onLoadReport(load);
        }
    }

    /** Starts a leadership transfer for the controller. */
    void transferLeadership(LeaderMove move) {
        cluster.countLeaderTransfer();
        SimulatedGroup moved =
                cluster.groups().get(new ClusterSimulation.GroupName(move.topic(), move.topicId(), move.partition()));
        if (moved != null) {
            brokers.send(id, move.from(), broker -> moved.transferLeadership(move.from(), move.to()));
        }
    }

    /** Reports the completed reassignments of the partitions led here. */
    private void reportReassignments() {
        List<MetadataCommand.PartitionReassigned> done = new ArrayList<>();
        cluster.groups()
                .forEach((name, replica) -> name.topicIn(metadata)
                        .flatMap(topic -> topic.reassignment(name.partition()))
                        .filter(reassignment -> reassignment.target().isPresent()
                                && replica.settledOn(id)
                                        .equals(Optional.of(
                                                Set.copyOf(reassignment.target().get()))))
                        .ifPresent(reassignment -> done.add(new MetadataCommand.PartitionReassigned(
                                name.topic(), name.topicId(), name.partition(), reassignment.index()))));
        reportedReassignments.addAll(done);
        report(done);
    }

    /**
     * Resends old reports at the worst moment, when their partitions are being reassigned again. Real reports can also
     * arrive late or twice.
     */
    private void repeatOldReports() {
        List<MetadataCommand.PartitionReassigned> superseded = reportedReassignments.stream()
                .filter(done -> metadata.topic(done.topic())
                        .filter(topic -> topic.id() == done.topicId())
                        .flatMap(topic -> topic.reassignment(done.partition()))
                        .filter(reassignment -> reassignment.index() > done.index()
                                && reassignment.target().isPresent())
                        .isPresent())
                .toList();
        superseded.forEach(reportedReassignments::remove);
        report(superseded);
    }

    private void report(List<MetadataCommand.PartitionReassigned> done) {
        if (!done.isEmpty()) {
            sendRequest(new ControllerCommand.CompleteReassignments(done, 1_000, NoReplies.REF));
        }
    }
}
