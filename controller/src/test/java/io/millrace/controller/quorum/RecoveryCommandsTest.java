package io.millrace.controller.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Samples;
import io.millrace.controller.metadata.Applied;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataInvariants;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.api.PartitionRecovery;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The two metadata commands of a recovery, with the invariants and the snapshot format. */
class RecoveryCommandsTest {
    private ClusterMetadata metadata =
            Samples.apply(Samples.cluster(1, 2, 3), Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2))));
    private final long topicId = orders().id();

    @Test
    void partitionMustBeStoppedFirst() {
        assertThat(recover(0)).isZero();
        assertThat(orders().recoveryOf(0)).isEqualTo(PartitionRecovery.NONE);
    }

    @Test
    void sourceIsTheOnlyReplicaUntilTheOthersAreRebuilt() {
        stop(0);
        assertThat(recover(0)).isOne();

        long index = metadata.appliedIndex();
        assertThat(orders().replicas(0)).containsExactly(2);
        assertThat(orders().targetReplicas(0)).containsExactly(1, 2);
        assertThat(orders().gapsOf(0).skip(9)).isEqualTo(1_011);
        assertThat(orders().recoveryOf(0).index()).isEqualTo(index);
        assertThat(orders().minInSyncReplicas(0, 2)).isEqualTo(2);

        apply(new MetadataCommand.CompleteReassignments(
                1, List.of(new MetadataCommand.PartitionReassigned("orders", topicId, 0, index))));

        assertThat(orders().replicas(0)).containsExactly(1, 2);
        assertThat(orders().isRebuilding(0)).isFalse();
        assertThat(orders().recoveryOf(0).generation()).isOne();
    }

    @Test
    void delayedCommandsOfAnEarlierGenerationChangeNothing() {
        stop(0);
        recover(0);
        TopicMetadata recovered = orders();

        assertThat(stop(0)).isZero();
        assertThat(orders()).isEqualTo(recovered);
        stop(1);
        assertThat(recover(0)).isZero();
        assertThat(recover(1)).isOne();
    }

    private TopicMetadata orders() {
        return metadata.topic("orders").orElseThrow();
    }

    private int stop(int generation) {
        return apply(new MetadataCommand.StopPartitions(
                1, List.of(Samples.recovery(topicId, generation).stopped())));
    }

    private int recover(int generation) {
        return apply(new MetadataCommand.RecoverPartitions(1, List.of(Samples.recovery(topicId, generation))));
    }

    private int apply(MetadataCommand command) {
        Applied applied = metadata.apply(metadata.appliedIndex() + 1, command);
        assertThat(MetadataInvariants.brokenBy(metadata, applied.next())).isEmpty();
        metadata = applied.next();
        assertThat(MetadataCodec.decodeState(MetadataCodec.encodeState(metadata)))
                .isEqualTo(metadata);
        return ((MetadataResult.Changed) applied.result()).count();
    }
}
