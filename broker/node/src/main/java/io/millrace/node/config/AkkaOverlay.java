package io.millrace.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.partition.hosting.BrokerRole;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The Akka settings that are derived from the broker's own: addresses, TLS, roles and directories. They override all other
 * sources, so that each value is configured in only one place.
 */
final class AkkaOverlay {
    static final String ORIGIN = "derived from millrace's settings";

    private AkkaOverlay() {}

    static BrokerSettings applyTo(BrokerSettings s, Config all) {
        HostPort cluster = s.cluster().address();
        HostPort http = s.http().advertised();
        Map<String, Object> overlay = new HashMap<>();
        overlay.put("akka.remote.artery.canonical.hostname", HostPort.uriHost(cluster.host()));
        overlay.put("akka.remote.artery.canonical.port", cluster.port());
        overlay.put("akka.remote.artery.bind.hostname", s.cluster().bind().host());
        overlay.put("akka.remote.artery.bind.port", s.cluster().bind().port());
        if (s.security().enabled()) {
            overlay.put("akka.remote.artery.transport", "tls-tcp");
        }
        overlay.put("akka.cluster.roles", List.of(BrokerRole.of(s.brokerId())));
        overlay.put("akka.management.http.hostname", HostPort.uriHost(http.host()));
        overlay.put("akka.management.http.port", http.port());
        overlay.put("akka.management.http.bind-hostname", s.http().address().host());
        overlay.put("akka.management.http.bind-port", s.http().address().port());
        overlay.put("millrace.journal.dir", s.dataDir().resolve("journal").toString());
        overlay.put(
                "akka.persistence.snapshot-store.local.dir",
                s.dataDir().resolve("snapshots").toString());
        Config akka = ConfigFactory.parseMap(overlay, ORIGIN).withFallback(all);
        return new BrokerSettings(
                s.brokerId(),
                s.rack(),
                s.capacity(),
                s.dataDir(),
                s.diskReserve(),
                s.redoLogBytes(),
                s.scrubBytesPerSecond(),
                s.scrubInterval(),
                s.passivation(),
                s.compaction(),
                s.remoteStorage(),
                s.logFile(),
                s.logFormat(),
                s.cluster(),
                s.clientListener(),
                s.http(),
                s.security(),
                s.messageBytesMax(),
                s.requestBytesMax(),
                s.decompressedBytesMax(),
                s.log(),
                s.cache(),
                s.producerStateBytes(),
                s.producerStateAgeMillisMin(),
                s.raft(),
                s.partition(),
                s.retention(),
                s.topicDefaults(),
                s.defaultPartitions(),
                s.autoCreateTopics(),
                s.cleanupInterval(),
                s.groupOffsetsRetention(),
                s.kafkaConsumers(),
                s.groupInitialRebalanceDelay(),
                s.transactions(),
                s.scheduling(),
                s.shareTrackedMax(),
                s.tracing(),
                s.leaderBalance(),
                s.followerRead(),
                s.metricsTopicsMax(),
                s.shutdownTimeout(),
                s.reassignments(),
                s.reassignmentBytesPerSecond(),
                akka);
    }
}
