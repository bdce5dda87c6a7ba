package io.millrace.node.config;

import static io.millrace.controller.setting.Setting.Scope.CONTROLLER;
import static io.millrace.controller.setting.Setting.Scope.DYNAMIC;
import static io.millrace.controller.setting.Setting.Scope.STATIC;
import static io.millrace.node.config.HoconType.DURATION;
import static io.millrace.node.config.HoconType.FLAG;
import static io.millrace.node.config.HoconType.LIST;
import static io.millrace.node.config.HoconType.TEXT;
import static io.millrace.node.config.HoconType.bytes;
import static io.millrace.node.config.HoconType.durations;
import static io.millrace.node.config.HoconType.either;
import static io.millrace.node.config.HoconType.ints;
import static io.millrace.node.config.HoconType.matching;
import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigValue;
import io.millrace.controller.config.CoordinatorCount;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.metadata.TopicSettings.PlainRecordCompression;
import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingCatalog;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordBatch;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The table of broker settings, with the scope, type and Kafka alias of each. Names are relative to {@code millrace}.
 * The defaults and descriptions come from {@code reference.conf}. {@link SettingsReader} checks how the values combine.
 */
public final class BrokerCatalog {
    static final int BROKER_ID_MAX = 1_000_000;
    static final int KIB = 1024;
    static final int MIB = 1024 * KIB;

    private static final HoconType<Integer> PORT = ints(1, 65_535);
    private static final HoconType<Integer> PORT_OR_ZERO = ints(0, 65_535);
    private static final HoconType<String> CODEC = HoconType.matching(
            "one of " + CompressionTypes.ANY,
            name -> CompressionTypes.forName(name).isPresent());

    private static final Config REFERENCE = BuiltInDefaults.REFERENCE;

