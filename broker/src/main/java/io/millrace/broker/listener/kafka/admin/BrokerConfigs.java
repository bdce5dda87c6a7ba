package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.ConfiguredValue;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.partition.raft.log.Retention;
import io.millrace.protocol.v1.BrokerSetting;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The broker's settings as Kafka configs. Each setting appears under its own name, such as
 * {@code millrace.retention-time}. The configs that Kafka's tools read also appear under Kafka's names, read-only.
 */
final class BrokerConfigs {
    static final String PREFIX = "millrace.";

    /** The configs of Kafka's reassignment tool, which deletes them even if it never set them. */
    static final Set<String> THROTTLES = Set.of(
            "leader.replication.throttled.rate",
            "follower.replication.throttled.rate",
            "replica.alter.log.dirs.io.max.bytes.per.second");

    /**
     * A Kafka config with an equivalent here.
     *
     * @param setting our setting without the prefix, or null if the value is fixed
     */
    private record Alias(String name, ConfigType type, @Nullable String setting, Function<BrokerSettings, ?> value) {}

    private static final List<Alias> ALIASES = List.of(
            new Alias("broker.id", ConfigType.INT, "broker-id", BrokerSettings::brokerId),
            new Alias("node.id", ConfigType.INT, "broker-id", BrokerSettings::brokerId),
            new Alias(
                    "broker.rack", ConfigType.STRING, "rack", now -> now.rack().orElse("")),
            new Alias("log.dirs", ConfigType.LIST, "data-dir", now -> now.dataDir()
                    .toAbsolutePath()),
            new Alias(
                    "log.retention.ms",
                    ConfigType.LONG,
                    "retention-time",
                    now -> limit(now.retention().maxAgeMillis())),
            new Alias(
                    "log.retention.bytes",
                    ConfigType.LONG,
                    "max-storage-size",
                    now -> limit(now.retention().maxBytes())),
            new Alias("log.segment.bytes", ConfigType.INT, "segment-size", now -> now.log()
                    .segmentBytes()),
            new Alias("message.max.bytes", ConfigType.INT, "max-message-size", BrokerSettings::messageBytesMax),
            new Alias("socket.request.max.bytes", ConfigType.INT, "max-request-size", BrokerSettings::requestBytesMax),
            new Alias("num.partitions", ConfigType.INT, "default-partitions", BrokerSettings::defaultPartitions),
            new Alias(
                    "auto.create.topics.enable",
                    ConfigType.BOOLEAN,
                    "auto-create-topics",
                    BrokerSettings::autoCreateTopics),
            new Alias(
                    "auto.leader.rebalance.enable",
                    ConfigType.BOOLEAN,
                    "leader-balance.enabled",
                    now -> now.leaderBalance().balancer().isPresent()),
            new Alias(
                    "offsets.retention.minutes",
                    ConfigType.INT,
                    "groups.offsets-retention",
                    now -> now.groupOffsetsRetention().toMinutes()),
            new Alias("max.connections", ConfigType.INT, "client.max-connections", now -> now.clientListener()
                    .limits()
                    .connectionsMax()),
            new Alias("connections.max.idle.ms", ConfigType.LONG, "client.idle-timeout", now -> now.clientListener()
                    .limits()
                    .idleTimeout()
                    .toMillis()),
            new Alias("default.replication.factor", ConfigType.INT, null, now -> 3),
            new Alias("min.insync.replicas", ConfigType.INT, null, now -> 1),
            new Alias("log.cleanup.policy", ConfigType.LIST, null, now -> "delete"),
            new Alias("log.message.timestamp.type", ConfigType.STRING, null, now -> "CreateTime"),
            new Alias("delete.topic.enable", ConfigType.BOOLEAN, null, now -> true),
            new Alias("unclean.leader.election.enable", ConfigType.BOOLEAN, null, now -> false));

    private BrokerConfigs() {}

