package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;

/**
 * A simulated operator that randomly creates and deletes topics, drains brokers, reassigns partitions, rebalances, and
 * cancels these operations.
 */
final class SimulatedOperator {
    private static final long TIMEOUT_MILLIS = 1_000;
    private static final int TOPICS = 4;

    private final Random random;
    private final int replicasMin;
    private final int replicasMax;

    /** @param replicasMin the minimum replica count of the partitions that it creates or reassigns */
    SimulatedOperator(Random random, int replicasMin, int replicasMax) {
        this.random = random;
        this.replicasMin = replicasMin;
        this.replicasMax = replicasMax;
    }

    /** Returns the next random request, if any. */
    Optional<ControllerCommand.Request> nextRequest(ClusterMetadata metadata) {
        if (metadata.brokers().isEmpty()) {
            return Optional.empty();
        }
        List<Integer> brokers = new ArrayList<>(metadata.brokers().keySet());
        int broker = brokers.get(random.nextInt(brokers.size()));
        return switch (random.nextInt(7)) {
            case 0 -> Optional.of(setState(broker, BrokerState.DRAINING));
            case 1, 2 -> Optional.of(setState(broker, BrokerState.ACTIVE));
            case 3 -> Optional.of(create(someTopic(), 1 + random.nextInt(6), replicas(brokers.size())));
            case 4 ->
                Optional.of(new ControllerCommand.RebalanceReplicas(
                        random.nextInt(3) == 0
                                ? ControllerCommand.RebalanceReplicas.Mode.STOP
                                : ControllerCommand.RebalanceReplicas.Mode.START,
                        TIMEOUT_MILLIS,
                        NoReplies.REF));
            case 5 ->
                random.nextInt(10) == 0
                        ? Optional.of(new ControllerCommand.DeleteTopic(someTopic(), 0, TIMEOUT_MILLIS, NoReplies.REF))
                        : Optional.empty();
            default -> reassign(metadata, brokers);
        };
    }

    /** A request to add or remove a metadata voter. With a minimum above 1, no removal lowers the number of disks that
     * the quorum may lose. */
    Optional<ControllerCommand.Request> changeVoter(ClusterMetadata metadata) {
        int broker = 1 + random.nextInt(Math.max(1, metadata.brokers().size()));
        boolean isVoter = metadata.quorum().target().contains(broker);
        MetadataQuorum quorum = metadata.quorum();
        // Requests can queue up, so with a minimum, only one fixed broker is ever removed.
        boolean keepsTolerance = quorum.voters().equals(quorum.target())
                && (isVoter
                        ? broker == 1 && quorum.voters().size() == replicasMin + 1
                        : quorum.voters().size() == replicasMin);
        return replicasMin > 1 && !keepsTolerance
                ? Optional.empty()
                : Optional.of(new ControllerCommand.SetVoter(broker, !isVoter, TIMEOUT_MILLIS, NoReplies.REF));
    }

    private String someTopic() {
        return "topic-" + random.nextInt(TOPICS);
    }

    private int replicas(int brokers) {
        return Math.min(brokers, replicasMin + random.nextInt(replicasMax - replicasMin + 1));
    }

    static ControllerCommand.Request create(String name, int partitions, int replicationFactor) {
        return TestCommands.createTopic(
                name, partitions, replicationFactor, List.of(), Map.of(), TIMEOUT_MILLIS, NoReplies.REF);
    }

    static ControllerCommand.Request setState(int broker, BrokerState state) {
        return new ControllerCommand.SetBrokerState(broker, state, false, TIMEOUT_MILLIS, NoReplies.REF);
    }

    /** Returns a random reassignment, cancellation or replication factor change. */
    private Optional<ControllerCommand.Request> reassign(ClusterMetadata metadata, List<Integer> brokers) {
        List<TopicMetadata> topics = new ArrayList<>(metadata.topics().values());
        if (topics.isEmpty()) {
            return Optional.empty();
        }
        TopicMetadata topic = topics.get(random.nextInt(topics.size()));
        if (random.nextInt(5) == 0) {
            return Optional.of(new ControllerCommand.SetReplicationFactor(
                    topic.name(),
                    replicas(brokers.size()),
                    random.nextBoolean(),
                    false,
                    TIMEOUT_MILLIS,
                    NoReplies.REF));
        }
        int partition = random.nextInt(topic.partitionCount());
        Collections.shuffle(brokers, random);
        List<Integer> to = random.nextInt(4) == 0 ? List.of() : brokers.subList(0, replicas(brokers.size()));
        return Optional.of(new ControllerCommand.ReassignPartitions(
                List.of(new ControllerCommand.Destination(topic.name(), partition, to)),
                random.nextBoolean(),
                false,
                TIMEOUT_MILLIS,
                NoReplies.REF));
    }
}
