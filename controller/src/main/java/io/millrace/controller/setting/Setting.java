package io.millrace.controller.setting;

import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The definition of one setting.
 *
 * @param kafkaAlias the name of Kafka's equivalent. A topic setting already has Kafka's name, so its alias is the
 *     broker config that holds its default.
 * @param defaultValue null if there is none, or if another setting supplies it
 */
public record Setting<T>(
        String name,
        Optional<String> kafkaAlias,
        SettingType<T> type,
        @Nullable T defaultValue,
        Scope scope,
        String description) {
    /** What a setting applies to. */
    public enum Scope {
        /** A broker, which must restart after a change. */
        STATIC,
        /** A running broker. */
        DYNAMIC,
        /** Like {@link #DYNAMIC}, but only the broker that runs the controller reads it. */
        CONTROLLER,
        TOPIC,
        GROUP,
        /** Nothing. The setting is accepted and stored only because Kafka's tools send it. */
        NO_EFFECT
    }

    /** Defines a setting whose default is given as a user would write it. */
    public static <T> Setting<T> of(
            String name,
            @Nullable String kafkaAlias,
            SettingType<T> type,
            @Nullable String defaultText,
            Scope scope,
            String description) {
        T defaultValue = defaultText == null ? null : type.parse(defaultText);
        return new Setting<>(name, Optional.ofNullable(kafkaAlias), type, defaultValue, scope, description);
    }

    /** Returns the default in canonical form. */
    public Optional<String> defaultText() {
        return Optional.ofNullable(defaultValue).map(type::format);
    }
}