    /** Returns all configs of this broker, with their synonyms. */
    static List<DescribeConfigsResourceResult> ofBroker(DescribeBrokerConfigResponse described, BrokerSettings now) {
        Map<String, String> own = overrides(described, OptionalInt.of(described.getBrokerId()));
        Map<String, String> clusterWide = overrides(described, OptionalInt.empty());
        Map<String, DescribeConfigsResourceResult> all = new TreeMap<>();
        for (BrokerSetting setting : described.getSettingsList()) {
            String key = setting.getKey();
            boolean secret = setting.getValue().equals(ConfiguredValue.HIDDEN);
            ConfigSource source =
                    switch (setting.getOrigin()) {
                        case DEFAULT -> ConfigSource.DEFAULT_CONFIG;
                        case DYNAMIC ->
                            own.containsKey(key)
                                    ? ConfigSource.DYNAMIC_BROKER_CONFIG
                                    : ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
                        default -> ConfigSource.STATIC_BROKER_CONFIG;
                    };
            var config = ConfigHandlers.config(
                            key,
                            secret ? null : setting.getValue(),
                            source,
                            secret ? ConfigType.PASSWORD : ConfigType.STRING)
                    .setIsSensitive(secret)
                    .setReadOnly(!setting.getLive());
            if (source == ConfigSource.DYNAMIC_BROKER_CONFIG && clusterWide.containsKey(key)) {
                config.synonyms()
                        .add(ConfigHandlers.synonym(
                                key, clusterWide.get(key), ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG));
            }
            all.put(key, config);
        }
        for (Alias alias : ALIASES) {
            DescribeConfigsResourceResult setting = alias.setting() == null ? null : all.get(PREFIX + alias.setting());
            ConfigSource source =
                    setting == null ? ConfigSource.DEFAULT_CONFIG : ConfigSource.forId(setting.configSource());
            var config = ConfigHandlers.config(
                            alias.name(), String.valueOf(alias.value().apply(now)), source, alias.type())
                    .setReadOnly(true)
                    .setDocumentation(setting == null ? "A fixed value." : "The value of " + setting.name() + ".");
            if (setting != null) {
                config.synonyms().addAll(setting.synonyms());
            }
            all.put(alias.name(), config);
        }
        return List.copyOf(all.values());
    }

    /** Returns the overrides that apply to all brokers. */
    static List<DescribeConfigsResourceResult> ofCluster(DescribeBrokerConfigResponse described) {
        return overrides(described, OptionalInt.empty()).entrySet().stream()
                .map(one -> ConfigHandlers.config(
                        one.getKey(), one.getValue(), ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG, ConfigType.STRING))
                .toList();
    }

    /** Returns the dynamic settings of one broker, or the cluster-wide ones, by their full names. */
    static Map<String, String> overrides(DescribeBrokerConfigResponse described, OptionalInt broker) {
        Map<String, String> settings = new TreeMap<>();
        described.getOverridesList().stream()
                .filter(scope ->
                        broker.equals(scope.hasBrokerId() ? OptionalInt.of(scope.getBrokerId()) : OptionalInt.empty()))
                .forEach(scope -> scope.getSettingsMap().forEach((key, value) -> settings.put(PREFIX + key, value)));
        return settings;
    }

    /** Returns the full name of a setting to change. It refuses Kafka's names, and names the setting to use instead. */
    static String writableName(String name) {
        if (THROTTLES.contains(name)) {
            throw new Refusal(
                    Errors.INVALID_CONFIG,
                    name + " is not supported. Set " + PREFIX + "reassignment.throttle instead.");
        }
        for (Alias alias : ALIASES) {
            if (alias.name().equals(name)) {
                throw new Refusal(
                        Errors.INVALID_CONFIG,
                        name + " is read-only."
                                + (alias.setting() == null ? "" : " Change " + PREFIX + alias.setting() + " instead."));
            }
        }
        return PREFIX + LiveSettings.keyOf(name);
    }

    private static long limit(long value) {
        return value == Retention.UNLIMITED ? -1 : value;
    }
}
