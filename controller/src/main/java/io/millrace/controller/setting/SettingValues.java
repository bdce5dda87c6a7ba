package io.millrace.controller.setting;

import java.util.Map;
import java.util.Objects;

/** The parsed overrides of one resource. A read is one hash lookup. Immutable. */
public final class SettingValues {
    private final Map<String, Object> byName;

    SettingValues(Map<String, Object> byName) {
        this.byName = byName;
    }

    public boolean isSet(Setting<?> setting) {
        return byName.containsKey(setting.name());
    }

    /** Returns the override, or else the default. One of them must exist. */
    @SuppressWarnings("unchecked") // The setting's own type has parsed the value.
    public <T> T get(Setting<T> setting) {
        T value = (T) byName.get(setting.name());
        return value != null ? value : Objects.requireNonNull(setting.defaultValue(), setting.name());
    }

    /** Returns the result of {@link #get} in canonical form. */
    public <T> String text(Setting<T> setting) {
        return setting.type().format(get(setting));
    }

    public boolean isDefault(Setting<?> setting) {
        return !isSet(setting) || get(setting).equals(setting.defaultValue());
    }
}
