package io.millrace.broker;

import io.millrace.api.health.ClusterClock;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.raft.log.cache.CacheBudget;
import io.millrace.partition.raft.log.cache.OpenLogs;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import java.util.concurrent.TimeUnit;

/** The thread-safe objects through which a broker's components share state without sending messages. */
record SharedState(
        MetadataView metadata,
        LiveSettings liveSettings,
        BrokerLiveness liveness,
        LeaderView leaders,
        DiskReport diskReport,
        CacheBudget caches,
        OpenLogs openLogs,
        ClusterClock clocks,
        CompactionScheduler compaction) {

    static SharedState create(BrokerSettings settings, MetadataView metadata, BrokerLiveness liveness) {
        DiskReport diskReport = new DiskReport();
        ClusterClock clocks = new ClusterClock(System::currentTimeMillis, SharedState::monotonicMillis);
        return new SharedState(
                metadata,
                new LiveSettings(settings, () -> metadata.current().brokerSettings()),
                liveness,
                new LeaderView(),
                diskReport,
                new CacheBudget(settings.cache()),
                new OpenLogs(),
                clocks,
                new CompactionScheduler(
                        settings.compaction(),
                        () -> diskReport.state().freeBytes()
                                - settings.diskReserve().bytes(),
                        clocks::latestMillis));
    }

    /** The monotonic clock that all components use for timeouts and deadlines. */
    static long monotonicMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }
}
