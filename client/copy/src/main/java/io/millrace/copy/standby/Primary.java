package io.millrace.copy.standby;

import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.log.RecordSource;
import io.millrace.protocol.v1.Checkpoint;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToLongFunction;

/** The cluster that a standby copies: a Millrace or a Kafka. One thread may call it. */
interface Primary extends AutoCloseable {
    RecordSource records();

    /** Returns whether its checkpoints have whole transactions, so that a failover can return to one. */
    boolean hasAtomicCheckpoints();

    /** Takes a checkpoint. If it lists anything as unavailable, only its topics and defaults may be used. */
    Checkpoint takeCheckpoint();

    /** Returns the topics with the current offsets of their logs. The result may lack all other state. */
    default Checkpoint readLogs() {
        return takeCheckpoint();
    }

    /**
     * Copies schemas, access rules and scheduled messages. Like records, and unlike positions, they may be newer in the
     * standby than its stored checkpoint, so they are copied at once and do not wait until the checkpoint is complete.
     *
     * @param standbyState the current state of the standby
     * @param topics the names of the topics that have a copy
     * @return the checkpoint to wait for. Its logs end later if scheduled messages were delivered in the meantime. It
     *     lists something as unavailable if, for example, the standby has refused scheduled messages.
     */
    Checkpoint copyAhead(Checkpoint checkpoint, Checkpoint standbyState, Set<String> topics, List<String> problems);

    /**
     * Returns the checkpoint with the committed records that the copies lack because they follow an open transaction
     * (see {@link OpenTails}). Returns empty if the copies lack other records too, or if these records cannot be added.
     */
    Optional<Checkpoint> withTails(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd);

    /**
     * Returns whether a topic that a checkpoint lacks was really deleted. A Kafka's checkpoint also lacks the topics
     * that {@code --topics} or an ACL excludes.
     */
    boolean isDeleted(String topic, String id);

    @Override
    void close();
}
