package io.millrace.partition.raft.runtime;

import akka.actor.typed.DispatcherSelector;
import io.millrace.partition.hosting.Scrubber;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.ReplicaMetrics;
import io.millrace.partition.raft.log.cache.CacheBudget;
import io.millrace.partition.raft.log.cache.OpenLogs;
import io.millrace.partition.raft.log.segment.LogSettings;
import io.millrace.partition.raft.log.storage.Disk;
import io.millrace.partition.raft.model.RaftSettings;
import io.millrace.partition.raft.routing.PeerRouter;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.transport.PeerTransport;
import java.util.function.LongSupplier;

/**
 * The resources shared by all replicas of a broker.
 *
 * @param disk stores the logs
 * @param openLogs the open logs, for the {@link Scrubber}
 * @param ledPartitions the partitions that this broker leads, with their load
 * @param caches memory for recent entries
 * @param electionLimiter limits concurrent elections
 * @param throttle limits what leaders send to catching-up members
 * @param metrics receives the measurements of all replicas
 * @param peers sends Raft messages
 * @param connections deliver Raft messages and changes of reachability
 * @param monotonicMillis a monotonic clock that keeps running while the process is paused
 * @param wallClockMillis epoch milliseconds; used for timestamps that leaders write to the log, and for the term limit
 */
public record ReplicaContext(
        Disk disk,
        OpenLogs openLogs,
        LedPartitions ledPartitions,
        RaftSettings raft,
        LogSettings log,
        CacheBudget caches,
        PeerRouter peers,
        PeerTransport connections,
        ElectionLimiter electionLimiter,
        ReassignmentThrottle throttle,
        ReplicaMetrics metrics,
        LongSupplier monotonicMillis,
        LongSupplier wallClockMillis) {
    /** The configuration path of the dispatcher for blocking log I/O. */
    public static final String LOG_DISPATCHER = "millrace.log-dispatcher";

    /** The configuration path of the dispatcher for the metadata replica's actors and log I/O. */
    public static final String METADATA_DISPATCHER = "millrace.metadata-dispatcher";

    /** The configuration path of the dispatcher that builds snapshots for prefix truncation, which can take minutes. */
    static final String SNAPSHOT_DISPATCHER = "millrace.snapshot-dispatcher";

    static DispatcherSelector logDispatcher(ReplicaId id) {
        return DispatcherSelector.fromConfig(id.isMetadata() ? METADATA_DISPATCHER : LOG_DISPATCHER);
    }

    public ReplicaContext withLog(LogSettings settings) {
        return new ReplicaContext(
                disk,
                openLogs,
                ledPartitions,
                raft,
                settings,
                caches,
                peers,
                connections,
                electionLimiter,
                throttle,
                metrics,
                monotonicMillis,
                wallClockMillis);
    }
}
