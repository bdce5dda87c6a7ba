package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.coordinator.group.GroupLagCache;
import io.millrace.node.config.DiskReserve;
import io.millrace.node.lifecycle.ReplicaRegistry;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.TopicName;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.transport.PeerConnections;
import io.millrace.raft.transport.PeerRejections;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.health.HealthStatistics;
import io.millrace.requests.health.Problem;
import io.millrace.requests.health.Readiness;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Gauges for state that the broker already has. They are read on each scrape. */
public final class BrokerGauges {
    /** The sources of the gauges. All of them must be thread-safe. */
    public record Sources(
            int brokerId,
            String version,
            Readiness readiness,
            MetadataView metadata,
            LeaderView leaders,
            IntPredicate alive,
            PartitionGateway gateway,
            LongSupplier responseBytes,
            IntSupplier consumeStreams,
            LongSupplier cacheBytes,
            OpenLogs logs,
            ReplicaRegistry localReplicas,
            LedPartitions led,
            DiskReserve diskReserve,
            DiskReport disk,
            PeerConnections peerConnections,
            HealthService health,
            GroupLagCache groupLags) {}

    private final MeterRegistry registry;
    private final TopicMeters topics;
    private final Sources sources;
    private final MultiGauge logBytes;
    private final MultiGauge openTransactions;
    private final MultiGauge stableOffsetLag;
    private final GroupLagMeters groupLags;

    BrokerGauges(MeterRegistry registry, TopicMeters topics, Sources sources) {
        this.registry = registry;
        this.topics = topics;
        this.sources = sources;
        this.logBytes = MultiGauge.builder("millrace.log.bytes")
                .description("Size of the logs on this broker in bytes, excluding indexes and preallocated space.")
                .register(registry);
        this.openTransactions = MultiGauge.builder("millrace.partition.transactions.open")
                .description("Open transactions in the partitions that this broker leads, counted once per partition.")
                .register(registry);
        this.stableOffsetLag = MultiGauge.builder("millrace.stable.offset.lag.max")
                .description("The most offsets that an open transaction hides from committed reads, "
                        + "among the partitions that this broker leads.")
                .register(registry);
        this.groupLags = new GroupLagMeters(registry, topics.topicsMax());
        gauge(
                "millrace.build",
                "Always 1. The label gives the broker's version.",
                Tags.of("version", sources.version()),
                () -> 1);
        gauge(
                "millrace.ready",
                "1 if this broker is ready to serve clients, otherwise 0.",
                () -> sources.readiness().isReady() ? 1 : 0);
        gauge(
                "millrace.replicas.catching.up",
                "Replicas of this broker that have not caught up since its start. /ready fails until it is 0.",
                sources.readiness()::replicasBehind);
        gauge(
                "millrace.pending.requests",
                "Requests that this broker has accepted but not yet responded to.",
                sources.gateway()::pendingRequests);
        gauge(
                "millrace.pending.bytes",
                "Bytes of records in requests that this broker has accepted but not yet responded to.",
                sources.gateway()::pendingBytes);
        gauge(
                "millrace.response.buffer.bytes",
                "Memory reserved for responses that are being built or have not been sent yet, in bytes.",
                () -> sources.responseBytes().getAsLong());
        gauge(
                "millrace.consume.streams",
                "Open Consume streams, on which this broker is a group member on behalf of a client.",
                () -> sources.consumeStreams().getAsInt());
        gauge(
                "millrace.log.cache.bytes",
                "Bytes of recent log entries cached in memory for followers and for consumers at the end "
                        + "of the log.",
                () -> sources.cacheBytes().getAsLong());
        cluster();
        disk();
        health();
        gauge(
                "millrace.peer.connections",
                "Brokers to which this broker has a direct replication connection. Replication to the "
                        + "others is relayed by a third broker.",
                sources.peerConnections()::count);
        FunctionCounter.builder(
                        "millrace.raft.messages.dropped", sources.peerConnections(), PeerConnections::framesDropped)
                .description("Raft messages dropped because a send or receive queue of the replication port was full. "
                        + "Raft retransmits what is needed.")
                .register(registry);
        replicationPort();
    }

