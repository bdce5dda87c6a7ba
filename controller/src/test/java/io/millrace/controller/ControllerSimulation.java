package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.BrokerDowntimeTracker;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.Applied;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.controller.reassignment.AutoReassignments;
import io.millrace.controller.reassignment.ReplicaBalanceManager;
import io.millrace.raft.membership.ReassigningGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A deterministic simulation of the controller on virtual time. It runs the real decision logic, metadata state machine
 * and reassignment rules, but without logs. Brokers fail and return, controllers stop at any moment, and proposals are
 * lost or applied after their controller has stopped. An operator drains, reassigns, cancels and rebalances. Brokers
 * see the metadata with a delay.
 */
final class ControllerSimulation {
    private static final long TICK_MILLIS = 1_000;
    private static final int LATE_TICKS_MAX = 4;
    private static final int QUIET_TICKS_MAX = 3_000;
    static final ControllerSettings SETTINGS = settings();

    /** A proposal in flight. */
    private record Proposal(@Nullable ControllerState proposer, MetadataCommand command, int dueTick, boolean lost) {}

    /** The state of one controller, from its claim until it stops. */
    private static final class ControllerState {
        final long epoch;
        final BrokerDowntimeTracker downtime = new BrokerDowntimeTracker();
        final ReplicaBalanceManager balance = new ReplicaBalanceManager(SETTINGS::reassignments);
        final AutoReassignments reassignments = new AutoReassignments(balance, new ClusterLoad());
        boolean hasProposed;
        long decidedIndex;

        ControllerState(long epoch) {
            this.epoch = epoch;
        }
    }

    private record GroupId(String topic, long topicId, int partition) {}

    private final Random random;
    private final int brokers;
    private final SimulatedOperator operator;
    /** The metadata after each entry. */
    private final List<ClusterMetadata> history = new ArrayList<>();

    private final Set<Integer> down = new TreeSet<>();
    private final Map<GroupId, ReassigningGroup> groups =
            new TreeMap<>(Comparator.comparingLong(GroupId::topicId).thenComparingInt(GroupId::partition));
    private final List<Proposal> proposals = new ArrayList<>();
    private final Map<Integer, Integer> seenBy = new HashMap<>();
    private final ControllerDecisions decisions =
            new ControllerDecisions(100, () -> Samples.TOPIC_UUID, Samples.configuration(() -> SETTINGS));
    private @Nullable ControllerState activeController;
    private int tick;
    private boolean faults = true;
    private int commands;
    private int stale;
    private int counted;
    /** The number of the counted command after which its controller stops; 0 for none. */
    private int stopAfterCommand;

    private boolean lastIsLost;

    ControllerSimulation(long seed, int brokers) {
        this.random = new Random(seed);
        this.brokers = brokers;
        this.operator = new SimulatedOperator(random, 1, 3);
        ClusterMetadata metadata = ClusterMetadata.EMPTY;
        history.add(metadata);
        apply(new MetadataCommand.ClaimController(0, 1, "c"));
        for (int broker = 1; broker <= brokers; broker++) {
            apply(Samples.register(1, broker));
        }
        activeController = new ControllerState(1);
    }

    private static ControllerSettings settings() {
        ControllerSettings defaults = ControllerSettings.DEFAULT;
        return new ControllerSettings(
                defaults.partitionsPerTopicMax(),
                defaults.requestsWaitingMax(),
                defaults.requestTimeoutMax(),
                defaults.retryDelayMin(),
                defaults.retryDelayMax(),
                defaults.claimTimeout(),
                defaults.deposedPause(),
                defaults.decisionLogSize(),
                defaults.cycle(),
                defaults.leaderBalance(),
                new ControllerSettings.ReassignmentSettings(
                        Duration.ofSeconds(1), 3, 0, Duration.ofSeconds(30), false, 3));
    }

    ClusterMetadata metadata() {
        return history.get(history.size() - 1);
    }

    int commands() {
        return commands;
    }

    /** Returns the number of commands since {@link #stopControllerAfter}. */
    int commandsCounted() {
        return counted;
    }

    void withoutFaults() {
        faults = false;
    }

