package io.millrace.broker;

import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.disk.DiskReport;
import io.millrace.broker.health.Clocks;
import io.millrace.broker.routing.LeaderView;
import io.millrace.controller.BrokerLiveness;
import io.millrace.controller.MetadataView;
import io.millrace.partition.log.CacheSpace;
import io.millrace.partition.replica.OpenLogs;
import java.util.concurrent.TimeUnit;

/** The thread-safe objects through which a broker's components share state without sending messages. */
record SharedState(
        MetadataView metadata,
        LiveSettings liveSettings,
        BrokerLiveness liveness,
        LeaderView leaders,
        DiskReport diskReport,
        CacheSpace caches,
        OpenLogs openLogs,
        Clocks clocks) {

    static SharedState create(BrokerSettings settings) {
        MetadataView metadata = new MetadataView();
        return new SharedState(
                metadata,
                new LiveSettings(settings, () -> metadata.current().brokerSettings()),
                new BrokerLiveness(),
                new LeaderView(),
                new DiskReport(),
                new CacheSpace(settings.cache()),
                new OpenLogs(),
                new Clocks(System::currentTimeMillis, SharedState::monotonicMillis));
    }

    /** The monotonic clock that all components use for timeouts and deadlines. */
    static long monotonicMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }
}