    private void replicationPort() {
        PeerConnections peers = sources.peerConnections();
        FunctionCounter.builder("millrace.peer.frames.sent", peers, PeerConnections::framesSent)
                .description("Frames sent or relayed to other brokers, excluding the heartbeats of connections.")
                .register(registry);
        gauge(
                "millrace.receive.buffer.bytes",
                "Memory held by input that is partly received or not yet processed, in bytes, for each port.",
                Tags.of("port", "replication"),
                peers::receiveBufferBytes);
        FunctionCounter.builder("millrace.peer.connections.rejected", peers.rejections(), PeerRejections::connections)
                .description("Connections to the replication port that were closed because of their handshake, an "
                        + "invalid frame, a timeout or a limit. A few are normal while a broker starts.")
                .register(registry);
        FunctionCounter.builder("millrace.raft.messages.rejected", peers.rejections(), PeerRejections::messages)
                .description("Raft messages that were ignored because no correct broker could have sent them.")
                .register(registry);
    }

    private void cluster() {
        gauge(
                "millrace.brokers.up",
                "Registered brokers that this broker can reach, including itself.",
                this::brokersUp);
        gauge(
                "millrace.brokers.registered",
                "Brokers registered in the cluster.",
                () -> sources.metadata().current().brokers().size());
        gauge(
                "millrace.partition.recoveries",
                "How often the existing partitions were recovered from a lost majority. Each time may have lost records.",
                () -> sources.metadata().current().topics().values().stream()
                        .flatMap(topic -> topic.recoveries().values().stream())
                        .mapToLong(PartitionRecovery::generation)
                        .sum());
        gauge(
                "millrace.feature.level",
                "The cluster's feature level according to this broker's metadata.",
                () -> sources.metadata().current().featureLevel());
        gauge(
                "millrace.feature.level.supported",
                "The highest feature level that this broker supports.",
                FeatureRange.SUPPORTED::max);
        gauge(
                "millrace.metadata.voters",
                "Voters of the metadata quorum.",
                () -> sources.metadata().current().quorum().voters().size());
        gauge("millrace.metadata.voters.up", "Metadata voters that this broker can reach and that can vote.", () -> {
            MetadataQuorum quorum = sources.metadata().current().quorum();
            return quorum.voters().stream()
                    .filter(voter ->
                            sources.alive().test(voter) && !quorum.recovering().contains(voter))
                    .count();
        });
        gauge(
                "millrace.controller.active",
                "1 if this broker is the controller according to its own metadata, otherwise 0.",
                () -> sources.metadata().current().controllerId().equals(OptionalInt.of(sources.brokerId())) ? 1 : 0);
        gauge(
                "millrace.topics",
                "Topics in the cluster, including internal topics.",
                () -> sources.metadata().current().topics().size());
        gauge(
                "millrace.leaders",
                "Partitions that this broker leads and that accept requests.",
                () -> sources.leaders().ledBy(sources.brokerId()));
        gauge(
                "millrace.replicas",
                "Replicas on this broker with an open log, including the metadata replica.",
                () -> sources.logs().count());
        gauge(
                "millrace.replicas.passive",
                "Replicas on this broker that have stopped because they are idle.",
                sources.localReplicas()::passiveCount);
        FunctionCounter.builder("millrace.replica.wakeups", sources.localReplicas(), ReplicaRegistry::wakeUpCount)
                .description("Passive replicas on this broker that have started again.")
                .register(registry);
        FunctionCounter.builder("millrace.replica.evictions", sources.localReplicas(), ReplicaRegistry::evictionCount)
                .description("Replicas that had to stop because this broker was at passivation.active-replicas.")
                .register(registry);
    }

