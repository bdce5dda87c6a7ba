package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingCatalog;
import io.millrace.controller.setting.SettingType;
import io.millrace.controller.setting.TextType;
import io.millrace.requests.group.ConsumerGroupApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** The group configs that set the timeouts of KIP-848 members. */
final class ConsumerGroupConfigs {
    private static final long MILLIS_MAX = 1_800_000;
    private static final SettingCatalog SETTINGS = new SettingCatalog(
            "consumer group",
            List.of(
                    timeout(ConsumerGroupApi.SESSION_TIMEOUT, 1_000, "How long a silent member stays in the group."),
                    timeout(ConsumerGroupApi.HEARTBEAT_INTERVAL, 10, "The interval between a member's heartbeats.")));

    static final Set<String> NAMES = SETTINGS.names();

    private ConsumerGroupConfigs() {}

    static CompletionStage<Stream<DescribeConfigsResourceResult>> describe(
            ConsumerGroupApi api, String group, RequestContext caller) {
        return api.describeTimeouts(group, caller)
                .thenApply(all -> all.stream()
                        .map(one -> ConfigHandlers.config(
                                one.name(),
                                String.valueOf(one.overrideMillis() > 0 ? one.overrideMillis() : one.defaultMillis()),
                                one.overrideMillis() > 0 ? ConfigSource.GROUP_CONFIG : ConfigSource.DEFAULT_CONFIG,
                                ConfigType.INT)));
    }

    /** Applies a change that has only {@link #NAMES}. */
    static CompletionStage<Void> alter(
            ConsumerGroupApi api, String group, ConfigChange change, boolean validateOnly, RequestContext caller) {
        Map<String, Long> millis = new TreeMap<>();
        change.reset().forEach(name -> millis.put(name, 0L));
        change.set().forEach((name, value) -> millis.put(name, parse(name, value.strip())));
        return millis.isEmpty()
                ? CompletableFuture.completedFuture(null)
                : api.alterTimeouts(group, millis, validateOnly, caller)
                        .thenAccept(done -> {})
                        .exceptionallyCompose(
                                thrown -> CompletableFuture.failedFuture(GroupConfigs.asInvalidConfig(thrown)));
    }

    /** The default is in the broker's settings. */
    private static Setting<Long> timeout(String name, long millisMin, String description) {
        return Setting.of(
                name, null, TextType.wholeNumbers(millisMin, MILLIS_MAX), null, Setting.Scope.GROUP, description);
    }

    private static long parse(String name, String value) {
        SettingType<?> type = SETTINGS.named(name).type();
        try {
            return (Long) type.parse(value);
        } catch (IllegalArgumentException e) {
            throw new Refusal(Errors.INVALID_CONFIG, name + " must be " + type.expected() + ".");
        }
    }
}
