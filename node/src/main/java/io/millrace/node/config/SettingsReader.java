package io.millrace.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.metadata.TopicDefaults;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.metadata.TopicSettings.PlainRecordCompression;
import io.millrace.partition.raft.log.Retention;
import io.millrace.partition.raft.log.cache.CacheBudget;
import io.millrace.partition.raft.log.segment.LogSettings;
import io.millrace.partition.raft.model.RaftSettings;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordBatch;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;

/** The converter from a {@link Config} to {@link BrokerSettings}. It reports all invalid values at once. */
final class SettingsReader {
    private static final int KIB = 1024;
    private static final int MIB = 1024 * KIB;
    /** The space in an inter-broker frame that is not records: envelope, entry header, term and indexes. */
    private static final int FRAME_OVERHEAD = 64 * KIB;

    private static final Duration RETENTION_MAX = Duration.ofDays(100 * 365);
    /** The number of report intervals after which a broker's load report is stale. Reports may arrive late. */
    private static final int REPORTS_MISSED_MAX = 4;

    private final CheckedConfig config;

    private SettingsReader(CheckedConfig config) {
        this.config = config;
    }

    static BrokerSettings read(Config all, List<String> problemsSoFar) {
        CheckedConfig config = new CheckedConfig(all, problemsSoFar);
        BrokerSettings settings = new SettingsReader(config).read();
        if (!config.problems().isEmpty()) {
            throw new InvalidSettingsException(config.problems());
        }
        return AkkaOverlay.applyTo(settings, all);
    }

    private BrokerSettings read() {
        int problemsBefore = config.problems().size();
        int brokerId = config.intBetween("broker-id", 0, NetworkSettingsReader.BROKER_ID_MAX);
        boolean brokerIdValid = config.problems().size() == problemsBefore;
        int messageBytesMax = (int) config.bytesBetween("max-message-size", KIB, 64 * MIB);
        int requestBytesMax = (int) config.bytesBetween("max-request-size", KIB, 63 * MIB); // Clients accept 64 MiB.
        config.check(
                requestBytesMax / KIB >= messageBytesMax / KIB, // The default is 12 bytes above 1 MiB.
                "max-request-size",
                "is smaller than millrace.max-message-size, so a message of that size could never be sent");
        long frameBytes = config.akkaBytes("akka.remote.artery.advanced.maximum-frame-size");
        NetworkSettingsReader network = new NetworkSettingsReader(config);
        BrokerSettings.Cluster cluster = network.cluster(brokerId, brokerIdValid, frameBytes);
        BrokerSettings.ClientListener clientListener = network.clientListener(requestBytesMax);
        BrokerSettings.Http http = network.http(cluster);
        Path dataDir = config.path("data-dir").orElseGet(() -> {
            config.problem("data-dir", "is empty");
            return Path.of(".");
        });
        BrokerSettings settings = new BrokerSettings(
                brokerId,
                Optional.of(config.string("rack")).filter(rack -> !rack.isEmpty()),
                config.intBetween("capacity-percent", 1, 100_000) / 100.0,
                dataDir,
                new DiskReserve(config.bytesBetween("disk-reserve", 0, 1L << 60)),
                config.bytesBetween("scrub-rate", 0, 1L << 40),
                config.durationBetween("scrub-interval", Duration.ofMillis(1), Duration.ofDays(365)),
                new CompactionScheduler.Settings(
                        config.bytesBetween("compaction.key-table-size", 1 << 10, 1 << 30),
                        config.bytesBetween("compaction.throttle", 1 << 10, 1L << 40)),
                config.path("log-file"),
                logFormat(),
                cluster,
                clientListener,
                http,
                new SecuritySettingsReader(config).read(),
                messageBytesMax,
                requestBytesMax,
                (int) config.bytesBetween("max-decompressed-size", 64 * KIB, RecordBatch.DECOMPRESSED_BYTES_MAX),
                LogSettings.DEFAULT.withSegmentBytes(config.bytesBetween("segment-size", 64 * KIB, 1L << 30)),
                new CacheBudget.Limits(
                        config.bytesBetween("partition.cache-size", 0, 1L << 30),
                        Runtime.getRuntime().maxMemory() / 100 * config.intBetween("cache-heap-percent", 0, 90)),
                raft(frameBytes),
                partition(requestBytesMax, frameBytes),
                new Retention(
                        limited("retention-time", () -> config.durationBetween(
                                        "retention-time", Duration.ofMillis(1), RETENTION_MAX)
                                .toMillis()),
                        limited("max-storage-size", () -> config.bytesBetween("max-storage-size", 1, 1L << 53))),
                topicDefaults(),
                config.intBetween("default-partitions", 1, 1_000),
                config.flag("auto-create-topics"),
                config.durationBetween("cleanup-interval", Duration.ofSeconds(1), Duration.ofDays(1)),
                config.durationBetween("groups.offsets-retention", Duration.ofMinutes(1), Duration.ofDays(3650)),
                kafkaConsumers(),
                config.durationBetween("groups.initial-rebalance-delay", Duration.ZERO, Duration.ofMinutes(1)),
                new BrokerSettings.Transactions(
                        config.durationBetween("transactions.max-timeout", Duration.ofSeconds(1), Duration.ofHours(12)),
                        config.durationBetween(
                                "transactions.id-expiration", Duration.ofMinutes(1), Duration.ofDays(3650)),
                        config.durationBetween(
                                "transactions.orphan-check-interval", Duration.ofMillis(10), Duration.ofHours(1))),
                new BrokerSettings.Scheduling(
                        config.intBetween("scheduler.max-pending", 1, 100_000_000),
                        config.durationBetween(
                                "scheduler.cleanup-interval", Duration.ofMillis(100), Duration.ofHours(1))),
                tracing(),
                leaderBalance(),
                config.flag("follower-read"),
                config.intBetween("metrics.topics-max", 0, 100_000),
                config.durationBetween("shutdown-timeout", Duration.ofSeconds(1), Duration.ofMinutes(10)),
                new ControllerSettings.ReassignmentSettings(
                        ControllerSettings.DEFAULT.reassignments().checkInterval(),
                        config.intBetween("reassignment.max-per-broker", 1, 1_000),
                        config.durationBetween(
                                "replica-replacement-delay", Duration.ofSeconds(1), Duration.ofDays(365)),
                        isAutomatic("replica-rebalance"),
                        quorumSize()),
                reassignmentThrottle(),
                ConfigFactory.empty());
        network.checkPortsDiffer(settings.listenAddresses());
        return settings;
    }