    private void health() {
        for (Problem problem : Problem.values()) {
            gauge(
                    "millrace.problems",
                    "Partitions, replicas or brokers affected by each problem of /api/v1/health. Updated "
                            + "every 5 seconds.",
                    Tags.of(
                            "problem",
                            problem.name(),
                            "severity",
                            problem.severity().name()),
                    () -> sources.health().last().problems().stream()
                            .filter(group -> group.problem() == problem)
                            .mapToInt(HealthReport.Group::count)
                            .sum());
        }
        statisticGauge(
                "millrace.partitions.under.replicated",
                "Partitions led by this broker with a replica that is unreachable or seconds behind, plus "
                        + "partitions without a leader, each counted by one broker.",
                HealthStatistics::underReplicated);
        statisticGauge(
                "millrace.partitions.offline",
                "Partitions in the cluster that have no leader, as known to this broker.",
                HealthStatistics::offlinePartitions);
        statisticGauge(
                "millrace.replication.lag.entries.max",
                "The largest follower lag, in log entries, among the partitions that this broker leads.",
                HealthStatistics::lagEntriesMax);
        statisticGauge(
                "millrace.uncommitted.entries.max",
                "The largest number of uncommitted log entries in any partition that this broker leads.",
                HealthStatistics::uncommittedEntriesMax);
    }

    private void statisticGauge(String name, String description, Function<HealthStatistics, Number> statistic) {
        gauge(name, description, () -> statistic.apply(sources.health().last().statistics()));
    }

    private long brokersUp() {
        return sources.metadata().current().brokers().keySet().stream()
                .filter(broker -> sources.alive().test(broker))
                .count();
    }

    private void disk() {
        gauge(
                "millrace.disk.free.bytes",
                "Space available to the broker on the disk of the data directory, in bytes.",
                () -> sources.disk().state().freeBytes());
        gauge(
                "millrace.disk.reserve.bytes",
                "The setting millrace.disk-reserve, in bytes.",
                () -> sources.diskReserve().bytes());
        for (DiskSpace space : DiskSpace.values()) {
            gauge(
                    "millrace.disk.space",
                    "1 for the current disk state, otherwise 0: NORMAL, LOW (leaders reject records), "
                            + "EXHAUSTED (followers also stop appending) or FULL (coordinators also stop).",
                    Tags.of("state", space.name()),
                    () -> sources.disk().space() == space ? 1 : 0);
        }
    }

    /** Updates the gauges that have one series per topic or group. */
    void refresh() {
        groupLags.update(sources.groupLags().latest());
        Map<String, ?> existing = sources.metadata().current().topics();
        Map<String, Long> bytesByLabel = new TreeMap<>();
        Map<String, Long> bytesByTopic =
                sources.logs().sizeBytesBy(member -> ReplicaId.of(member).topic());
        sources.localReplicas()
                .forEachPassive((replica, bytes) -> bytesByTopic.merge(replica.topic(), bytes, Long::sum));
        bytesByTopic.forEach((topic, bytes) -> {
            if (existing.containsKey(topic)) { // a log may outlive its topic for a moment
                topics.of(topic);
            }
            bytesByLabel.merge(label(topic), bytes, Long::sum);
        });
        register(logBytes, bytesByLabel);
        Map<String, Long> openByLabel = new TreeMap<>();
        Map<String, Long> lagByLabel = new TreeMap<>();
        sources.led().forEach((replica, meter) -> {
            if (!TopicName.isInternal(replica.topic())) {
                openByLabel.merge(label(replica.topic()), (long) meter.openTransactions(), Long::sum);
                lagByLabel.merge(label(replica.topic()), meter.stableOffsetLag(), Math::max);
            }
        });
        register(openTransactions, openByLabel);
        register(stableOffsetLag, lagByLabel);
    }

    private String label(String topic) {
        return topics.hasOwnSeries(topic) || TopicName.isInternal(topic) ? topic : TopicMeters.OTHER;
    }

    private static void register(MultiGauge gauge, Map<String, Long> byLabel) {
        gauge.register(
                byLabel.entrySet().stream()
                        .map(entry -> MultiGauge.Row.of(Tags.of("topic", entry.getKey()), entry.getValue()))
                        .toList(),
                true);
    }

    private void gauge(String name, String description, Supplier<Number> value) {
        gauge(name, description, Tags.empty(), value);
    }

    private void gauge(String name, String description, Tags tags, Supplier<Number> value) {
        Gauge.builder(name, value).description(description).tags(tags).register(registry);
    }
}