    private static final List<Setting<?>> DOCUMENTED = List.of(
            define("broker-id", STATIC, ints(0, BROKER_ID_MAX), "broker.id"),
            define("rack", STATIC, TEXT, "broker.rack"),
            define("capacity-percent", DYNAMIC, ints(1, 100_000)),
            define("data-dir", STATIC, TEXT),
            define("disk-reserve", STATIC, bytes(0, 1L << 60)),
            define("scrub-rate", STATIC, bytes(0, 1L << 40)),
            define(
                    "passivation.idle-time",
                    DYNAMIC,
                    durations(ofMillis(100), ofDays(365)).orAuto()),
            define("passivation.active-replicas", DYNAMIC, ints(0, 10_000_000)),
            define("log-file", STATIC, TEXT),
            define("log-format", STATIC, either("text", "json")),
            define("cluster.name", STATIC, TEXT),
            define("cluster.host", STATIC, TEXT),
            define("cluster.port", STATIC, PORT),
            define("cluster.bind-host", STATIC, TEXT),
            define("cluster.bind-port", STATIC, PORT_OR_ZERO),
            define("cluster.replication-port", STATIC, PORT),
            define("cluster.bind-replication-port", STATIC, PORT_OR_ZERO),
            define("cluster.receive-memory", STATIC, bytes(KIB, 1L << 40)),
            define("cluster.seeds", STATIC, LIST),
            define("cluster.seeds-dns", STATIC, TEXT),
            define("cluster.metadata-voters", STATIC, LIST),
            define("cluster.quorum-size", CONTROLLER, ints(1, 5)),
            define("cluster.bootstrap-delay", STATIC, durations(ZERO, ofMinutes(10))),
            define("cluster.peer-timeout", STATIC, durations(ofMillis(500), ofMinutes(1))),
            define("cluster.stall-timeout", STATIC, durations(ofSeconds(2), ofDays(3_650))),
            define("cluster.coordinators", STATIC, ints(1, CoordinatorCount.MAX)),
            define("client.host", STATIC, TEXT),
            define("client.port", STATIC, PORT),
            define("client.advertised-host", STATIC, TEXT),
            define("client.advertised-port", STATIC, PORT_OR_ZERO),
            define("client.max-connections", STATIC, ints(1, Integer.MAX_VALUE), "max.connections"),
            define("client.max-connections-per-address", STATIC, ints(1, Integer.MAX_VALUE)),
            define("client.idle-timeout", STATIC, durations(ofMillis(100), ofDays(365)), "connections.max.idle.ms"),
            define("client.receive-timeout", STATIC, durations(ofMillis(100), ofHours(1))),
            define("client.receive-memory", STATIC, bytes(KIB, 1L << 40).orUnlimited(Long::longValue)),
            define("client.kafka-receive-buffer", STATIC, bytes(0, 1 << 30)),
            define("client.pending-bytes", DYNAMIC, bytes(KIB, 1L << 40).orUnlimited(Long::longValue)),
            define("client.connection-bytes", DYNAMIC, bytes(KIB, 1L << 40)),
            define("client.response-memory", DYNAMIC, bytes(KIB, 1L << 40).orUnlimited(Long::longValue)),
            define("http.host", STATIC, TEXT),
            define("http.port", STATIC, PORT),
            define("http.advertised-host", STATIC, TEXT),
            define("http.advertised-port", STATIC, PORT_OR_ZERO),
            define("http.allowed-hosts", STATIC, LIST),
            define("http.read-only", STATIC, FLAG),
            define("sqs.disks-encrypted", STATIC, FLAG),
            define("security.enabled", STATIC, FLAG),
            define("security.allow-insecure", STATIC, FLAG),
            define("security.tls.certificate", STATIC, TEXT),
            define("security.tls.key", STATIC, TEXT),
            define("security.tls.ca", STATIC, TEXT),
            define("security.tls.client-ca", STATIC, TEXT),
            define("security.tls.expiry-warning", STATIC, durations(ZERO, ofDays(3650))),
            define("security.tls.provider", STATIC, either("auto", "jdk")),
            define("security.super-users", STATIC, LIST),
            define("security.initial-users", STATIC, LIST),
            define("security.oauth.jwks-url", STATIC, TEXT),
            define("security.oauth.issuer", STATIC, TEXT),
            define("security.oauth.audience", STATIC, TEXT),
            define(
                    "security.oauth.audience-claim",
                    STATIC,
                    matching("aud, client_id or scope", Set.of("aud", "client_id", "scope")::contains)),
            define("security.oauth.principal-claim", STATIC, TEXT),
            define("security.audit-file", STATIC, TEXT),
            define("max-message-size", DYNAMIC, bytes(KIB, 64 * MIB).asInt(), "message.max.bytes"),
            define("max-request-size", STATIC, bytes(KIB, MachineDefaults.REQUEST_BYTES_MAX)),
            define("max-decompressed-size", STATIC, bytes(64 * KIB, RecordBatch.DECOMPRESSED_BYTES_MAX)),
            define("segment-size", STATIC, bytes(64 * KIB, 1L << 30).asInt(), "log.segment.bytes"),
            define("partition.queue-bytes", STATIC, bytes(KIB, 1L << 30)),
            define("partition.linger", STATIC, durations(ZERO, ofSeconds(1))),
            define(
                    "partition.producer-expiry",
                    DYNAMIC,
                    durations(ofMinutes(1), ofDays(3_650)).asInt(),
                    "producer.id.expiration.ms"),
            define("cache-heap-percent", STATIC, ints(0, 90)),
            define("producer-state-heap-percent", STATIC, ints(0, 50)),
            define("producer-state-min-age", STATIC, durations(ofSeconds(1), ofDays(1))),
            define(
                    "retention-time",
                    DYNAMIC,
                    durations(ofMillis(1), ofDays(100 * 365)).orUnlimited(Duration::toMillis),
                    "log.retention.ms"),
            define("max-storage-size", DYNAMIC, bytes(1, 1L << 53).orUnlimited(Long::longValue), "log.retention.bytes"),
            define("cleanup-interval", STATIC, durations(ofSeconds(1), ofDays(1))),
            define("compaction.key-table-size", STATIC, bytes(1 << 10, 1 << 30)),
            define("compaction.throttle", STATIC, bytes(1 << 10, 1L << 40)),
            define("remote-storage.url", STATIC, TEXT),
            define("remote-storage.cache-size", STATIC, bytes(0, 1L << 40)),
            define("remote-storage.upload-threads", STATIC, ints(0, 256)),
            define(
                    "groups.offsets-retention",
                    STATIC,
                    durations(ofMinutes(1), ofDays(3650)).orUnlimited(Duration::toMillis)),
            define("groups.consumer.session-timeout", STATIC, durations(ofSeconds(1), ofMinutes(30))),
            define("groups.consumer.heartbeat-interval", STATIC, durations(ofMillis(10), ofMinutes(15))),
            define("groups.initial-rebalance-delay", STATIC, durations(ZERO, ofMinutes(1))),
            define("groups.min-session-timeout", STATIC, durations(ofMillis(100), ofMinutes(30))),
            define("groups.max-session-timeout", STATIC, DURATION), // At least the minimum.
            define(
                    "transactions.max-timeout",
                    STATIC,
                    durations(ofSeconds(1), ofHours(12)).asInt(),
                    "transaction.max.timeout.ms"),
            define("transactions.id-expiration", STATIC, durations(ofMinutes(1), ofDays(3650))),
            define("queues.max-tracked-messages", STATIC, ints(400, 200_000)),
            define("scheduler.max-pending", STATIC, ints(1, 100_000_000)),
            define("leader-balance.enabled", CONTROLLER, FLAG, "auto.leader.rebalance.enable"),
            define("replica-replacement-delay", CONTROLLER, durations(ofSeconds(1), ofDays(365))),
            define("reassignment.max-per-broker", CONTROLLER, ints(1, 1_000)),
            define("reassignment.throttle", DYNAMIC, bytes(0, Long.MAX_VALUE)),
            define("replica-rebalance", CONTROLLER, either("manual", "auto")),
            define("follower-read", DYNAMIC, FLAG),
            define("metrics.topics-max", STATIC, ints(0, 100_000)),
            define("tracing.enabled", STATIC, FLAG),
            define("tracing.endpoint", STATIC, TEXT),
            define("tracing.service-name", STATIC, TEXT),
            define("shutdown-timeout", STATIC, durations(ofSeconds(1), ofMinutes(10))),
            define("flush-interval", DYNAMIC, durations(ZERO, ofMillis(TopicSettings.FLUSH_INTERVAL_MAX))),
            define("compression.type", DYNAMIC, CODEC),
            define("compression.threshold", DYNAMIC, bytes(0, PlainRecordCompression.THRESHOLD_BYTES_MAX)),
            define("deduplication", DYNAMIC, FLAG),
            define("default-partitions", DYNAMIC, ints(1, 1_000), "num.partitions"),
            define("auto-create-topics", DYNAMIC, FLAG, "auto.create.topics.enable"));