    private BrokerSettings.TraceExport tracing() {
        String endpoint = config.string("tracing.endpoint");
        config.check(
                isHttpUrl(endpoint),
                "tracing.endpoint",
                "must be an http or https URL, such as http://localhost:4318/v1/traces");
        return new BrokerSettings.TraceExport(
                config.flag("tracing.enabled"),
                endpoint,
                config.string("tracing.service-name"),
                config.durationBetween("tracing.export-interval", Duration.ofMillis(10), Duration.ofMinutes(1)),
                config.intBetween("tracing.max-queued-spans", 16, 1_000_000),
                config.intBetween("tracing.max-records-per-write", 1, 1_000));
    }

    private static boolean isHttpUrl(String text) {
        try {
            return text.matches("https?://.+") && new URI(text).getHost() != null;
        } catch (URISyntaxException e) {
            return false;
        }
    }

    private int quorumSize() {
        int size = config.intBetween("cluster.quorum-size", 1, 5);
        config.check(size % 2 == 1, "cluster.quorum-size", "is " + size + ", but must be 1, 3 or 5");
        return size | 1;
    }

    private long reassignmentThrottle() {
        long bytesPerSecond = config.bytesBetween("reassignment.throttle", 0, Long.MAX_VALUE);
        // At a lower rate, new replicas might never catch up.
        return bytesPerSecond == 0 ? 0 : Math.min(Math.max(bytesPerSecond, MIB), 1L << 40);
    }

    private boolean isAutomatic(String key) {
        String mode = config.string(key);
        config.check(
                mode.equals("manual") || mode.equals("auto"), key, "is '" + mode + "', but must be manual or auto");
        return mode.equals("auto");
    }

    private BrokerSettings.KafkaConsumers kafkaConsumers() {
        Duration session = config.durationBetween(
                "groups.consumer.session-timeout", Duration.ofSeconds(1), Duration.ofMinutes(30));
        Duration classicMin =
                config.durationBetween("groups.min-session-timeout", Duration.ofMillis(100), Duration.ofMinutes(30));
        return new BrokerSettings.KafkaConsumers(
                session,
                config.durationBetween(
                        "groups.consumer.heartbeat-interval", Duration.ofMillis(10), session.dividedBy(2)),
                classicMin,
                config.durationBetween("groups.max-session-timeout", classicMin, Duration.ofDays(1)));
    }

    private BrokerSettings.LeaderBalance leaderBalance() {
        Duration report =
                config.durationBetween("leader-balance.report-interval", Duration.ofMillis(100), Duration.ofMinutes(5));
        Duration cycle =
                config.durationBetween("leader-balance.cycle-interval", Duration.ofMillis(100), Duration.ofHours(1));
        BalancerSettings balancer = new BalancerSettings(
                config.intBetween("leader-balance.threshold-percent", 1, 1_000) / 100.0,
                config.intBetween("leader-balance.transfers-per-cycle", 1, 10_000),
                config.durationBetween("leader-balance.settle-time", Duration.ZERO, Duration.ofDays(1))
                        .toMillis(),
                config.durationBetween("leader-balance.cooldown", Duration.ZERO, Duration.ofDays(1))
                        .toMillis(),
                REPORTS_MISSED_MAX * report.toMillis());
        return new BrokerSettings.LeaderBalance(
                report, cycle, config.flag("leader-balance.enabled") ? Optional.of(balancer) : Optional.empty());
    }

