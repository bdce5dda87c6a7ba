package io.millrace.controller.config;

import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.controller.setting.Setting;
import java.util.Map;
import java.util.Optional;

/** The configuration of the broker that the controller runs on, and the validation of dynamic changes to it. */
public interface BrokerConfiguration {
    /** Returns the controller's current settings, which may change between calls. */
    ControllerSettings controller();

    /** Returns why this setting cannot be changed at runtime, or empty if it can. */
    Optional<String> validateName(String name);

    /** Returns whether the setting is read only by the broker that currently runs the controller. */
    boolean isControllerSetting(String name);

    /**
     * Returns why these overrides are invalid on top of a broker's startup configuration, or empty if they are valid.
     *
     * @param settings all of a broker's overrides, as returned by {@link DynamicSettings#of}
     */
    Optional<String> validate(Map<String, String> settings);

    /** Returns the defaults of the topic settings that follow the broker's configuration. */
    Map<Setting<?>, Long> topicSettingDefaults();

    /** Returns the configured {@link CoordinatorCount}. */
    int coordinators();

    /** Returns how many replicas this broker can run at once. The other brokers are assumed to be as large. */
    int activeReplicasMax();
}