    /**
     * The settings that operators have no reason to change, like those of Kafka's {@code ConfigDef.defineInternal}.
     * They are accepted and validated, but not documented, and listed only if they are set.
     */
    private static final List<Setting<?>> INTERNAL = List.of(
            define("redo-log-size", STATIC, bytes(0, 1L << 40)),
            define("scrub-interval", STATIC, durations(ofMillis(1), ofDays(365))),
            define("passivation.eager-partitions", STATIC, ints(0, 10_000_000)),
            define("cluster.receive-timeout", STATIC, durations(ofMillis(100), ofHours(1))),
            define("cluster.rejoin-delay", STATIC, durations(ofSeconds(5), ofDays(3_650))),
            define("cluster.metadata-log-size", STATIC, bytes(4 * KIB, 1L << 30)),
            define("client.request-timeout", STATIC, durations(ofMillis(100), ofMinutes(5))),
            define("client.request-timeout-max", STATIC, durations(ofMillis(100), ofMinutes(60))),
            define("client.max-in-flight-requests", STATIC, ints(1, 100_000)),
            define("client.pending-requests", DYNAMIC, ints(1, 10_000_000).orUnlimited(Integer::longValue)),
            define("client.routers", STATIC, ints(1, 256)),
            define("security.tls.reload-interval", STATIC, durations(ofMillis(100), ofDays(1))),
            define("security.oauth.clock-skew", STATIC, durations(ZERO, ofMinutes(10))),
            define("raft.heartbeat-interval", STATIC, durations(ofMillis(1), ofSeconds(60))),
            define("raft.election-timeout-min", STATIC, durations(ofMillis(1), ofMinutes(5))),
            define("raft.election-timeout-max", STATIC, durations(ofMillis(1), ofMinutes(5))),
            define("raft.leader-silence-timeout", STATIC, durations(ZERO, ofMinutes(5))),
            define("raft.commit-notice-delay", STATIC, durations(ZERO, ofSeconds(10))),
            define("raft.append-size", STATIC, bytes(KIB, 64 * MIB)),
            define("raft.inflight-bytes", STATIC, bytes(KIB, 1L << 30)),
            define("raft.inflight-messages", STATIC, ints(1, 100_000)),
            define("raft.quiesce-after", STATIC, durations(ZERO, ofDays(36_500))),
            define("partition.proposal-size", STATIC, bytes(KIB, 64 * MIB)),
            define("partition.proposal-requests", STATIC, ints(1, 100_000)),
            define("partition.proposals-inflight", STATIC, ints(1, 10_000)),
            define("partition.max-delayed-fetches", STATIC, ints(1, 10_000_000)),
            define("partition.fetch-size", STATIC, bytes(KIB, 64 * MIB)),
            define("partition.cache-size", STATIC, bytes(0, 1L << 30)),
            define("remote-storage.read-timeout", STATIC, durations(ofMillis(100), ofMinutes(5))),
            define("groups.consumer.short-heartbeat-interval", STATIC, durations(ofMillis(10), ofMinutes(15))),
            define("transactions.orphan-check-interval", STATIC, durations(ofMillis(10), ofHours(1))),
            define("scheduler.cleanup-interval", STATIC, durations(ofMillis(100), ofHours(1))),
            define("leader-balance.report-interval", STATIC, durations(ofMillis(100), ofMinutes(5))),
            define("leader-balance.cycle-interval", CONTROLLER, durations(ofMillis(100), ofHours(1))),
            define("leader-balance.transfers-per-cycle", CONTROLLER, ints(1, 10_000)),
            define("leader-balance.threshold-percent", CONTROLLER, ints(1, 1_000)),
            define("leader-balance.settle-time", CONTROLLER, durations(ZERO, ofDays(1))),
            define("leader-balance.cooldown", CONTROLLER, durations(ZERO, ofDays(1))),
            define("tracing.export-interval", STATIC, durations(ofMillis(10), ofMinutes(1))),
            define("tracing.max-queued-spans", STATIC, ints(16, 1_000_000)),
            define("tracing.max-records-per-write", STATIC, ints(1, 1_000)));

    public static final SettingCatalog SETTINGS = new SettingCatalog(
            "broker", Stream.concat(DOCUMENTED.stream(), INTERNAL.stream()).toList());

    public static final Set<String> INTERNAL_NAMES =
            INTERNAL.stream().map(Setting::name).collect(Collectors.toUnmodifiableSet());

    private BrokerCatalog() {}

    private static Setting<?> define(String name, Setting.Scope scope, HoconType<?> type) {
        return define(name, scope, type, null);
    }

    private static <T> Setting<?> define(String name, Setting.Scope scope, HoconType<T> type, @Nullable String alias) {
        ConfigValue byDefault = REFERENCE.getValue("millrace." + name);
        String description = String.join("\n", byDefault.origin().comments());
        return new Setting<>(name, Optional.ofNullable(alias), type, type.parse(byDefault), scope, description);
    }
}
