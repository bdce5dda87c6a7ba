package io.millrace.node.lifecycle;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.recovery.LogSurvey;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The read-only access to this broker's replicas that a recovery from a lost majority needs. Thread-safe. */
public final class StoredReplicas {
    private static final Logger LOG = LoggerFactory.getLogger(StoredReplicas.class);

    private final ReplicaRegistry registry;

    public StoredReplicas(ReplicaRegistry registry) {
        this.registry = registry;
    }

    /** Returns whether the lifecycle has applied metadata that assigns the replica to this broker. */
    public boolean isAssigned(ReplicaId id) {
        return registry.find(id) != null;
    }

    /** Returns whether a replica has stopped for a recovery. Its files do not change until that has been decided. */
    public boolean isSuspended(ReplicaId id) {
        ReplicaAddress address = registry.find(id);
        return address != null && address.state instanceof LifecycleState.Suspended;
    }

    /**
     * Reads the end of a replica's log; see {@link LogSurvey#of}. Blocks.
     *
     * @return empty if the log is lost or corrupt. A replica that has never had an entry has an empty log instead.
     * @throws IOException if the disk fails
     */
    public Optional<LogSurvey> survey(ReplicaId id, TopicMetadata topic, long tailBytes, Consumer<RecordBatch> tail)
            throws IOException {
        Optional<LogSurvey> found = Optional.empty();
        try {
            SegmentedLog log = registry.openForReading(id).orElse(null);
            if (log != null) {
                try {
                    found = LogSurvey.of(
                            log,
                            registry.filesOf(id),
                            registry.host.spec(id, topic).dedup(),
                            tailBytes,
                            tail);
                } finally {
                    log.abandon();
                }
            }
        } catch (LogCorruptedException | CorruptRecordBatchException e) {
            LOG.warn("A recovery cannot use the log of {}: {}", id, e.getMessage());
            return Optional.empty();
        }
        boolean isNew = registry.host.isBootstrapMember(id, topic)
                && !registry.resources.openLogs().hasTraceOf(id);
        return found.filter(log -> log.lastIndex() > 0)
                .or(() -> Optional.of(LogSurvey.EMPTY).filter(any -> isNew));
    }
}
