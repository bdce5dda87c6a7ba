package io.millrace.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.millrace.controller.config.BrokerConfiguration;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.controller.metadata.InheritedSettings;
import io.millrace.controller.setting.Setting;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The current settings of a broker: its startup settings, overridden by the dynamic settings in the cluster metadata.
 * Users of a dynamic setting read it on every use, so no change notifications are needed. Thread-safe.
 */
public final class LiveSettings implements Supplier<BrokerSettings>, BrokerConfiguration {
    private static final Logger LOG = LoggerFactory.getLogger(LiveSettings.class);
    private static final String ROOT = "millrace";

    /** The key prefix of Kafka's broker configs that are stored for its tools, but have no effect. */
    public static final String NO_EFFECT = "kafka.";

    private static final int NO_EFFECT_LENGTH_MAX = 4_096;

    /** The prefix of a dynamic value's origin description. */
    static final String ORIGIN = "dynamic, for ";

    /** The keys of the dynamic settings, relative to {@link #ROOT}. All other settings need a restart. */
    private static final NavigableSet<String> LIVE =
            new TreeSet<>(BrokerCatalog.SETTINGS.namesExcept(Setting.Scope.STATIC));

    private static final Set<String> TOPIC_DEFAULTS = InheritedSettings.NAMES.stream()
            .map(name -> InheritedSettings.PREFIX + name)
            .collect(Collectors.toUnmodifiableSet());

    private record State(DynamicSettings overrides, BrokerSettings settings) {}

    private final BrokerSettings startupSettings;
    private final Supplier<DynamicSettings> metadata;
    private volatile State state;

    /**
     * Creates the view.
     *
     * @param metadata supplies the current dynamic settings, as the same instance for as long as they are unchanged
     */
    public LiveSettings(BrokerSettings startupSettings, Supplier<DynamicSettings> metadata) {
        this.startupSettings = startupSettings;
        this.metadata = metadata;
        this.state = new State(DynamicSettings.NONE, startupSettings);
    }

    @Override
    // A cheap check for every request. Different instances are then compared by value.
    @SuppressWarnings("ReferenceEquality")
    public BrokerSettings get() {
        DynamicSettings overrides = metadata.get();
        State current = state;
        return current.overrides == overrides ? current.settings : refresh(overrides);
    }

    private synchronized BrokerSettings refresh(DynamicSettings overrides) {
        int broker = startupSettings.brokerId();
        Map<String, String> before = state.overrides.of(broker);
        Map<String, String> now = overrides.of(broker);
        BrokerSettings settings = state.settings;
        if (!now.equals(before)) {
            try {
                settings = SettingsReader.read(withOverrides(overrides), List.of());
                LOG.info("Dynamic settings changed to {}", now);
            } catch (InvalidSettingsException e) {
                // They may conflict with this broker's configuration file. Keep the previous settings.
                LOG.error(
                        "Cannot apply the dynamic settings {}; keeping the previous settings: {}", now, e.getMessage());
            }
        }
        state = new State(overrides, settings);
        return settings;
    }

    /**
     * Applies the dynamic settings to the startup configuration. Ignores keys that are not dynamic in this version,
     * because a newer version may have set them.
     */
    private Config withOverrides(DynamicSettings overrides) {
        return config(
                        overrides.overridesOf(OptionalInt.of(startupSettings.brokerId())),
                        "broker " + startupSettings.brokerId())
                .withFallback(config(overrides.overridesOf(OptionalInt.empty()), "all brokers"))
                .withFallback(startupSettings.akka());
    }

    private static Config config(Map<String, String> settings, String scope) {
        return ConfigFactory.parseMap(
                settings.entrySet().stream()
                        .filter(setting -> LIVE.contains(setting.getKey()))
                        .collect(Collectors.toMap(
                                setting -> ROOT + "." + setting.getKey(),
                                setting -> ConfigValueFactory.fromAnyRef(setting.getValue(), ORIGIN + scope))),
                ORIGIN + scope);
    }

