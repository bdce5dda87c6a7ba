package io.millrace.controller.setting;

import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** The settings of one kind of resource, in the order of their definition. Immutable. */
public final class SettingCatalog {
    /** Bounds the size of the metadata. A topic's lists of throttled replicas are the only long values. */
    private static final int VALUE_LENGTH_MAX = 32_767;

    /** The limit for a new value that is not a list. A value that is already stored may be longer. */
    private static final int SCALAR_LENGTH_MAX = 512;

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
                throw tooLong(name, text, VALUE_LENGTH_MAX);
            }
            try {
                values.put(name, type.parse(text.strip()));
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException(name + " " + e.getMessage(), e);
            }
        });
        return new SettingValues(values);
    }

    /** Returns a mutable copy in which each value is in the form of {@link #canonical(String, String)}. */
    public NavigableMap<String, String> canonical(Map<String, String> overrides) {
        NavigableMap<String, String> all = new TreeMap<>(overrides);
        all.replaceAll(this::canonical);
        return all;
    }

    /**
     * Returns the text in which a value is stored. It has no surrounding whitespace, plus sign or leading zeros, and a
     * list has no duplicates. It keeps the order of a list and the way in which no limit was written, because Kafka's
     * tools compare the text with what they have sent.
     *
     * <p>An invalid value, or that of an unknown setting, is returned unchanged for {@link #parse} to reject. The
     * replay of a log can therefore call this method. The settings must be of a {@link TextType}.
     */
    public String canonical(String name, String text) {
        Setting<?> setting = byName.get(name);
        if (setting == null || text.length() > VALUE_LENGTH_MAX) {
            return text;
        }
        String stripped = text.strip();
        String normalized;
        try {
            normalized = setting.type().normalize(stripped);
        } catch (IllegalArgumentException e) {
            return text;
        }
        return switch (setting.type().kind()) {
            case LIST -> String.join(",", TextType.elements(stripped));
            case LONG -> stripped.equals(TextType.UNLIMITED) ? stripped : Long.toString(Long.parseLong(stripped));
            case BOOLEAN, STRING, INT, DOUBLE -> normalized;
        };
    }

    /**
     * Checks the lengths of the canonical values that a change adds or replaces.
     *
     * @throws IllegalArgumentException if one is too long, or of an unknown setting; the message is meant for the user
     */
    public void checkNewValues(Map<String, String> before, Map<String, String> after) {
        after.forEach((name, text) -> {
            if (text.length() > SCALAR_LENGTH_MAX
                    && named(name).type().kind() != SettingType.Kind.LIST
                    && !text.equals(before.get(name))) {
                throw tooLong(name, text, SCALAR_LENGTH_MAX);
            }
        });
    }

    private static IllegalArgumentException tooLong(String name, String text, int lengthMax) {
        return new IllegalArgumentException(name + " has " + text.length() + " characters; the limit is " + lengthMax);
    }
}
