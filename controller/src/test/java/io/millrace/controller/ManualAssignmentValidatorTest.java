package io.millrace.controller;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static io.millrace.controller.Samples.live;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.errors.TopicError;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests topics with a manual replica assignment. */
class ManualAssignmentValidatorTest {
    private static final ActorRef<ControllerReply> REPLY_TO =
            TestInbox.<ControllerReply>create().getRef();
    private static final int LIMIT = 5;

    private final ControllerDecisions decisions = new ControllerDecisions(
            LIMIT, () -> Samples.TOPIC_UUID, Samples.configuration(() -> ControllerSettings.DEFAULT));
    private ClusterMetadata metadata = cluster(1, 2, 3, 4);
    private LiveBrokers live = live(1, 2, 3, 4);

    private ControllerResult create(int partitions, int replicationFactor, List<List<Integer>> assignment) {
        return decide(
                TestCommands.createTopic("orders", partitions, replicationFactor, assignment, Map.of(), 1, REPLY_TO));
    }

    private ControllerResult grow(int partitions, List<List<Integer>> assignment) {
        return decide(TestCommands.alterTopic("orders", Map.of(), List.of(), partitions, assignment, 1, REPLY_TO));
    }

    private ControllerResult decide(ControllerCommand.Request request) {
        return decisions.decide(request, metadata, live, () -> ReplicaWeights.UNIFORM);
    }

    private static MetadataCommand command(ControllerResult decision) {
        return ((ControllerResult.Submit) decision).command();
    }

    private static String problem(ControllerResult decision) {
        return Failures.problemOf(((ControllerResult.Respond) decision).reply(), "assignment");
    }

    @Test
    void assignmentIsUsedEvenIfUneven() {
        List<List<Integer>> assignment = List.of(List.of(3, 1), List.of(3, 1));

        MetadataCommand created = Samples.createTopic(1, "orders", 2, assignment, new TreeMap<>());
        assertThat(command(create(0, 0, assignment))).isEqualTo(created);
        assertThat(command(create(2, 2, assignment))).isEqualTo(created);
    }

    @Test
    void countsMustMatchTheAssignment() {
        List<List<Integer>> assignment = List.of(List.of(1, 2), List.of(2, 3));
        assertThat(problem(create(3, 0, assignment)))
                .isEqualTo("the assignment lists 2 partitions, but the new partitions are 0 to 2");
        assertThat(problem(create(0, 3, assignment))).isEqualTo("partition 0 has 2 replicas, not 3");
        assertThat(problem(create(0, -1, assignment))).isEqualTo("partition 0 has 2 replicas, not -1");
        assertThat(((ControllerResult.Respond) create(0, 0, List.of())).reply())
                .as("neither a partition count nor an assignment")
                .isEqualTo(new ControllerReply.Failed(new TopicError.InvalidPartitions(0, LIMIT)));
        List<List<Integer>> tooMany = List.of(List.of(1), List.of(1), List.of(1), List.of(1), List.of(1), List.of(1));
        assertThat(((ControllerResult.Respond) create(0, 0, tooMany)).reply())
                .isEqualTo(new ControllerReply.Failed(new TopicError.InvalidPartitions(6, LIMIT)));
    }

    @Test
    void partitionsNeedEqualReplicaCountsAndDistinctBrokers() {
        assertThat(problem(create(0, 0, List.of(List.of(1, 2), List.of(3)))))
                .isEqualTo("partition 1 has 1 replicas, not 2");
        assertThat(problem(create(0, 0, List.of(List.of(1), List.of())))).isEqualTo("partition 1 needs a replica");
        assertThat(problem(create(0, 0, List.of(List.of(), List.of(1))))).isEqualTo("partition 0 needs a replica");
        assertThat(problem(create(0, 0, List.of(List.of(1, 2), List.of(3, 3)))))
                .isEqualTo("partition 1 lists a broker twice: [3, 3]");
    }

    @Test
    void brokersMustBeRegisteredAndNotDraining() {
        assertThat(problem(create(0, 0, List.of(List.of(1, 2), List.of(1, 9)))))
                .isEqualTo("partition 1 has a replica on a broker that is not registered: [1, 9]");
        metadata = apply(metadata, new MetadataCommand.SetBrokerState(1, 3, BrokerState.DRAINING));
        assertThat(problem(create(0, 0, List.of(List.of(1, 2), List.of(2, 3)))))
                .isEqualTo("partition 1: broker 3 is draining");
    }

    @Test
    void eachPartitionNeedsAReachableMajority() {
        live = live(1, 2);
        assertThat(command(create(0, 0, List.of(List.of(3, 1, 2))))).isInstanceOf(MetadataCommand.CreateTopic.class);
        assertThat(problem(create(0, 0, List.of(List.of(1, 2, 3), List.of(1, 3, 4)))))
                .isEqualTo("partition 1 could not elect a leader: only 1 of brokers [1, 3, 4] can be reached");
    }

    @Test
    void addedPartitionsUseTheAssignment() {
        metadata = apply(metadata, Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2))));
        TopicMetadata before = metadata.topic("orders").orElseThrow();
        List<List<Integer>> assignment = List.of(List.of(3, 4), List.of(3, 1));

        MetadataCommand growth = command(grow(3, assignment));

        assertThat(growth)
                .isEqualTo(new MetadataCommand.AlterTopic(1, "orders", before.id(), new TreeMap<>(), assignment, ""));
        metadata = apply(metadata, growth);
        assertThat(((ControllerResult.Respond) grow(3, assignment)).reply())
                .as("a retry after a lost response")
                .isInstanceOf(ControllerReply.TopicAltered.class);
        assertThat(problem(grow(3, List.of(List.of(4, 3), List.of(3, 1)))))
                .as("a different assignment")
                .isEqualTo("the assignment lists 2 partitions, but none is being added");
    }

    @Test
    void assignmentAppliesOnlyToNewPartitions() {
        metadata = apply(metadata, Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2), List.of(1, 2))));
        assertThat(problem(grow(1, List.of(List.of(3, 1)))))
                .isEqualTo("an assignment applies only to new partitions, which start at 2; "
                        + "reassign existing partitions instead");
        assertThat(problem(grow(5, List.of(List.of(3, 1)))))
                .isEqualTo("the assignment lists 1 partition, but the new partitions are 2 to 4");
    }

    @Test
    void addedPartitionsAreValidatedLikeNewOnes() {
        metadata = apply(metadata, Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2))));
        assertThat(problem(grow(0, List.of(List.of(3, 4)))))
                .isEqualTo("the assignment lists 1 partition, but none is being added");
        assertThat(problem(grow(2, List.of(List.of(3))))).isEqualTo("partition 1 has 1 replicas, not 2");
        assertThat(problem(grow(2, List.of(List.of(3, 9)))))
                .isEqualTo("partition 1 has a replica on a broker that is not registered: [3, 9]");
    }
}
