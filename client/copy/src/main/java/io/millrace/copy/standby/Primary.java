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

    /**
     * Copies the state that may be ahead of the positions, as records are: schemas, access rules and scheduled
     * messages.
     *
     * @param own the current state of the standby
     * @param topics the names of the topics that have a copy
     * @return the checkpoint, which may now need further records, or list something as unavailable
     */
    Checkpoint copyAhead(Checkpoint checkpoint, Checkpoint own, Set<String> topics, List<String> problems);

    /** Adds the records that open transactions have kept from the copies. Returns empty if that is not possible. */
    Optional<Checkpoint> withTails(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd);

    /** Confirms that a topic which a checkpoint lacks was deleted. */
    boolean isDeleted(String topic, String id);

    @Override
    void close();
}
