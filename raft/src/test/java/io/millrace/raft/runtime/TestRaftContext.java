package io.millrace.raft.runtime;

import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.routing.MemberRouter;
import io.millrace.raft.transport.PeerTransport;
import java.util.function.LongSupplier;

/** The resources of a member in a test, without metrics. */
public record TestRaftContext(
        Disk disk,
        OpenLogs openLogs,
        RaftSettings raft,
        LogSettings log,
        CacheBudget caches,
        MemberRouter peers,
        PeerTransport connections,
        ElectionLimiter electionLimiter,
        ReassignmentThrottle throttle,
        LongSupplier monotonicMillis,
        LongSupplier wallClockMillis)
        implements RaftContext {
    @Override
    public RaftMetrics metrics() {
        return new RaftMetrics() {};
    }
}
