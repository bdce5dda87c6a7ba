package io.millrace.requests.admin;

import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.node.config.ConfiguredValue;
import io.millrace.node.config.LiveSettings;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.BrokerSetting;
import io.millrace.protocol.v1.ConfigOverrides;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.stream.Collectors;

/** Conversions between broker settings and their protobuf messages. */
public final class ConfigConversions {
    private ConfigConversions() {}

    static OptionalInt broker(AlterBrokerConfigRequest request) {
        return request.hasBrokerId() ? OptionalInt.of(request.getBrokerId()) : OptionalInt.empty();
    }

    /** Returns the settings by normalized key. If two names refer to the same setting, the later one wins. */
    static Map<String, String> settings(AlterBrokerConfigRequest request) {
        return request.getSettingsMap().entrySet().stream()
                .collect(Collectors.toMap(
                        setting -> LiveSettings.keyOf(setting.getKey()), Map.Entry::getValue, (one, later) -> later));
    }

    static List<String> reset(AlterBrokerConfigRequest request) {
        return request.getResetSettingsList().stream().map(LiveSettings::keyOf).toList();
    }

    public static DescribeBrokerConfigResponse describe(
            int broker, List<ConfiguredValue> settings, DynamicSettings overrides) {
        DescribeBrokerConfigResponse.Builder response =
                DescribeBrokerConfigResponse.newBuilder().setBrokerId(broker);
        settings.forEach(setting -> response.addSettings(BrokerSetting.newBuilder()
                .setKey(setting.key())
                .setValue(text(setting.value()))
                .setOrigin(BrokerSetting.Origin.valueOf(setting.origin().name()))
                .setLocation(setting.location().orElse(""))
                .setLive(setting.isLive())));
        overrides.byScope().forEach((scope, own) -> {
            ConfigOverrides.Builder one = ConfigOverrides.newBuilder().putAllSettings(own);
            scope.ifPresent(one::setBrokerId);
            response.addOverrides(one);
        });
        return response.build();
    }

    private static String text(Object value) {
        return value instanceof Collection<?> list
                ? list.stream().map(String::valueOf).collect(Collectors.joining(","))
                : String.valueOf(value);
    }
}