    /**
     * Starts counting commands.
     *
     * @param command the one-based number of the command after which its controller stops; 0 for none
     * @param isLost whether that command is lost
     */
    void stopControllerAfter(int command, boolean isLost) {
        counted = 0;
        stopAfterCommand = command;
        lastIsLost = isLost;
    }

    int stale() {
        return stale;
    }

    // Cluster

    private LiveBrokers live() {
        return Samples.live(IntStream.rangeClosed(1, brokers)
                .filter(broker -> !down.contains(broker))
                .toArray());
    }

    private MetadataResult apply(MetadataCommand command) {
        ClusterMetadata before = metadata();
        Applied applied = before.apply(before.appliedIndex() + 1, command);
        history.add(applied.next());
        for (TopicMetadata topic : applied.next().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                List<Integer> bootstrapReplicas = topic.bootstrapReplicas(partition);
                groups.computeIfAbsent(
                        new GroupId(topic.name(), topic.id(), partition),
                        id -> new ReassigningGroup(bootstrapReplicas));
            }
        }
        groups.keySet()
                .removeIf(id -> applied.next()
                        .topic(id.topic())
                        .filter(topic -> topic.id() == id.topicId())
                        .isEmpty());
        return applied.result();
    }

    /** Returns a broker's view of the metadata, which may lag but never goes backward. */
    private ClusterMetadata viewOf(int broker) {
        int newest = history.size() - 1;
        int seen = Math.max(seenBy.getOrDefault(broker, 0), newest - (faults ? random.nextInt(3) : 0));
        seenBy.put(broker, seen);
        return history.get(seen);
    }

    void tick() {
        tick++;
        if (faults) {
            injectFaults();
        }
        deliver();
        runController();
        groups.forEach((id, group) -> {
            group.tick(broker -> !down.contains(broker), random);
            group.leader().ifPresent(leader -> lead(id, group, leader));
        });
        check();
    }

    private void injectFaults() {
        if (random.nextInt(20) == 0 && down.size() < brokers / 2) {
            down.add(1 + random.nextInt(brokers));
        }
        down.removeIf(broker -> random.nextInt(25) == 0);
        if (random.nextInt(15) == 0) {
            stopController();
        }
    }

    /** Stops the controller. Its pending proposals may still be applied later. */
    private void stopController() {
        activeController = null;
    }

    /** Passes the target to the group's leader, and reports completion repeatedly until the metadata reflects it. */
    private void lead(GroupId id, ReassigningGroup group, int leader) {
        Optional<Reassignment> known = viewOf(leader)
                .topic(id.topic())
                .filter(topic -> topic.id() == id.topicId())
                .flatMap(topic -> topic.reassignment(id.partition()));
        known.ifPresent(reassignment ->
                reassignment.target().ifPresent(target -> group.setTarget(target, reassignment.index())));
        OptionalLong done = group.completedRequest();
        if (done.isPresent()
                && known.filter(reassignment ->
                                reassignment.target().isPresent() && reassignment.index() == done.getAsLong())
                        .isPresent()
                && random.nextInt(3) == 0) {
            request(new ControllerCommand.CompleteReassignments(
                    List.of(new MetadataCommand.PartitionReassigned(
                            id.topic(), id.topicId(), id.partition(), done.getAsLong())),
                    1_000,
                    NoReplies.REF));
        }
    }

    // Controller

    private void deliver() {
        List<Proposal> due = proposals.stream()
                .filter(proposal -> proposal.dueTick() <= tick)
                .toList();
        proposals.removeAll(due);
        for (Proposal proposal : due) {
            boolean applied = !proposal.lost();
            MetadataResult result = applied ? apply(proposal.command()) : null;
            if (result instanceof MetadataResult.StaleController) {
                stale++;
            }
            ControllerState proposer = proposal.proposer();
            if (proposer == null && result instanceof MetadataResult.Claimed) {
                activeController = new ControllerState(metadata().controllerEpoch());
            } else if (proposer != null) {
                proposer.hasProposed = false;
                proposer.decidedIndex = applied ? metadata().appliedIndex() : proposer.decidedIndex;
            }
        }
    }

    private void runController() {
        ControllerState controller = activeController;
        if (controller == null) {
            boolean claims = proposals.stream().anyMatch(proposal -> proposal.proposer() == null);
            if (!claims && random.nextInt(3) == 0) {
                propose(null, new MetadataCommand.ClaimController(metadata().controllerEpoch(), 1, "c"));
            }
            return;
        }
        ClusterMetadata metadata = viewOf(0);
        controller.downtime.update(metadata.brokers().keySet(), live().ids(), tick * TICK_MILLIS);
        if (metadata.controllerEpoch() == controller.epoch) {
            controller.balance.cycle(metadata, live(), ReplicaWeights.UNIFORM);
        }
        if (!mayDecide(controller, metadata)) {
            return;
        }
        NavigableSet<Integer> lost = controller.downtime.downForAtLeast(
                SETTINGS.reassignments().replacementDelay().toMillis());
        controller
                .reassignments
                .next(metadata, live(), lost, SETTINGS.reassignments())
                .ifPresent(step -> propose(controller, step.command()));
    }

    private static boolean mayDecide(ControllerState controller, ClusterMetadata metadata) {
        return !controller.hasProposed
                && metadata.appliedIndex() >= controller.decidedIndex
                && metadata.controllerEpoch() == controller.epoch;
    }

    /** Sends a request to the controller. It is dropped if the controller is busy or there is none. */
    void request(ControllerCommand.Request request) {
        ControllerState controller = activeController;
        ClusterMetadata metadata = viewOf(0);
        if (controller == null || !mayDecide(controller, metadata)) {
            return;
        }
        ControllerResult decision = request instanceof ControllerCommand.RebalanceReplicas rebalance
                ? controller.balance.decide(rebalance.mode(), metadata, live(), ReplicaWeights.UNIFORM)
                : decisions.decide(request, metadata, live(), () -> ReplicaWeights.UNIFORM);
        if (decision instanceof ControllerResult.Submit submit) {
            propose(controller, submit.command());
        }
    }

    private void propose(@Nullable ControllerState proposer, MetadataCommand command) {
        boolean isLast = false;
        if (proposer != null) {
            proposer.hasProposed = true;
            commands++;
            counted++;
            isLast = counted == stopAfterCommand;
        }
        boolean lost = isLast ? lastIsLost : faults && random.nextInt(10) == 0;
        proposals.add(new Proposal(proposer, command, tick + 1 + (faults ? random.nextInt(LATE_TICKS_MAX) : 0), lost));
        if (isLast) {
            stopController();
        }
    }

    // Operator

    void sendOperatorRequest() {
        operator.nextRequest(metadata()).ifPresent(this::request);
    }

    void create(String name, int partitions, int replicationFactor) {
        request(SimulatedOperator.create(name, partitions, replicationFactor));
    }

    void setState(int broker, BrokerState state) {
        request(SimulatedOperator.setState(broker, state));
    }

    // Invariants

    private void check() {
        for (TopicMetadata topic : metadata().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                checkDistinctReplicas(topic, topic.replicas(partition));
                checkDistinctReplicas(topic, topic.targetReplicas(partition));
            }
        }
    }

    private void checkDistinctReplicas(TopicMetadata topic, List<Integer> replicas) {
        if (new HashSet<>(replicas).size() != replicas.size()
                || replicas.isEmpty()
                || !metadata().brokers().keySet().containsAll(replicas)) {
            throw new IllegalStateException("tick " + tick + ": " + topic);
        }
    }

    /** Stops all faults and requests, and runs until all operations have completed. */
    void runUntilConverged() {
        faults = false;
        down.clear();
        int end = tick + QUIET_TICKS_MAX;
        for (int quiet = 0; quiet < 10; ) {
            if (tick > end) {
                throw new IllegalStateException("did not converge: " + convergenceProblems());
            }
            tick();
            quiet = convergenceProblems().isEmpty() && proposals.isEmpty() && activeController != null ? quiet + 1 : 0;
        }
    }

    /** Returns the differences from the expected final state. */
    private List<String> convergenceProblems() {
        return ConvergenceCheck.problems(metadata(), live(), (topic, partition) -> {
            ReassigningGroup group = groups.get(new GroupId(topic.name(), topic.id(), partition));
            return group == null || group.hasLearners() ? Set.of() : group.voters();
        });
    }
}
