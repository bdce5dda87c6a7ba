package io.millrace.controller.setting;

import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The settings of one kind of resource, in the order of their definition. Immutable. */
public final class SettingCatalog {
    /** Bounds the size of the metadata. A topic's lists of throttled replicas are the only long values. */
    private static final int VALUE_LENGTH_MAX = 32_767;

    private final String resource;
    private final Map<String, Setting<?>> byName = new LinkedHashMap<>();
    private final Map<String, Setting<?>> byAlias = new HashMap<>();

    /** @param resource what the settings belong to, such as "topic" */
    public SettingCatalog(String resource, List<Setting<?>> settings) {
        this.resource = resource;
        for (Setting<?> setting : settings) {
            if (byName.put(setting.name(), setting) != null) {
                throw new IllegalArgumentException(setting.name() + " is defined twice");
            }
            setting.kafkaAlias().ifPresent(alias -> byAlias.put(alias, setting));
        }
    }

    public Collection<Setting<?>> all() {
        return Collections.unmodifiableCollection(byName.values());
    }

    public Set<String> names() {
        return Collections.unmodifiableSet(byName.keySet());
    }

    public List<String> namesExcept(Setting.Scope scope) {
        return all().stream()
                .filter(setting -> setting.scope() != scope)
                .map(Setting::name)
                .toList();
    }

    public Optional<Setting<?>> findByAlias(String kafkaAlias) {
        return Optional.ofNullable(byAlias.get(kafkaAlias));
    }

    /** @throws IllegalArgumentException if there is no such setting; the message is meant for the user */
    public Setting<?> named(String name) {
        return Optional.ofNullable(byName.get(name))
                .orElseThrow(() -> new IllegalArgumentException("unknown " + resource + " setting " + name
                        + "; valid settings are " + String.join(", ", namesExcept(Setting.Scope.NO_EFFECT))));
    }

    /**
     * Validates and parses overrides, ignoring the whitespace around each value.
     *
     * @throws IllegalArgumentException for the first unknown name or invalid value; the message is meant for the user
     */
    public SettingValues parse(Map<String, String> overrides) {
        Map<String, Object> values = new HashMap<>();
        overrides.forEach((name, text) -> {
            SettingType<?> type = named(name).type();
            if (text.length() > VALUE_LENGTH_MAX) {
                throw new IllegalArgumentException(
                        name + " has " + text.length() + " characters; the limit is " + VALUE_LENGTH_MAX);
            }
            try {
                values.put(name, type.parse(text.strip()));
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException(name + " " + e.getMessage(), e);
            }
        });
        return new SettingValues(values);
    }
}
