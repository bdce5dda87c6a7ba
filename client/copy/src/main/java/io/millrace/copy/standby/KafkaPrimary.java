package io.millrace.copy.standby;

import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.kafka.KafkaCluster;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.RecordSource;
import io.millrace.protocol.v1.Checkpoint;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * A Kafka as the primary of a standby.
 *
 * @param isPromoting whether a promotion is running. Any checkpoint can then be the last one, so the copy of the
 *     schemas is never skipped.
 */
record KafkaPrimary(KafkaCluster cluster, CopierStore store, String origin, boolean isPromoting) implements Primary {
    @Override
    public RecordSource records() {
        return cluster.records();
    }

    @Override
    public boolean hasAtomicCheckpoints() {
        return false;
    }

    @Override
    public Checkpoint takeCheckpoint() {
        return cluster.takeCheckpoint();
    }

    @Override
    public Checkpoint copyAhead(
            Checkpoint checkpoint, Checkpoint standbyState, Set<String> topics, List<String> problems) {
        Tasks.unlessRefused("ACLs", problems, () -> cluster.copyAcls(store, origin, topics, /* isWritable= */ true));
        Tasks.unlessRefused("schemas", problems, () -> cluster.copySchemas(checkpoint, isPromoting));
        return checkpoint;
    }

    @Override
    public Optional<Checkpoint> withTails(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd) {
        return Optional.empty();
    }

    @Override
    public boolean isDeleted(String topic, String id) {
        return cluster.isDeleted(topic, id);
    }

    @Override
    public void close() {
        cluster.close();
    }
}