    /** Returns the settings without dynamic overrides. */
    public BrokerSettings startup() {
        return startupSettings;
    }

    /** Returns the dynamic settings of one broker, or the cluster-wide ones, by their relative keys. */
    public Map<String, String> overridesOf(OptionalInt broker) {
        return metadata.get().overridesOf(broker);
    }

    public InheritedSettings inheritedSettings() {
        return InheritedSettings.of(overridesOf(OptionalInt.empty()));
    }

    /** Returns whether the startup configuration sets this relative key. */
    public boolean isConfigured(String key) {
        return ConfiguredValue.of(Map.entry(key, startupSettings.akka().getValue(ROOT + "." + key)))
                        .origin()
                != ConfiguredValue.Origin.DEFAULT;
    }

    /** Returns whether the setting with this full key can be changed at runtime. */
    public static boolean isLive(String key) {
        return key.startsWith(ROOT + ".") && LIVE.contains(key.substring(ROOT.length() + 1));
    }

    /** Returns the key relative to {@code millrace}. The name may have that prefix or not. */
    public static String keyOf(String name) {
        return name.startsWith(ROOT + ".") ? name.substring(ROOT.length() + 1) : name;
    }

    // BrokerConfiguration, used by the controller.

    @Override
    public ControllerSettings controller() {
        BrokerSettings now = get();
        return ControllerSettings.DEFAULT
                .withCycle(
                        now.leaderBalance().cycleInterval(), now.leaderBalance().balancer())
                .withReassignments(now.reassignments());
    }

    @Override
    public Optional<String> validateName(String name) {
        if (LIVE.contains(name) || name.startsWith(NO_EFFECT) || TOPIC_DEFAULTS.contains(name)) {
            return Optional.empty();
        }
        String key = ROOT + "." + name;
        boolean exists = startupSettings.akka().getConfig(ROOT).entrySet().stream()
                .anyMatch(setting -> setting.getKey().equals(name));
        return Optional.of(
                exists
                        ? name + " cannot be changed at runtime: set " + key + " in the configuration file, as "
                                + SettingsLoader.variableOf(key) + " or as -D" + key + ", and restart the broker"
                        : "unknown broker setting " + name + "; the dynamic settings are " + documentedDynamicNames()
                                + ", and topic.NAME for the default of a topic setting");
    }

    private static String documentedDynamicNames() {
        return LIVE.stream()
                .filter(name -> !BrokerCatalog.INTERNAL_NAMES.contains(name))
                .collect(Collectors.joining(", "));
    }

    @Override
    public boolean isControllerSetting(String name) {
        return LIVE.contains(name) && BrokerCatalog.SETTINGS.named(name).scope() == Setting.Scope.CONTROLLER;
    }

    @Override
    public Optional<String> validate(Map<String, String> settings) {
        int length = settings.entrySet().stream()
                .filter(setting -> setting.getKey().startsWith(NO_EFFECT))
                .mapToInt(setting -> setting.toString().length())
                .sum();
        if (length > NO_EFFECT_LENGTH_MAX) {
            return Optional.of("the settings without effect have " + length + " characters; the limit is "
                    + NO_EFFECT_LENGTH_MAX + ". Reset some of them");
        }
        try {
            var _ = SettingsReader.read(config(settings, "brokers").withFallback(startupSettings.akka()), List.of());
            return Optional.empty();
        } catch (InvalidSettingsException e) {
            return Optional.of(String.join("; ", e.problems()));
        }
    }

    @Override
    public Map<Setting<?>, Long> topicSettingDefaults() {
        return get().topicSettingDefaults();
    }

    @Override
    public int coordinators() {
        return startupSettings.cluster().coordinators();
    }

    @Override
    public int activeReplicasMax() {
        return get().passivation().activeReplicasMax();
    }
}