    private RaftSettings raft(long frameBytes) {
        long heartbeat = config.durationBetween("raft.heartbeat-interval", Duration.ofMillis(1), Duration.ofSeconds(60))
                .toMillis();
        long electionMin = config.durationBetween(
                        "raft.election-timeout-min", Duration.ofMillis(1), Duration.ofMinutes(5))
                .toMillis();
        long electionMax = config.durationBetween(
                        "raft.election-timeout-max", Duration.ofMillis(1), Duration.ofMinutes(5))
                .toMillis();
        long notice = config.durationBetween("raft.commit-notice-delay", Duration.ZERO, Duration.ofSeconds(10))
                .toMillis();
        int append = (int) config.bytesBetween("raft.append-size", KIB, 64 * MIB);
        int inflight = (int) config.bytesBetween("raft.inflight-bytes", KIB, 1L << 30);
        int messages = config.intBetween("raft.inflight-messages", 1, 100_000);
        long quiesce = config.durationBetween("raft.quiesce-after", Duration.ZERO, Duration.ofDays(36_500))
                .toMillis();
        long leaderSilenceTimeout = config.durationBetween(
                        "raft.leader-silence-timeout", Duration.ZERO, Duration.ofMinutes(5))
                .toMillis();
        boolean ordered = heartbeat < electionMin && electionMin <= electionMax;
        config.check(
                ordered,
                "raft.election-timeout-min",
                "must be greater than millrace.raft.heartbeat-interval and at most"
                        + " millrace.raft.election-timeout-max");
        config.check(
                append + FRAME_OVERHEAD <= frameBytes,
                "raft.append-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        return ordered
                ? new RaftSettings(heartbeat, electionMin, electionMax, notice, append, inflight, messages)
                        .withQuiesceAfterMillis(quiesce)
                        .withLeaderSilenceTimeoutMillis(leaderSilenceTimeout)
                : RaftSettings.DEFAULT;
    }

    private PartitionSettings partition(int requestBytesMax, long frameBytes) {
        int queue = (int) config.bytesBetween("partition.queue-bytes", KIB, 1L << 30);
        config.check(queue >= requestBytesMax, "partition.queue-bytes", "is less than millrace.max-request-size");
        int proposal = (int) config.bytesBetween("partition.proposal-size", KIB, 64 * MIB);
        config.check(
                proposal + FRAME_OVERHEAD <= frameBytes,
                "partition.proposal-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        int fetch = (int) config.bytesBetween("partition.fetch-size", KIB, 64 * MIB);
        config.check(
                fetch + FRAME_OVERHEAD <= frameBytes,
                "partition.fetch-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        return new PartitionSettings(
                queue,
                proposal,
                config.intBetween("partition.proposals-inflight", 1, 10_000),
                config.intBetween("partition.max-delayed-fetches", 1, 10_000_000),
                fetch,
                config.durationBetween("partition.producer-expiry", Duration.ofMinutes(1), Duration.ofDays(3_650))
                        .toMillis(),
                config.intBetween("partition.proposal-requests", 1, 100_000),
                config.durationBetween("partition.linger", Duration.ZERO, Duration.ofSeconds(1))
                        .toMillis());
    }

    private BrokerSettings.LogFormat logFormat() {
        String format = config.string("log-format");
        config.check(
                Set.of("text", "json").contains(format), "log-format", "is '" + format + "', but must be text or json");
        return format.equals("json") ? BrokerSettings.LogFormat.JSON : BrokerSettings.LogFormat.TEXT;
    }

    private long limited(String key, LongSupplier limit) {
        return List.of("unlimited", "-1", Long.toString(Long.MAX_VALUE)).contains(config.string(key))
                ? Retention.UNLIMITED
                : limit.getAsLong();
    }

    private TopicDefaults topicDefaults() {
        Duration flushInterval = config.durationBetween(
                "flush-interval", Duration.ZERO, Duration.ofMillis(TopicSettings.FLUSH_INTERVAL_MAX));
        String name = config.string("compression.type");
        Optional<Compression> type = CompressionTypes.forName(name);
        config.check(
                type.isPresent(), "compression.type", "is '" + name + "', but must be one of " + CompressionTypes.ANY);
        int threshold =
                (int) config.bytesBetween("compression.threshold", 0, PlainRecordCompression.THRESHOLD_BYTES_MAX);
        return new TopicDefaults(
                flushInterval.toMillis(),
                new PlainRecordCompression(type.orElse(Compression.NONE), threshold),
                config.flag("deduplication"));
    }
}
