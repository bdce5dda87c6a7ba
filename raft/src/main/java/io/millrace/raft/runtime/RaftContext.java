package io.millrace.raft.runtime;

import akka.actor.typed.DispatcherSelector;
import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.routing.MemberRouter;
import io.millrace.raft.transport.PeerTransport;
import java.util.function.LongSupplier;

/** The resources shared by all Raft members of a broker. */
public interface RaftContext {
    /** The configuration path of the dispatcher for blocking log I/O. */
    String LOG_DISPATCHER = "millrace.log-dispatcher";

    /** The configuration path of the dispatcher for the metadata member's actors and log I/O. */
    String METADATA_DISPATCHER = "millrace.metadata-dispatcher";

    /** The configuration path of the dispatcher that builds snapshots for prefix truncation, which can take minutes. */
    String SNAPSHOT_DISPATCHER = "millrace.snapshot-dispatcher";

    static DispatcherSelector logDispatcher(MemberId id) {
        return DispatcherSelector.fromConfig(id.isMetadata() ? METADATA_DISPATCHER : LOG_DISPATCHER);
    }

    /** Returns the disk that stores the logs. */
    Disk disk();

    /** Returns the registry to which each member adds its log. */
    OpenLogs openLogs();

    RaftSettings raft();

    LogSettings log();

    /** Returns the memory for recent entries. */
    CacheBudget caches();

    /** Returns the router that sends Raft messages. */
    MemberRouter peers();

    /** Returns the transport that delivers Raft messages and changes of reachability. */
    PeerTransport connections();

    /** Returns the limit on concurrent elections. */
    ElectionLimiter electionLimiter();

    /** Returns the limit on what leaders send to catching-up members. */
    ReassignmentThrottle throttle();

    RaftMetrics metrics();

    /** Returns a monotonic clock that keeps running while the process is paused. */
    LongSupplier monotonicMillis();

    /** Returns the clock, in epoch milliseconds, for timestamps in the log and for the term limit. */
    LongSupplier wallClockMillis();
}
