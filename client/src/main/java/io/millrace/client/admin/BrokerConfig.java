package io.millrace.client.admin;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalInt;

/**
 * The configuration of a broker. It is safe to share between threads as long as {@code overrides} is not modified.
 *
 * @param brokerId the id of the broker
 * @param settings the effective settings, ordered by key
 * @param overrides the dynamic overrides known to this broker, by broker id; the empty key holds the cluster-wide
 *     overrides, which apply to brokers without their own
 */
public record BrokerConfig(
        int brokerId, List<Setting> settings, Map<OptionalInt, NavigableMap<String, String>> overrides) {
    /**
     * Creates a configuration from copies of the given collections.
     *
     * @param brokerId the id of the broker
     * @param settings the effective settings, ordered by key
     * @param overrides the dynamic overrides known to this broker, by broker id
     */
    public BrokerConfig {
        settings = List.copyOf(settings);
        overrides = new LinkedHashMap<>(overrides);
    }

    /**
     * One effective setting. Immutable.
     *
     * @param key the name of the setting
     * @param value the effective value
     * @param source where the value comes from; one of DEFAULT, FILE, ENVIRONMENT, COMMAND_LINE, DYNAMIC or DERIVED
     *     (computed from other settings)
     * @param location the exact source, such as the file and line, the environment variable or the scope of an
     *     override; empty for a default
     * @param dynamic whether the setting can be changed while the broker is running
     */
    public record Setting(String key, String value, String source, String location, boolean dynamic) {}
}
